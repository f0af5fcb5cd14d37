#pragma once

// Carries the byte streams that applications open by name. Each has its own QUIC stream on a session of the mesh
// protocol.
//
// Rules
//  1. The opener sends OpenStream, and the receiver answers with an Outcome. If that is `acknowledged`, raw bytes
//     follow in both directions. Anything else ends the session.
//  2. Until it is open, a stream is treated as a message by the outbox and the inbox, which decide its outcome. If it
//     is abandoned before that, its QUIC stream ends, and the outbox is told so that it can free its window.
//  3. Flow control is QUIC's. Received bytes are credited when the application has consumed them, and write() takes
//     what fits into the send buffer. The application's streams are isolated (kernel/transport/streams.hpp), so they
//     hold up nothing else, and outlive an outage. Those to reserved names are not: their services rather go elsewhere.
//  4. The application sees exactly one end of an open stream: when both sides have finished, when either resets it,
//     when its session ends, or when the node leaves. A session with an open stream is not idle.
//  5. At most kByteStreamsOfPeer per peer, and kByteStreamsMax in all, are not closed yet. Further ones get `busy`.
//     A stream for which the peer has given no credit yet waits here, until the deadline of its message.
//  6. A stream is reset if its first frame does not come within kStreamHeadMax, or if it has no outcome within the
//     longest deadline of a message.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "services/delivery/carrier_table.hpp"
#include "services/delivery/core/delivery_types.hpp"
#include "services/delivery/delivery_effects.hpp"
#include "services/delivery/delivery_events.hpp"
#include "services/delivery/wire/delivery.hpp"

namespace grapevine::services {

// Limit on streams per peer. The initial windows of this many streams fill quic::Limits::stream_memory_bytes.
inline constexpr std::size_t kByteStreamsOfPeer = 8192;
inline constexpr std::size_t kByteStreamsMax = 2 * kByteStreamsOfPeer;
inline constexpr base::Duration kStreamHeadMax = std::chrono::seconds(10);
inline constexpr base::Duration kStreamAnswerMax = delivery::kDeadlineMax + std::chrono::seconds(5);

struct ByteStreamCounters : StreamFaults {
    GRAPEVINE_COUNTERS(opened, accepted,  // Streams opened by us, and by peers.
                       no_credit,         // Opens that had to wait for the peer to allow more streams.
                       finished, reset, lost, busy_peer, busy_all, bytes_sent, bytes_received);
};

enum class ByteStreamState : std::uint8_t {
    reading,  // Incoming; its OpenStream frame is incomplete.
    asked,    // The stream was requested, and is not yet accepted or refused.
    open,
    over,  // Ended for the application, but not yet closed by QUIC.
};
struct ByteStreamCarrier : StreamCarrier {
    StreamSide side = StreamSide::ours;
    ByteStreamState state = ByteStreamState::reading;
    delivery::MessageSequence sequence;
    std::optional<ByteStreamRef> ref;
    std::size_t unconsumed = 0;
    bool is_of_application = false;
    bool is_counted = false;  // Counts against the limits until QUIC closes it, which a peer can delay indefinitely.
    std::optional<std::uint64_t> stopped;  // Set once the peer has stopped reading.
};

class ByteStreams : public CarrierTable<ByteStreamCarrier, ByteStreamCounters> {
public:
    // Arguments passed by reference must outlive this object.
    ByteStreams(transport::Streams& streams, telemetry::Ledger& ledger) : CarrierTable(streams, ledger) {}

    // Opens a stream on the session we dialled, or queues it until the peer allows more streams. At kByteStreamsMax, it
    // generates a `busy` outcome locally. Does nothing without a session, whose loss the outbox learns of separately.
    void open(const base::EndpointId& peer, std::optional<quic::ConnectionRef> session, const wire::OpenStream& frame,
              DeliveryEffects& out);
    void open_waiting(quic::ConnectionRef session, DeliveryEffects& out);
    void on_finished(delivery::MessageSequence message, delivery::Ending ending, DeliveryEffects& out);

    // Takes over an incoming stream that starts with the OpenStream tag. Its data follows through on_stream_data.
    void adopt(const base::EndpointId& peer, quic::ConnectionRef connection, quic::StreamRef stream,
               base::TimePoint now);
    void on_handle(const delivery::Handle& handle);
    // Accepts an incoming stream as `ref`, bypassing the inbox. Returns false if the stream is gone.
    bool take(const base::EndpointId& peer, delivery::MessageSequence message, const ByteStreamRef& ref,
              DeliveryEffects& out);
    // Sends the outcome if it belongs to a byte stream, and returns whether it does.
    bool say(const base::EndpointId& peer, const wire::Outcome& outcome, DeliveryEffects& out);
    // Called when the handler answered in time. After `done`, either the stream is open or StreamOver follows.
    void on_answered(delivery::HandleId handle, delivery::Disposition verdict, DeliveryEffects& out);
    void on_late(delivery::HandleId handle);

    // Writes application data. Fails if the stream is unknown, already finished by us, or stopped by the peer.
    base::Result<std::size_t> write(const ByteStreamRef& stream, base::ByteView data, node::Last last);
    void consume(const ByteStreamRef& stream, std::size_t bytes);
    void reset(const ByteStreamRef& stream, std::uint32_t code, DeliveryEffects& out);
    [[nodiscard]] quic::SendState send_state(const ByteStreamRef& stream);
    void leave(DeliveryEffects& out);

    void on_stream_data(const quic::StreamData& event, base::TimePoint now, DeliveryEffects& out);
    void on_writable(quic::ConnectionRef connection, quic::StreamRef stream, DeliveryEffects& out);
    void on_reset(const quic::StreamReset& event, DeliveryEffects& out);
    void on_stopped(const quic::StreamStopped& event, DeliveryEffects& out);
    void on_closed(quic::ConnectionRef connection, quic::StreamRef stream, DeliveryEffects& out);
    void on_session_end(quic::ConnectionRef connection, DeliveryEffects& out);
    void on_session_parked(quic::ConnectionRef connection, DeliveryEffects& out);

    void on_deadline(base::TimePoint now, DeliveryEffects& out);
    [[nodiscard]] bool is_open(const ByteStreamRef& stream) const;
    // Visits only the streams with a deadline, because no others can hold a partial frame.
    void count_held(transport::HeldBytes& out) const;
    [[nodiscard]] std::size_t live() const { return live_; }

    [[nodiscard]] static ByteStreamRef ref_of(delivery::MessageSequence message) {
        return {StreamSide::ours, message.value};
    }
    [[nodiscard]] static ByteStreamRef ref_of(delivery::HandleId handle) { return {StreamSide::theirs, handle.value}; }

private:
    using State = ByteStreamState;
    using Carrier = ByteStreamCarrier;
    struct Line {
        base::EndpointId peer;
        std::map<delivery::MessageSequence, wire::OpenStream> waiting;  // Bounded by the peer's window.
    };

    // Returns false if the peer currently allows no more streams.
    bool try_open(const base::EndpointId& peer, quic::ConnectionRef session, const wire::OpenStream& frame,
                  DeliveryEffects& out);
    [[nodiscard]] Carriers::iterator find(const ByteStreamRef& stream);
    void read_query(Carriers::iterator it, base::TimePoint now, DeliveryEffects& out);
    void read_answer(Carriers::iterator it, DeliveryEffects& out);
    void pass_on(Carrier& carrier, base::Bytes data, DeliveryEffects& out);
    [[nodiscard]] bool is_full(const base::EndpointId& peer);
    void count(Carrier& carrier);
    void uncount(const Carrier& carrier);
    static wire::Outcome busy(delivery::MessageSequence message);
    void answer(const Key& key, const wire::Outcome& outcome);
    // Marks the stream as over. The caller must end the QUIC stream, for example with abandon().
    void end(Carriers::iterator it, StreamEnding ending, std::uint32_t code, DeliveryEffects& out);

    std::map<quic::ConnectionRef, Line> lines_;
    std::map<ByteStreamRef, Key> by_ref_;
    std::map<std::pair<base::EndpointId, delivery::MessageSequence>, Key> asked_;  // Incoming, unanswered.
    std::map<base::EndpointId, std::size_t> of_peer_;                              // Counted incoming streams per peer.
    std::set<delivery::HandleId> handles_;  // Unanswered stream handles; bounded by the inbox.
    std::size_t counted_ = 0;
    std::size_t live_ = 0;  // Asked or open.
};

}  // namespace grapevine::services
