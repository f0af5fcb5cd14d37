#pragma once

// Messages whose payload does not fit a frame: each on a QUIC stream of its own of a session of the mesh service.
//
// Rules
//  1. DeliverLarge begins the stream, the payload follows as raw bytes, then the end of that direction. The Outcome
//     comes back on the same stream, and may come before the payload is whole: then the rest is not sent.
//  2. The sender keeps no copy: what is written comes from the outbox, piece by piece, for as long as the message has
//     no outcome there. At most kPayloadsAtOnce are written on one session; the others wait in line, and count as
//     written.
//  3. A receiver reads a payload only when the inbox asked for it, and then as fast as it comes, so that payloads hold
//     no part of a connection's window. Of others it reads no more than has come, and tells the sender to stop.
//  4. A payload that is shorter or longer than announced, a second announcement on one session, and a stream that ends
//     without its outcome cost the session: what was written on it is lost, and the outbox reckons in sessions.
//     One that its sender gives up is over with its stream: the outbox is told so, for the sake of its window.
//  5. A stream that does not say what it carries within kStreamHeadMax, or has no outcome within the longest deadline
//     of a message, is reset.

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
#include "delivery/delivery_types.hpp"
#include "services/delivery/carrier_table.hpp"
#include "services/delivery/delivery_effects.hpp"
#include "wire/delivery.hpp"

namespace grapevine::services {

inline constexpr std::size_t kPayloadsAtOnce = 4;  // A send buffer of 1 MiB each.

struct PayloadCounters : StreamFaults {
    std::uint64_t sent = 0, received = 0;  // Whole payloads.
    std::uint64_t bytes_sent = 0, bytes_received = 0;
    std::uint64_t not_wanted = 0;  // Announced by peers, and not asked for.
    std::uint64_t no_credit = 0;   // The peer allows no more QUIC streams.
};

enum class PayloadState : std::uint8_t {
    reading,    // A peer's: its announcement is not whole.
    asked,      // A peer's: announced, its payload is not wanted so far.
    receiving,  // A peer's.
    writing,    // Ours.
    waiting,    // For the outcome.
    over,       // QUIC still has words to say.
};
struct PayloadCarrier : StreamCarrier {
    PayloadState state = PayloadState::reading;
    bool ours = false;
    delivery::MessageSequence message;
    std::size_t size = 0;
    std::size_t written = 0;
    bool declined = false;  // A peer's is not wanted.
    base::Bytes payload;    // Of a peer, as far as it has come.
};

class PayloadStreams : public CarrierTable<PayloadCarrier, PayloadCounters> {
public:
    // The payload of a message of ours; nothing when it has its outcome.
    using Source = std::function<base::ByteView(delivery::MessageSequence)>;

    // All outlive this.
    PayloadStreams(transport::Streams& streams, telemetry::Ledger& ledger, Source source)
        : CarrierTable(streams, ledger), source_(std::move(source)) {}

    // Ours, on the session that we dialled; without one nothing happens: the outbox hears of that.
    void send(const base::EndpointId& peer, std::optional<quic::ConnectionRef> session, wire::DeliverLarge frame,
              DeliveryEffects& out);
    // It needs its payload no more.
    void on_finished(delivery::MessageSequence message, DeliveryEffects& out);

    // A peer's: its first byte is the tag of DeliverLarge, its data follows by on_stream_data.
    void adopt(const base::EndpointId& peer, quic::ConnectionRef connection, quic::StreamRef stream,
               base::TimePoint now);
    void take(const delivery::TakePayload& wanted, DeliveryEffects& out);
    // A payload of ours is written, or given up: the next one in line.
    void on_written(quic::ConnectionRef connection, DeliveryEffects& out);
    // True if the outcome is for a message that came on a stream of its own.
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
    // What waits for its turn on a session, and how many are being written.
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
    std::map<std::pair<base::EndpointId, delivery::MessageSequence>, Key> asked_;  // By peers.
};

}  // namespace grapevine::services
