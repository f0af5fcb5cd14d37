#pragma once

// Carries messages that are too large for a frame. Each has its own QUIC stream on a session of the mesh protocol.
//
// Rules
//  1. The sender writes DeliverLarge, the raw payload and FIN. The Outcome comes back on the same stream. If it comes
//     early, the rest of the payload is not sent.
//  2. The payload is read from the outbox piece by piece, without another copy. A session carries kPayloadsAtOnce at a
//     time. The others wait, and count as written.
//  3. The receiver reads a payload only if the inbox has accepted it, and then as fast as it arrives, so payloads do
//     not block the connection's window. It stops all others with STOP_SENDING.
//  4. The session is ended by a payload of the wrong length, a duplicate on the same session, or a stream that ends
//     without an outcome. If the sender abandons a payload, only its stream ends, and the outbox is told so that it can
//     free its window.
//  5. A stream is reset if its first frame does not come within kStreamHeadMax, or if it has no outcome within the
//     longest deadline of a message.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"
#include "services/delivery/carrier_table.hpp"
#include "services/delivery/core/delivery_types.hpp"
#include "services/delivery/delivery_effects.hpp"
#include "services/delivery/wire/delivery.hpp"

namespace grapevine::services {

inline constexpr std::size_t kPayloadsAtOnce = 4;  // Payloads written at once. Each uses a 1 MiB send buffer.

struct PayloadCounters : StreamFaults {
    GRAPEVINE_COUNTERS(sent, received,  // Whole payloads.
                       not_wanted,      // Announced by peers, and not asked for.
                       no_credit,       // The peer allows no more QUIC streams.
                       bytes_sent, bytes_received);
};

enum class PayloadState : std::uint8_t {
    reading,    // Incoming; its DeliverLarge frame is incomplete.
    asked,      // Incoming; the inbox has not requested the payload yet.
    receiving,  // Incoming.
    writing,    // Outgoing.
    waiting,    // Outgoing; waiting for the outcome.
    over,       // QUIC has not closed the stream yet.
};
struct PayloadCarrier : StreamCarrier {
    PayloadState state = PayloadState::reading;
    bool ours = false;
    delivery::MessageSequence message;
    std::size_t size = 0;
    std::size_t written = 0;
    bool declined = false;  // The incoming payload was rejected.
    base::Bytes payload;    // The bytes received so far.
};

class PayloadStreams : public CarrierTable<PayloadCarrier, PayloadCounters> {
public:
    // Returns an outgoing message's payload, or an empty view if the message has finished.
    using Source = std::function<base::ByteView(delivery::MessageSequence)>;

    // Arguments passed by reference must outlive this object.
    PayloadStreams(transport::Streams& streams, telemetry::Ledger& ledger, Source source)
        : CarrierTable(streams, ledger), source_(std::move(source)) {}

    // Sends a payload on the session we dialled. Does nothing without one; its loss is reported to the outbox
    // separately.
    void send(const base::EndpointId& peer, std::optional<quic::ConnectionRef> session, wire::DeliverLarge frame,
              DeliveryEffects& out);
    // Stops sending the payload of a finished message.
    void on_finished(delivery::MessageSequence message, DeliveryEffects& out);

    // Takes over an incoming stream that starts with the DeliverLarge tag. Its data follows through on_stream_data.
    void adopt(const base::EndpointId& peer, quic::ConnectionRef connection, quic::StreamRef stream,
               base::TimePoint now);
    void take(const delivery::TakePayload& wanted, DeliveryEffects& out);
    // Starts the next queued payload after one was written or abandoned.
    void on_written(quic::ConnectionRef connection, DeliveryEffects& out);
    // Sends the outcome if its message came on a dedicated stream, and returns whether it did.
    bool say(const base::EndpointId& peer, const wire::Outcome& outcome, DeliveryEffects& out);

    void on_stream_data(const quic::StreamData& event, base::TimePoint now, DeliveryEffects& out);
    void on_writable(quic::ConnectionRef connection, quic::StreamRef stream, DeliveryEffects& out);
    void on_reset(const quic::StreamReset& event, DeliveryEffects& out);
    void on_stopped(const quic::StreamStopped& event, DeliveryEffects& out);
    void on_closed(quic::ConnectionRef connection, quic::StreamRef stream, DeliveryEffects& out);
    void on_session_end(quic::ConnectionRef connection, DeliveryEffects& out);

    void on_deadline(base::TimePoint now, DeliveryEffects& out);

private:
    using State = PayloadState;
    using Carrier = PayloadCarrier;
    // A session's queued payloads, and the number being written.
    struct Line {
        base::EndpointId peer;
        std::deque<wire::DeliverLarge> waiting;
        std::size_t writing = 0;
    };

    void start_next(quic::ConnectionRef connection, DeliveryEffects& out);
    void start(quic::ConnectionRef connection, Line& line, const wire::DeliverLarge& frame, DeliveryEffects& out);
    void push(Carriers::iterator it, DeliveryEffects& out);
    void read_announcement(Carriers::iterator it, base::TimePoint now, DeliveryEffects& out);
    void receive(Carriers::iterator it, base::ByteView data, bool fin, DeliveryEffects& out);
    void read_outcome(Carriers::iterator it, DeliveryEffects& out);
    void end(Carriers::iterator it, DeliveryEffects& out);
    void decline(Carriers::iterator it);

    Source source_;
    std::map<quic::ConnectionRef, Line> lines_;
    std::map<delivery::MessageSequence, Key> ours_;
    std::map<std::pair<base::EndpointId, delivery::MessageSequence>, Key> asked_;  // Incoming, unanswered.
};

}  // namespace grapevine::services
