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
#include <vector>

#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"

namespace grapevine::base {

namespace strangers {

// Incoming connections are unproven until the peer is a neighbour, has greeted, or was given to the application.
inline constexpr std::size_t kConnectionsMax = 256;
inline constexpr Duration kProofWithin = std::chrono::seconds(10);
inline constexpr std::uint64_t kWindowBytes = 32U * 1024U;  // That one may send and the node has not read.
// Each connection costs its host a deposit, of which the proof returns all but one token. So a host may make 500
// connections a second that prove themselves, and 25 that do not.
inline constexpr std::uint32_t kDeposit = 20;
inline constexpr RateLimit kDeposits{25 * kDeposit, 2 * kConnectionsMax* kDeposit};
// Handshakes from addresses that may be forged, all together. One that is completed does not count.
inline constexpr RateLimit kUnvalidatedHandshakes{200, kConnectionsMax};

// Packets of dials to a host that has never answered, if a peer named it. One that is answered does not count.
inline constexpr RateLimit kDialPackets{2, 24};
inline constexpr std::size_t kUnverifiedPackets =
    2;  // Of one dial to one network, if not even the peer itself named it.

// Requests of a host for a place in a gossip topic, and random walks that neighbours there hand on.
inline constexpr RateLimit kJoins{5, 1024};
inline constexpr RateLimit kWalks{100, 2048};
// Broadcast messages of peers that are no neighbours, all together.
inline constexpr RateLimit kStrayBroadcasts{200, 1000};

// Half frames, and answers and gossip that were not read, of all peers together. What an application writes to streams
// does not count, nor do its replies, which the inbox limits. Gossip counts half, so that five slow neighbours of a
// topic at full speed stay below it.
inline constexpr std::size_t kHeldBytesMax = 16U * 1024U * 1024U;
// Data that came out of order, of all connections that hold more than kGapBytesUsual of it: more than the whole window
// of one. For this limit and the one above, holdings.hpp says who gives way.
inline constexpr std::size_t kGapBytesMax = 24U * 1024U * 1024U;
inline constexpr std::size_t kGapBytesUsual = 128U * 1024U;

inline constexpr std::uint32_t kHostsOfNetwork = 4;  // A network has the budget of so many hosts.
inline constexpr std::size_t kSourcesMax = 4096;     // Hosts, and networks, that a table tells apart.

}  // namespace strangers

// The address with all bits after its prefix, and its port, set to zero.
[[nodiscard]] SocketAddr host_of(const SocketAddr& address);
[[nodiscard]] SocketAddr network_of(const SocketAddr& address);

// A token bucket for each host and each network. It holds only those that are not full, at most kSourcesMax of each
// kind. All further ones share one bucket.
class SourceBudget {
public:
    explicit SourceBudget(const RateLimit& of_host);

    // Neither the host nor its network has used up its budget.
    [[nodiscard]] bool allows(const SocketAddr& source, TimePoint now) const;
    // One token, if allows().
    bool take(const SocketAddr& source, TimePoint now);
    // As those of TokenBucket.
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

// Who holds the places of a table, and who makes room when it is full: of the network that holds the most, the host
// that holds the most, and of its places the oldest. So whoever fills a table only pushes out its own entries. The
// caller keeps the limit. Operations take linear time.
template <typename Key>
class FairShare {
public:
    struct Place {
        Key key;
        SocketAddr source;
        TimePoint since;
    };

    void add(const Key& key, const SocketAddr& source, TimePoint now) {
        places_.push_back({key, source, now});
        ++hosts_[host_of(source)];
        ++networks_[network_of(source)];
    }
    void erase(const Key& key) {
        const auto it = std::ranges::find(places_, key, &Place::key);
        if (it == places_.end()) return;
        count_down(hosts_, host_of(it->source));
        count_down(networks_, network_of(it->source));
        places_.erase(it);
    }
    // Oldest first.
    [[nodiscard]] const std::vector<Place>& places() const { return places_; }
    [[nodiscard]] std::size_t size() const { return places_.size(); }

    // The table is not empty.
    [[nodiscard]] Place next_to_go() const {
        return *std::ranges::max_element(places_, {}, [this](const Place& place) { return share_of(place.source); });
    }
    // The shares become more even if `holder` gives a place to `newcomer`.
    [[nodiscard]] bool owes_room(const SocketAddr& holder, const SocketAddr& newcomer) const {
        const auto has = share_of(holder), wants = share_of(newcomer);
        return network_of(holder) == network_of(newcomer) ? has.second > wants.second + 1 : has.first > wants.first + 1;
    }

private:
    using Counts = std::map<SocketAddr, std::size_t>;
    static void count_down(Counts& counts, const SocketAddr& prefix) {
        if (--counts.at(prefix) == 0) counts.erase(prefix);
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
};

}  // namespace grapevine::base
