#pragma once

// Carries delivery over streams. Small messages to a peer share one stream (delivery_streams.hpp). A large payload
// (payload_streams.hpp) and a stream by name (byte_streams.hpp) each have their own. A node's streams to itself need no
// network (local_streams.hpp).

#include <functional>
#include <map>
#include <set>

#include "kernel/transport/streams.hpp"
#include "services/delivery/byte_streams.hpp"
#include "services/delivery/delivery.hpp"
#include "services/delivery/delivery_streams.hpp"
#include "services/delivery/local_streams.hpp"
#include "services/delivery/payload_streams.hpp"

namespace grapevine::services {

class Carriers final : public transport::StreamService, public NamedStreams, private Carrier {
public:
    Carriers(const node::Context& context, transport::StreamTable& table, Delivery& delivery,
             std::function<void(ByteStreamEvent)> report);

    // The application's named streams. An outgoing one is requested with Delivery::submit() of kind stream, and opens
    // when that finishes as `acknowledged`. An incoming one arrives as a Handle of kind stream, and opens when answered
    // `done` in time. StreamBytes events follow, then exactly one StreamOver. write() accepts as much as fits, and
    // StreamRoom follows a short write. reset() ends both directions.
    base::Result<std::size_t> write(const ByteStreamRef& stream, base::ByteView data, node::Last last,
                                    base::TimePoint now);
    void consume(const ByteStreamRef& stream, std::size_t bytes, base::TimePoint now);
    void reset(const ByteStreamRef& stream, std::uint32_t code, base::TimePoint now);
    [[nodiscard]] quic::SendState send_state(const ByteStreamRef& stream) {
        return local_.owns(stream) ? local_.send_state(stream) : named_.send_state(stream);
    }

    // Returns the sender of a message or stream, or null if its session has ended.
    [[nodiscard]] const transport::Sender* sender(const base::EndpointId& peer) const;

    [[nodiscard]] const DeliveryStreams& small() const { return small_; }
    [[nodiscard]] const ByteStreams& named() const { return named_; }
    // The number of named streams and payload streams, as the ledger counts them.
    [[nodiscard]] std::size_t own_streams() const { return named_.streams() + local_.live() + large_.streams(); }
    [[nodiscard]] std::optional<quic::ConnectionRef> session_to(const base::EndpointId& peer) const {
        return small_.session_to(peer);
    }

private:
    void on_deadline(base::Now now, node::Work& work) override;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const override;
    void on_leave() override;
    void add_counters(std::vector<node::NamedCounter>& counters) const override;

    [[nodiscard]] bool takes_stream(std::uint8_t tag) const override { return wire::is_delivery_tag(tag); }
    void on_session_up(const transport::SessionUp& session) override;
    void on_session_down(const transport::SessionDown& session) override;
    void on_session_ended(quic::ConnectionRef connection) override;
    void on_session_parked(quic::ConnectionRef connection) override;
    void on_streams_available(quic::ConnectionRef connection) override { named_.open_waiting(connection, wanted_); }
    bool on_incoming(transport::StreamId id, const transport::Sender& from, std::uint8_t tag) override;
    void on_data(const quic::StreamData& event) override;
    void on_writable(transport::StreamId id) override;
    void on_reset(const quic::StreamReset& event) override;
    void on_stopped(const quic::StreamStopped& event) override;
    void on_closed(transport::StreamId id) override;
    [[nodiscard]] bool wants_to_write() const override { return small_.has_writable(); }
    void write_more() override;
    void count_held(transport::HeldBytes& out) const override;

    void carry(Request request) override;
    void on_finished(delivery::MessageSequence message, delivery::Ending ending) override;
    void on_handle(const delivery::Handle& handle) override;
    void on_answered(delivery::HandleId handle, delivery::Disposition verdict) override;
    void on_late(delivery::HandleId handle) override;

    // carriers_of_services.cpp
    void carry(const TakeStream& taken) override;
    void carry(const StreamDecided& decided) override;
    void carry(SayOnStream said) override;
    void carry(const ResetStream& reset) override;
    void set_handler(Handler& handler) override { handler_ = &handler; }
    void on_stream(ByteStreamEvent& event);
    void end_own_stream(const OwnStream& stream, std::string_view why);

    void carry_out(DeliveryEffects& effects);
    void on_frame_came(DeliveryCame& came);
    void say(delivery::SendOutcome& outcome);
    void end_small(transport::StreamId id);

    node::Kernel& kernel_;
    base::EndpointId self_;
    Delivery& delivery_;
    std::function<void(ByteStreamEvent)> report_;
    Handler* handler_ = nullptr;
    transport::Streams streams_;
    DeliveryStreams small_;
    ByteStreams named_;
    LocalStreams local_;
    PayloadStreams large_;
    std::map<quic::ConnectionRef, transport::Sender> senders_;
    std::set<ByteStreamRef> of_services_;  // Open ones.
    node::Outputs<DeliveryEffects> wanted_;
};

}  // namespace grapevine::services
