#pragma once

// The answer to `grapevine why`: a peer's status, its connections, the addresses that were tried, and its history
// (peer_history.hpp).

#include <optional>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "host/stack/obstacle.hpp"
#include "host/stack/peer_history.hpp"
#include "host/stack/stack_types.hpp"
#include "net/paths/address_book.hpp"
#include "net/paths/birthday_traversal.hpp"
#include "net/paths/peer_paths.hpp"
#include "services/fabric/core/fabric_types.hpp"

namespace grapevine::stack {

enum class Acquaintance : std::uint8_t {
    self,
    member,     // Of the own mesh, by the directory.
    elsewhere,  // Of another mesh, by what a gateway answered.
    gone,       // Was a member.
    met,        // There were dealings with it; it was never a member.
    several,    // The name stands for several.
    unknown,
};
std::string_view name(Acquaintance acquaintance);

struct WhyConnection {
    HistoryConnection seen;
    base::SocketAddr remote;
    std::string remote_text;  // The same for people: an address, or a relay by its URL.
    base::Duration rtt{};
    base::Duration silence{};  // Since the last authenticated packet.
    std::uint64_t bytes_sent = 0, bytes_received = 0, packets_lost = 0;
};

struct WhyAddress {
    paths::Candidate candidate;
    std::optional<TriedAddress> tried;
    std::optional<paths::PathRow> path;  // The path of a connected peer that it is.
};

// A path to a connected peer (net/paths/peer_paths.hpp).
struct WhyPath {
    paths::PathRow row;
    std::string remote_text;
    bool is_predicted = false;  // Nobody is known to be there: the peer's router may use that port next.
};

struct Why {
    std::string asked;
    Acquaintance acquaintance = Acquaintance::unknown;
    std::optional<base::EndpointId> id;  // Of whom this is told; absent of several, and of a mere name.
    std::string name;
    std::optional<DirectoryRow> row;        // Of a member, and of this node itself.
    std::optional<fabric::CacheRow> cache;  // Of one elsewhere, or how a query for the name ended.
    std::optional<History> history;
    bool is_neighbor = false;
    bool is_eager = false;
    std::vector<WhyConnection> connections;
    std::vector<WhyPath> paths;
    std::optional<paths::GuessRow> guess;  // Whether ports were guessed to find another path.
    std::vector<WhyAddress> addresses;
    Obstacle obstacle;
    std::vector<base::EndpointId> fits;  // Whom it may mean.
};

}  // namespace grapevine::stack
