#pragma once

// Back-pressure for a gossip swarm when a neighbour reads more slowly than messages arrive.
//
// Rules
//  1. A stream is *full* when QUIC has 1 MiB buffered for it and accepts no more. A swarm has room while none of its
//     streams is full.
//  2. Without room, this node's broadcasts are refused until the swarm is ready again, and neighbours get no
//     flow-control credit. So back-pressure reaches the author over any number of hops, and accepted messages are not
//     lost.
//  3. An author may broadcast kBurstMessages and kBurstBytes in kBurstTime. A lazy peer asks for a message only after a
//     while, and it must then still be in the stores (kernel/broadcast/message_store.hpp).
//  4. A stream that accepts less than kProgressBytes in kStallMax no longer holds up the swarm. It misses the messages
//     that do not fit, until it has caught up. Both changes are reported.
//
// The state is bounded by the numbers of links, swarms and incoming streams.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "kernel/node/node_types.hpp"
#include "net/quic/quic_types.hpp"

namespace grapevine::transport {

// Flow-control events for the application's swarms. SwarmRoom: a swarm that refused a broadcast as `exhausted` accepts
// messages again. SwarmPeerBehind: a neighbour is too slow, and the swarm no longer waits for it. SwarmPeerMissed: that
// neighbour has caught up or is gone, having missed `messages` messages.
struct SwarmRoom {
    base::SwarmId swarm;
};
struct SwarmPeerBehind {
    base::SwarmId swarm;
    base::EndpointId peer;
};
struct SwarmPeerMissed {
    base::SwarmId swarm;
    base::EndpointId peer;
    std::uint64_t messages = 0;
};
using SwarmFlow = std::variant<SwarmRoom, SwarmPeerBehind, SwarmPeerMissed>;

// A full stream must accept kProgressBytes within kStallMax, about 50 KiB/s (rule 4). A guess: a slower link is of no
// use to a swarm that saturates it.
inline constexpr base::Duration kStallMax = std::chrono::seconds(5);
inline constexpr std::size_t kProgressBytes = 256 * 1024;

// These limit an author to 8 MiB and 4,096 messages a second (rule 3). A burst fills at most half the message store,
// and kBurstTime is longer than a peer on a slow link needs to request an announced message.
inline constexpr std::size_t kBurstBytes = 2 * 1024 * 1024;
inline constexpr std::size_t kBurstMessages = 1024;
inline constexpr base::Duration kBurstTime = std::chrono::milliseconds(250);

// Our stream of a swarm on a connection.
struct SwarmStream {
    base::SwarmId swarm;
    quic::ConnectionRef connection;
    base::EndpointId peer;
    friend auto operator<=>(const SwarmStream&, const SwarmStream&) = default;
};

class SwarmPacing {
public:
    // QUIC accepted `taken` bytes, and `waiting` bytes remain queued.
    void on_written(const SwarmStream& stream, std::size_t taken, std::size_t waiting, base::TimePoint now);
    // Records that a message was dropped because the stream's queue was full.
    void on_missed(const SwarmStream& stream);
    void forget(const SwarmStream& stream);
    void forget(quic::ConnectionRef connection);

    [[nodiscard]] bool has_room(const base::SwarmId& swarm) const;
    // Like has_room(), but ignores the stream back to `sender`. Otherwise two neighbours could deadlock.
    [[nodiscard]] bool has_room_for(const base::SwarmId& swarm, const base::EndpointId& sender) const;

    [[nodiscard]] bool may_broadcast(const base::SwarmId& swarm, base::TimePoint now) const;
    void on_broadcast(const base::SwarmId& swarm, std::size_t bytes, base::TimePoint now);
    [[nodiscard]] std::optional<base::TimePoint> burst_end(const base::SwarmId& swarm) const;

    // Received bytes whose flow-control credit is withheld. release() returns those that can now be credited.
    struct Held {
        quic::ConnectionRef connection;
        quic::StreamRef stream;
        std::size_t bytes = 0;
    };
    void hold(const base::SwarmId& swarm, const base::EndpointId& sender, const Held& held);
    std::vector<Held> release();

    void on_deadline(base::TimePoint now);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    // Returns the next report that a neighbour fell behind, or of how many messages it missed.
    std::optional<SwarmFlow> poll();

private:
    struct Full {
        base::TimePoint since;
        std::size_t taken = 0;
    };
    using Behind = std::map<SwarmStream, std::uint64_t>;  // Messages missed.

    void fall_behind(const SwarmStream& stream);
    Behind::iterator end(Behind::iterator stream);

    struct Burst {
        base::TimePoint until;
        std::size_t bytes = 0;
        std::size_t messages = 0;
    };
    std::map<base::SwarmId, Burst> bursts_;  // For the swarms on which we broadcast recently.
    std::map<SwarmStream, Full> full_;       // Usually empty.
    Behind behind_;                          // Usually empty; disjoint from full_.
    using HeldStreams = std::map<std::pair<quic::ConnectionRef, quic::StreamRef>, std::size_t>;
    std::map<std::pair<base::SwarmId, base::EndpointId>, HeldStreams> held_;  // By sender.
    std::deque<SwarmFlow> reports_;
};

}  // namespace grapevine::transport
