#pragma once

// Token buckets that limit how many frames of each class a peer may send. They apply to members, visitors and outsiders
// alike. The caller asks before it decodes a frame. Messages and streams have no rate: their windows make the sender
// wait.
//
// Rules
//  1. A frame over its limit is refused before any work is done for it, and counted by class.
//  2. Buckets outlive connections, so reconnecting does not refill them.
//  3. The table holds peers_max peers. When it is full, the longest idle peer is evicted if all its buckets have
//     refilled. Otherwise, all peers without an entry share one set of buckets. So together they get the rate of one
//     peer, and do not affect the peers in the table.
//
// The defaults are our own choice, several times what an honest peer sends. Buckets refill within seconds, and no rate
// is below one a second.

#include <array>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <string_view>

#include "base/bounded.hpp"
#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"

namespace grapevine::node {

GRAPEVINE_NAMED_ENUM(FrameClass,
                     hello,           // Each may cost a verification.
                     probe,           // Ping and echo.
                     exchange,        // Turns of anti-entropy.
                     signed_message,  // Signed messages from gossip or from the backbone.
                     ticket,          // Each may cost a verification, and honest peers send few.
                     lookup,          // Name lookups.
                     watch,           // Requests to stream a whole directory.
                     doubtful,        // Gossiped signed messages that the directory cannot use.
                     count_);
inline constexpr std::size_t kFrameClasses = static_cast<std::size_t>(FrameClass::count_);

using FrameLimits = std::array<base::RateLimit, kFrameClasses>;
inline constexpr FrameLimits kFrameLimits{{
    {2, 16},       // hello
    {20, 64},      // probe
    {64, 256},     // exchange
    {1000, 4000},  // signed message
    {1, 8},        // ticket
    {200, 1000},   // lookup: a gateway asks for its whole mesh
    {1, 4},        // watch
    {20, 1024},    // doubtful: a new link replays the last few seconds of gossip
}};

struct RateConfig {
    std::size_t peers_max = 4096;  // At least 1.
    FrameLimits limits = kFrameLimits;
};

struct RateCounters {
    std::array<std::uint64_t, kFrameClasses> allowed{};
    std::array<std::uint64_t, kFrameClasses> refused{};  // All refused frames.
    std::array<std::uint64_t, kFrameClasses> crowded{};  // Those refused from peers without a table entry.
    std::uint64_t displaced = 0;                         // Peers evicted from the table.
    friend bool operator==(const RateCounters&, const RateCounters&) = default;
};

class RateLimits {
public:
    explicit RateLimits(const RateConfig& config) : config_(config) {}

    // Counts one frame. Returns `no` if the peer is over its limit and the frame must not be served.
    [[nodiscard]] base::Admitted take(const base::EndpointId& peer, FrameClass frames, base::TimePoint now);

    [[nodiscard]] std::size_t size() const { return peers_.size(); }
    [[nodiscard]] bool knows(const base::EndpointId& peer) const { return peers_.contains(peer); }
    [[nodiscard]] const RateCounters& counters() const { return counters_; }

private:
    using Buckets = std::array<base::TokenBucket, kFrameClasses>;
    struct Peer {
        Buckets buckets{};
        std::list<base::EndpointId>::iterator order;
    };

    // Returns null if the table has no room for the peer.
    [[nodiscard]] Buckets* buckets_of(const base::EndpointId& peer, base::TimePoint now);
    [[nodiscard]] bool make_room(base::TimePoint now);

    RateConfig config_;
    std::map<base::EndpointId, Peer> peers_;
    std::list<base::EndpointId> by_use_;  // Least recently used first.
    Buckets crowd_{};                     // Shared by all peers without a table entry.
    RateCounters counters_;
};

}  // namespace grapevine::node
