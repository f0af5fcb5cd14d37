#pragma once

// All limits on what unproven peers may cost, and the two classes that enforce them. docs/security.md describes what
// they achieve.
//
// Keys cost nothing, so a limit per key stops nobody. An address at which one can receive does cost something. So these
// limits count per *host* (an IPv4 address, or an IPv6 /64) and per *network* (a /24, or a /48). The numbers are our
// own choice: a thousand honest nodes on one host can join through one node at the same moment.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"

namespace grapevine::base {

namespace strangers {

// Limits on unproven incoming connections. A connection is unproven until its peer becomes a neighbour, its hello is
// accepted, or it is handed to the application.
inline constexpr std::size_t kConnectionsMax = 256;
inline constexpr Duration kProofWithin = std::chrono::seconds(10);
inline constexpr std::uint64_t kWindowBytes = 32U * 1024U;  // Unread bytes that an unproven connection may send.
// Each connection costs its host a deposit. All but one token is refunded when the connection is proven. So a host may
// make 500 proven connections a second, or 25 unproven ones.
inline constexpr std::uint32_t kDeposit = 20;
inline constexpr RateLimit kDeposits{25 * kDeposit, 2 * kConnectionsMax* kDeposit};
// A shared limit for handshakes from addresses that may be spoofed. Completed handshakes do not count.
inline constexpr RateLimit kUnvalidatedHandshakes{200, kConnectionsMax};

// Rate limit on dial packets to a host that we know of only from a peer and that has never answered. Packets that are
// answered do not count.
inline constexpr RateLimit kDialPackets{2, 24};
// Packets that one dial may send to one network's unverified addresses.
inline constexpr std::size_t kUnverifiedPackets = 2;

// Limits on a host's requests to join a gossip swarm, and on the random walks that neighbours forward.
inline constexpr RateLimit kJoins{5, 1024};
inline constexpr RateLimit kWalks{100, 2048};
// A shared limit for broadcast messages from peers that are not neighbours.
inline constexpr RateLimit kStrayBroadcasts{200, 1000};

// Limits the memory, across all peers, for partial frames and for answers and gossip that peers have not read. The
// application's stream data and replies are excluded; the inbox limits replies. Gossip counts at half its size, so that
// five slow neighbours on a swarm at full speed stay below the limit.
inline constexpr std::size_t kHeldBytesMax = 16U * 1024U * 1024U;
// Limits the total of buffered out-of-order data, counting only connections that hold more than kGapBytesUsual. The
// limit exceeds one connection's window. At this limit or at kHeldBytesMax, FairShare chooses what to drop.
inline constexpr std::size_t kGapBytesMax = 24U * 1024U * 1024U;
inline constexpr std::size_t kGapBytesUsual = 128U * 1024U;

inline constexpr std::uint32_t kHostsOfNetwork = 4;  // A network's budget, as a multiple of a host's.
inline constexpr std::size_t kSourcesMax = 4096;     // The most hosts, and networks, tracked individually.

}  // namespace strangers

// These return the address of the host or network: the port and all bits after the prefix are set to zero.
[[nodiscard]] SocketAddr host_of(const SocketAddr& address);
[[nodiscard]] SocketAddr network_of(const SocketAddr& address);

// A token bucket for each host and each network. Full buckets are not stored. Beyond kSourcesMax hosts or networks, all
// further ones share one bucket.
class SourceBudget {
public:
    explicit SourceBudget(const RateLimit& of_host);

    // True if neither the source's host nor its network has used up its budget.
    [[nodiscard]] bool allows(const SocketAddr& source, TimePoint now) const;
    // Takes one token if allows() is true.
    bool take(const SocketAddr& source, TimePoint now);
    // See TokenBucket::charge() and TokenBucket::refund().
    void charge(const SocketAddr& source, std::uint32_t tokens, TimePoint now);
    void refund(const SocketAddr& source, std::uint32_t tokens);

private:
    struct Buckets {
        RateLimit limit;
        std::map<SocketAddr, TokenBucket> each{};
        TokenBucket rest{};
        TimePoint pruned_at{};
        [[nodiscard]] bool allows(const SocketAddr& prefix, TimePoint now) const;
        void charge(const SocketAddr& prefix, std::uint32_t tokens, TimePoint now);
        void refund(const SocketAddr& prefix, std::uint32_t tokens);
    };
    Buckets hosts_, networks_;
};

// Tracks who holds the slots of a table, or memory, and chooses what to evict. It picks the heaviest network, then its
// heaviest host, then that host's heaviest entry, and among equals the oldest. So a source that fills the table evicts
// only its own entries. The caller enforces the limit. Operations take linear time.
template <typename Key>
class FairShare {
public:
    struct Place {
        Key key;
        SocketAddr source;
        TimePoint since;
        std::size_t weight = 1;
    };

    void add(const Key& key, const SocketAddr& source, TimePoint now, std::size_t weight = 1) {
        places_.push_back({key, source, now, weight});
        hosts_[host_of(source)] += weight;
        networks_[network_of(source)] += weight;
        weight_ += weight;
        victim_.reset();
    }
    void erase(const Key& key) {
        const auto it = std::ranges::find(places_, key, &Place::key);
        if (it == places_.end()) return;
        count_down(hosts_, host_of(it->source), it->weight);
        count_down(networks_, network_of(it->source), it->weight);
        weight_ -= it->weight;
        places_.erase(it);
        victim_.reset();
    }
    // Oldest first.
    [[nodiscard]] const std::vector<Place>& places() const { return places_; }
    [[nodiscard]] std::size_t size() const { return places_.size(); }
    [[nodiscard]] std::size_t weight() const { return weight_; }

    // Returns the slot to evict next. The table must not be empty.
    [[nodiscard]] Place next_victim() const {
        if (victim_) return *victim_;
        std::pair<std::pair<std::size_t, std::size_t>, std::size_t> most{};
        for (const Place& place : places_)
            if (const std::pair rank(share_of(place.source), place.weight); !victim_ || rank > most) {
                victim_ = place;
                most = rank;
            }
        return *victim_;
    }
    Key evict() {
        const Key key = next_victim().key;
        erase(key);
        return key;
    }
    // Whether moving a slot from `holder` to `newcomer` makes their shares more even.
    [[nodiscard]] bool owes_room(const SocketAddr& holder, const SocketAddr& newcomer) const {
        const auto has = share_of(holder), wants = share_of(newcomer);
        return network_of(holder) == network_of(newcomer) ? has.second > wants.second + 1 : has.first > wants.first + 1;
    }

private:
    using Counts = std::map<SocketAddr, std::size_t>;
    static void count_down(Counts& counts, const SocketAddr& prefix, std::size_t weight) {
        counts.at(prefix) -= weight;
        if (counts.at(prefix) == 0) counts.erase(prefix);
    }
    static std::size_t count_of(const Counts& counts, const SocketAddr& prefix) {
        const auto it = counts.find(prefix);
        return it == counts.end() ? 0 : it->second;
    }
    [[nodiscard]] std::pair<std::size_t, std::size_t> share_of(const SocketAddr& source) const {
        return {count_of(networks_, network_of(source)), count_of(hosts_, host_of(source))};
    }

    std::vector<Place> places_;
    Counts hosts_, networks_;
    std::size_t weight_ = 0;
    mutable std::optional<Place> victim_;  // Kept, because each packet of a flood asks for it.
};

}  // namespace grapevine::base
