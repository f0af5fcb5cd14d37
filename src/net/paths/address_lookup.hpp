#pragma once

// Decides which discovered addresses to try ("address lookup" in iroh). Discovery mechanisms such as multicast DNS,
// pkarr and the DNS give *hints*: an id, its addresses and a lifetime. docs/reference/finding.md explains how to add a
// mechanism.
//
// Hints are unverified. The handshake proves the key, so a false hint can only waste time, or direct packets at a third
// party. These rules limit both:
//  1. A hint is tried only in three cases. Its node is a seed of which no address answers. Or this node has no
//     neighbour, and the hint's node is in its mesh. Or the hint's node is in the mesh but still not in the directory
//     after `settle`, which suggests a partition. In that last case only the member with the smallest id
//     (MeshView::speaks) tries it, because one link heals the partition.
//  2. There is one attempt at a time, which lasts `attempt`. QUIC retransmits after 0.3 s and 0.9 s, so an address gets
//     two packets and a third that closes. An attempt lasts longer if it has to connect to a relay first.
//  3. An address that did not answer is retried with a backoff from retry_first to retry_max.
//  4. A node without neighbours collects hints for `gather`, and then starts with the smallest id. So nodes that start
//     together all join the same node, instead of forming pairs.
//  5. Tables are bounded, and one sender fills at most hints_of_sender_max entries. A full table drops the entry that
//     would expire first.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "net/paths/seeds.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::paths {

enum class MeshClaim : std::uint8_t { none, ours };  // Whether a hint says that its node is in the mesh of this node.

struct Hint {
    wire::EndpointAddr addr;
    MeshClaim mesh = MeshClaim::none;
    std::optional<base::SocketAddr> sender{};  // The host that sent the hint, if any. No port.
    base::Duration lifetime = std::chrono::minutes(2);
    friend bool operator==(const Hint&, const Hint&) = default;
};

struct AddressLookupConfig {
    std::size_t hints_max = 128;
    std::size_t hints_of_sender_max = 16;  // Hints per sender; allows for many nodes on one machine.
    std::size_t addrs_max = 4;             // Per hint; the first ones are kept.
    std::size_t wanted_max = 64;           // Nodes being looked up; matches the limit on seeds.
    std::size_t silent_max = 512;          // Addresses that did not answer.
    base::Duration gather = std::chrono::milliseconds(150);
    base::Duration attempt = std::chrono::milliseconds(850);
    base::Duration attempt_by_relay = std::chrono::seconds(2);
    base::Duration settle = std::chrono::seconds(5);
    base::Duration retry_first = std::chrono::minutes(1);
    base::Duration retry_max = std::chrono::hours(4);
    base::Duration ask_first = std::chrono::seconds(2);  // Initial interval between lookups of a node; doubles.
    base::Duration ask_max = std::chrono::minutes(5);
};

// This node's view of its mesh. It is queried only when a hint is about to be tried.
struct MeshView {
    std::function<bool(const base::EndpointId&)> is_member;
    std::function<bool()> speaks;  // This node has the smallest id of all members.
};

// Look this node up with every discovery mechanism.
struct LookUp {
    base::EndpointId id;
    friend bool operator==(const LookUp&, const LookUp&) = default;
};
// Dial the node at these addresses, and join the mesh through it.
struct TryFound {
    wire::EndpointAddr peer;
    friend bool operator==(const TryFound&, const TryFound&) = default;
};
// The attempt has timed out. Stop sending unless connected, and then call on_attempt_over().
struct EndAttempt {
    base::EndpointId id;
    friend bool operator==(const EndAttempt&, const EndAttempt&) = default;
};
using LookupEffect = std::variant<LookUp, TryFound, EndAttempt>;
using LookupEffects = std::vector<LookupEffect>;

struct LookupCounters {
    std::uint64_t hints = 0, tried = 0, answered = 0;
    std::uint64_t refused_sender = 0;  // Hints refused because of hints_of_sender_max.
    std::uint64_t displaced = 0;       // Entries evicted from any table.
    friend bool operator==(const LookupCounters&, const LookupCounters&) = default;
};

class AddressLookup {
public:
    AddressLookup(const base::EndpointId& self, const AddressLookupConfig& config, MeshView mesh)
        : self_(self), config_(config), mesh_(std::move(mesh)) {}

    void on_hint(const Hint& hint, base::TimePoint now);
    // Keeps looking the node up until it is found.
    void want(const base::EndpointId& id, base::TimePoint now);
    void unwant(const base::EndpointId& id) { wanted_.erase(id); }
    void set_connectivity(Connectivity connectivity, base::TimePoint now);
    enum class Answer : std::uint8_t { none, came };
    void on_attempt_over(const base::EndpointId& id, Answer answer, base::TimePoint now);
    // Clears the backoffs after a network change, because unresponsive addresses may work now.
    void on_new_address() { silent_.clear(); }

    void on_deadline(base::TimePoint now, LookupEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    [[nodiscard]] std::size_t size() const { return hints_.size(); }
    [[nodiscard]] const LookupCounters& counters() const { return counters_; }

private:
    struct Known {
        Hint hint;
        base::TimePoint heard;  // When the hint was first received.
        base::TimePoint until;
    };
    struct Silent {
        base::TimePoint until;
        base::Duration rest;
    };
    struct Wanted {
        base::TimePoint ask_at;
        base::Duration pause;
    };
    struct Attempt {
        wire::EndpointAddr peer;
        base::TimePoint until;
        bool is_ended = false;  // EndAttempt was emitted.
    };

    void forget_old(base::TimePoint now);
    [[nodiscard]] bool has_room_for(const Hint& hint);
    [[nodiscard]] std::optional<base::TimePoint> due(const Known& known) const;
    [[nodiscard]] std::optional<base::TimePoint> awake_at(const Known& known) const;
    [[nodiscard]] const Known* choose(base::TimePoint now);
    void begin(const Known& known, base::TimePoint now, LookupEffects& out);
    void ask(base::TimePoint now, LookupEffects& out);

    base::EndpointId self_;
    AddressLookupConfig config_;
    MeshView mesh_;
    Connectivity connectivity_ = Connectivity::isolated;
    base::TimePoint lonely_since_{};
    std::map<base::EndpointId, Known> hints_;
    std::map<base::EndpointId, Wanted> wanted_;
    std::map<wire::TransportAddr, Silent> silent_;
    std::optional<Attempt> attempt_;
    LookupCounters counters_;
};

}  // namespace grapevine::paths
