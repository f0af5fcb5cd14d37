#pragma once

// Carries small messages and their outcomes (services/delivery/wire/delivery.hpp) on sessions of the mesh protocol.
//
// Rules
//  1. Messages to a peer use one stream, on a session that we dialled. It begins with the first message, and outcomes
//     and window updates come back on it. The window starts at kFirstWindow.
//  2. A peer's messages come on a stream that it opened, and only its newest one counts. An outcome for a peer without
//     a stream is dropped; the sender asks again.
//  3. A malformed frame, or one in the wrong direction, ends the session.
//  4. A peer that sends a message or opens a byte stream is a sender in the inbox, until its delivery stream or its
//     session ends.
//  5. Bytes that QUIC does not accept are buffered here. The peer's window bounds our messages. A peer can have
//     outcomes repeated at will, so its session ends if more than kAnswerBytesMax of them are unread. held_bytes.hpp
//     limits the total.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "kernel/transport/held_bytes.hpp"
#include "kernel/transport/streams.hpp"
#include "services/delivery/core/delivery_types.hpp"
#include "services/delivery/delivery_effects.hpp"
#include "services/delivery/wire/delivery.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::services {

inline constexpr wire::Window kFirstWindow{8, 64U * 1024U};  // The inbox never grants less.
// Limit on outcome bytes buffered for one sender. It exceeds any backlog that an honest sender on a slow link causes.
inline constexpr std::size_t kAnswerBytesMax = delivery::InboxConfig{}.sender_reply_bytes_max + (4U << 20U);

struct DeliveryCounters {
    GRAPEVINE_COUNTERS(frames_sent, frames_received, bytes_sent, bytes_received, dropped_no_stream, violations,
                       unknown_frames);
};

class DeliveryStreams {
public:
    explicit DeliveryStreams(transport::Streams& streams) : transport_(streams) {}

    // Called when a session that we dialled has exchanged hellos.
    void on_session_up(const base::EndpointId& peer, quic::ConnectionRef connection);
    [[nodiscard]] std::optional<quic::ConnectionRef> session_to(const base::EndpointId& peer) const;
    // Drops the frame if the peer has no session. The session's loss is reported to the outbox separately.
    void send(delivery::SendDeliver&& deliver, DeliveryEffects& out);

    // Takes over an incoming stream that starts with a delivery tag. Its data follows through on_stream_data.
    void adopt(const base::EndpointId& peer, delivery::Incarnation incarnation, quic::ConnectionRef connection,
               quic::StreamRef stream, DeliveryEffects& out);
    // The peer opened a stream by name on this session.
    void note_sender(const base::EndpointId& peer, delivery::Incarnation incarnation, quic::ConnectionRef connection,
                     DeliveryEffects& out);
    [[nodiscard]] std::optional<quic::ConnectionRef> session_from(const base::EndpointId& peer) const;
    void say(const base::EndpointId& peer, wire::Outcome outcome, DeliveryEffects& out);
    void say(const base::EndpointId& peer, const wire::Window& window, DeliveryEffects& out);

    void on_stream_data(const quic::StreamData& event, DeliveryEffects& out);
    void on_writable(quic::ConnectionRef connection, quic::StreamRef stream);
    // Called when a message uses its own stream. The shared stream is still needed, to receive window updates.
    void on_sent_apart(const base::EndpointId& peer, DeliveryEffects& out);
    [[nodiscard]] bool has_writable() const { return !writable_.empty(); }
    // Returns the peers whose pending output has drained since the last call.
    [[nodiscard]] std::set<base::EndpointId> take_writable() { return std::exchange(writable_, {}); }
    void on_stream_ended(quic::ConnectionRef connection, quic::StreamRef stream, DeliveryEffects& out);
    void on_session_end(quic::ConnectionRef connection, DeliveryEffects& out);

    [[nodiscard]] bool owns(quic::ConnectionRef connection, quic::StreamRef stream) const {
        return streams_.contains({connection, stream});
    }
    [[nodiscard]] std::size_t streams() const { return streams_.size(); }
    void count_held(transport::HeldBytes& out) const;
    [[nodiscard]] const DeliveryCounters& counters() const { return counters_; }

private:
    enum class Side : std::uint8_t { ours, theirs };
    using Key = transport::StreamId;
    struct Carrier {
        base::EndpointId peer;
        Side side = Side::ours;
        delivery::Incarnation incarnation;  // Set for incoming streams.
        wire::DeliveryFrameReader reader;
        base::Bytes pending;
    };

    Carrier* current(const std::map<base::EndpointId, Key>& keys, const base::EndpointId& peer, Key& key);
    void send(const base::EndpointId& peer, const wire::DeliveryFrame& frame, DeliveryEffects& out);
    void write(const Key& key, Carrier& carrier, const wire::DeliveryFrame& frame);
    void push(const Key& key, Carrier& carrier);
    void answer(const base::EndpointId& peer, const wire::DeliveryFrame& frame, DeliveryEffects& out);
    void take_frames(const Key& key, Carrier& carrier, DeliveryEffects& out);
    [[nodiscard]] static bool has_place(Side side, const wire::DeliveryFrame& frame);
    void violate(const Key& key, std::string_view rule, DeliveryEffects& out);
    void drop(const Key& key, DeliveryEffects& out);
    void end_sender(base::EndpointId peer, quic::ConnectionRef connection, DeliveryEffects& out);

    transport::Streams& transport_;
    std::map<base::EndpointId, quic::ConnectionRef> sessions_;  // The sessions that we dialled.
    std::map<base::EndpointId, Key> ours_;
    std::map<base::EndpointId, Key> theirs_;
    std::map<base::EndpointId, std::pair<quic::ConnectionRef, delivery::Incarnation>> senders_;
    std::map<Key, Carrier> streams_;
    std::set<base::EndpointId> writable_;
    DeliveryCounters counters_;
};

}  // namespace grapevine::services
