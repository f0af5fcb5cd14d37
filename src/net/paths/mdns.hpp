#pragma once

// Multicast DNS (RFC 6762) and service discovery (RFC 6763): finding nodes on the local network. Sans-IO; what it hears
// becomes hints for AddressLookup.
//
// Two services are published and understood:
//
//   <id>._irohv1._udp.local.      iroh's own (swarm-discovery). It names ids only.
//   <id>._grapevine._udp.local.   the members of a mesh, found by the subtype _<swarm>._sub._grapevine._udp.local.
//
// <id> and <swarm> are base32. The swarm is BLAKE3(mesh name), so the network reads no names of meshes.
//
// Rules
//  1. A node without neighbours queries for its mesh after 20 to 120 ms (RFC 6762, section 5.2), then after 1 s, and
//     then at intervals that double up to an hour. Another node's equal query suppresses its own. After look_up, the
//     next query also asks for all nodes of iroh's service.
//  2. To heal partitions, one member of a mesh (MeshView::speaks) queries in the same way, starting after
//     `split_first`.
//  3. A node answers after a random delay that grows with the number of responders, and not at all if `enough` others
//     have answered. iroh does the same.
//  4. Answers are always multicast, so a forged source address cannot direct traffic at a third party.
//  5. Only the source address of an answer is used, so nobody can announce another host's address.
//  6. A query has a random id instead of the RFC's zero, so that a node can recognize its own.
//  7. iroh's service has a TTL of 0 and class IN without the cache-flush bit, as iroh expects.

#include <cstdint>
#include <map>
#include <optional>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/rng.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "net/paths/address_lookup.hpp"
#include "net/wire/dns.hpp"

namespace grapevine::paths {

struct MdnsConfig {
    std::size_t addrs_max = 16;      // Addresses published.
    std::size_t answerers_max = 64;  // Responders tracked per service.
    // Stay silent once this many others have answered. As in iroh, where all nodes ask every 0.7 s.
    std::size_t enough_iroh = 2;
    std::size_t enough_mesh = 4;
    base::Duration query_first = std::chrono::seconds(1);
    base::Duration query_max = std::chrono::hours(1);
    base::Duration split_first = std::chrono::seconds(10);
    base::Duration answer_min = std::chrono::milliseconds(20);
    base::Duration answer_each = std::chrono::milliseconds(25);  // Widens the random answer delay, per responder.
    base::Duration answer_max = std::chrono::seconds(1);
    base::Duration answerer_lifetime = std::chrono::minutes(2);
};

struct SendMulticast {
    base::Bytes message;
};
using MdnsEffect = std::variant<SendMulticast, Hint>;
using MdnsEffects = std::vector<MdnsEffect>;

struct MdnsCounters {
    std::uint64_t messages = 0, undecodable = 0;
    std::uint64_t queries_sent = 0, answers_sent = 0, answers_withheld = 0;
    std::uint64_t foreign_addresses = 0;  // Answers that do not list their sender's address.
    friend bool operator==(const MdnsCounters&, const MdnsCounters&) = default;
};

class Mdns {
public:
    // `swarm` is the id of the mesh's swarm.
    Mdns(const base::EndpointId& self, const base::SwarmId& swarm, const MdnsConfig& config, MeshView mesh,
         base::Rng& rng);

    // Sets the addresses to publish. With none, no query is answered.
    void set_addrs(std::vector<base::SocketAddr> addrs) { addrs_ = std::move(addrs); }
    enum class Search : std::uint8_t { nodes, splits };
    // Restarts the queries at their initial interval.
    void search(Search search, base::TimePoint now);
    void search_again(base::TimePoint now) { search(search_, now); }

    // Schedules a query for all nodes, of any mesh.
    void look_up(base::TimePoint now);

    void on_message(base::ByteView bytes, const base::SocketAddr& from, base::TimePoint now, MdnsEffects& out);
    void on_deadline(base::TimePoint now, MdnsEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    [[nodiscard]] const MdnsCounters& counters() const { return counters_; }

private:
    struct Service {
        wire::DnsName name;
        std::size_t enough = 0;
        std::optional<base::TimePoint> answer_at{};
        std::size_t answers = 0;                              // Answers from other nodes since the query.
        std::map<base::EndpointId, base::TimePoint> heard{};  // Responders, with expiry times.
    };

    void on_query(const wire::DnsMessage& query, base::TimePoint now);
    void on_answer(const wire::DnsMessage& answer, const base::SocketAddr& from, Service& service, base::TimePoint now,
                   MdnsEffects& out);
    void asked(Service& service, base::TimePoint now);
    void ask(base::TimePoint now, MdnsEffects& out);
    void answer(const Service& service, MdnsEffects& out);
    void next_query(base::TimePoint now);
    [[nodiscard]] bool is_of_mesh(const wire::DnsMessage& answer, const wire::DnsName& instance) const;

    base::EndpointId self_;
    MdnsConfig config_;
    MeshView mesh_;
    base::Rng& rng_;
    Service iroh_;
    Service grapevine_;
    wire::DnsName subtype_;
    std::vector<base::SocketAddr> addrs_;
    Search search_ = Search::nodes;
    std::optional<base::TimePoint> query_at_;
    base::Duration interval_{};
    bool asks_ids_ = false;  // The next query also asks for iroh's service.
    std::uint16_t own_query_ = 0;
    MdnsCounters counters_;
};

}  // namespace grapevine::paths
