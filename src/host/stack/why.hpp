#pragma once

// The answer to `grapevine why`: a peer's status, its connections, the addresses that were tried, and its history
// (peer_history.hpp).

#include <optional>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "host/stack/obstacle.hpp"
#include "host/stack/peer_history.hpp"
#include "host/stack/stack_types.hpp"
#include "kernel/node/contacts.hpp"
#include "net/paths/address_book.hpp"
#include "net/paths/birthday_traversal.hpp"
#include "net/paths/peer_paths.hpp"
#include "services/fabric/core/fabric_types.hpp"

namespace grapevine::stack {

GRAPEVINE_NAMED_ENUM(Acquaintance, self,
                     member,     // In this node's mesh, according to the directory.
                     contact,    // In this node's mesh, and one of the two is a leaf.
                     elsewhere,  // In another mesh, according to a gateway.
                     gone,       // Was a member.
                     met,        // Was in contact with this node, but never a member.
                     several,    // The name matches several peers.
                     unknown);

struct WhyConnection {
    HistoryConnection seen;
    base::SocketAddr remote;
    std::string remote_text;  // `remote` for display: an address, or a relay's URL.
    base::Duration rtt{};
    base::Duration silence{};  // Since the last authenticated packet.
    std::uint64_t bytes_sent = 0, bytes_received = 0, packets_lost = 0;
};

struct WhyAddress {
    paths::Candidate candidate;
    std::optional<TriedAddress> tried;
    std::optional<paths::PathRow> path;  // The corresponding path, if the peer is connected.
};

// A path to a connected peer (net/paths/peer_paths.hpp).
struct WhyPath {
    paths::PathRow row;
    std::string remote_text;
    bool is_predicted = false;  // An unconfirmed port that the peer's NAT may use next.
};

struct Why {
    std::string asked;
    Acquaintance acquaintance = Acquaintance::unknown;
    std::optional<base::EndpointId> id;  // The peer described; absent if the name is ambiguous or unresolved.
    std::string name;
    std::optional<DirectoryRow> row;        // Set for a member, and for this node itself.
    std::optional<fabric::CacheRow> cache;  // The cached lookup: a node of another mesh, or how the query ended.
    std::optional<node::Contact> contact;
    std::optional<base::WallTime> admitted_seen;  // When it was last seen, if it is admitted but not known to be there.
    std::optional<History> history;
    bool is_neighbor = false;
    bool is_eager = false;
    std::vector<WhyConnection> connections;
    std::vector<WhyPath> paths;
    std::optional<paths::GuessRow> guess;  // The last birthday-paradox traversal, if any.
    std::vector<WhyAddress> addresses;
    Obstacle obstacle;
    std::vector<base::EndpointId> fits;  // The peers that the name may refer to.
};

}  // namespace grapevine::stack
