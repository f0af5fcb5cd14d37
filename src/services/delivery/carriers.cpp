#include "services/delivery/carriers.hpp"

#include <utility>

#include "base/overloaded.hpp"
#include "kernel/wire/names.hpp"
#include "services/topics/wire/event_holders.hpp"

namespace grapevine::services {

using base::Overloaded;

namespace {

delivery::SessionEnd end_of(transport::SessionEnd end) {
    if (end == transport::SessionEnd::refused) return delivery::SessionEnd::refused;
    return end == transport::SessionEnd::lost ? delivery::SessionEnd::lost : delivery::SessionEnd::unreachable;
}

}  // namespace

Carriers::Carriers(const node::Context& context, transport::StreamTable& table, Delivery& delivery,
                   std::function<void(ByteStreamEvent)> report)
    : kernel_(context.kernel),
      self_(context.key.id()),
      delivery_(delivery),
      report_(std::move(report)),
      streams_(table, *this),
      small_(streams_),
      named_(streams_, context.ledger),
      local_(context.ledger),
      large_(streams_, context.ledger,
             [&delivery](delivery::MessageSequence message) { return delivery.payload(message); }),
      wanted_(context.work, [this](DeliveryEffects& effects) { carry_out(effects); }) {
    delivery.set_carrier(*this);
}

void Carriers::carry(Request request) {
    std::visit(Overloaded{
                   [&](const delivery::WantSession& e) { streams_.connect(e.peer); },
                   [&](const delivery::ReleaseSession& e) { streams_.release(e.peer); },
                   [&](delivery::SendDeliver& e) { small_.send(std::move(e), wanted_); },
                   [&](const delivery::SendOpenStream& e) {
                       small_.on_sent_apart(e.peer, wanted_);
                       named_.open(e.peer, session_to(e.peer), e.frame, wanted_);
                   },
                   [&](delivery::SendLarge& e) {
                       small_.on_sent_apart(e.peer, wanted_);
                       large_.send(e.peer, session_to(e.peer), std::move(e.frame), wanted_);
                   },
                   [&](const delivery::TakePayload& e) { large_.take(e, wanted_); },
                   [&](delivery::SendOutcome& e) { say(e); },
                   [&](const delivery::SendWindow& e) { small_.say(e.peer, e.frame, wanted_); },
               },
               request);
}

// Sends the outcome on the message's own stream, if any. A misbehaving peer may have opened one of each kind.
void Carriers::say(delivery::SendOutcome& outcome) {
    const bool is_for_named = named_.say(outcome.peer, outcome.frame, wanted_);
    const bool is_for_large = large_.say(outcome.peer, outcome.frame, wanted_);
    if (!is_for_named && !is_for_large) small_.say(outcome.peer, std::move(outcome.frame), wanted_);
}

void Carriers::carry_out(DeliveryEffects& effects) {
    for (auto& effect : effects)
        std::visit(Overloaded{
                       [&](DeliveryOpened& e) { delivery_.on_sender_up(e.peer, e.incarnation); },
                       [&](DeliveryEnded& e) { delivery_.on_sender_down(e.peer); },
                       [&](DeliveryCame& e) { on_frame_came(e); },
                       [&](DeliveryViolation& e) { streams_.disconnect(e.connection, e.rule); },
                       [&](PayloadCame& e) { delivery_.on_payload(e.peer, e.message, std::move(e.payload)); },
                       [&](PayloadWritten& e) { large_.on_written(e.connection, wanted_); },
                       [&](ByteStreamEvent& e) { on_stream(e); },
                   },
                   effect);
}

void Carriers::on_frame_came(DeliveryCame& came) {
    const auto* open = std::get_if<wire::OpenStream>(&came.frame);
    if (open != nullptr && handler_ != nullptr && wire::is_reserved_name(open->name))
        return handler_->on_open(came.peer, *open);
    delivery_.on_delivery(came.peer, std::move(came.frame));
}

void Carriers::on_finished(delivery::MessageSequence message, delivery::Ending ending) {
    named_.on_finished(message, ending, wanted_);
    local_.on_finished(message, ending, wanted_);
    large_.on_finished(message, wanted_);
}

void Carriers::on_handle(const delivery::Handle& handle) {
    if (handle.kind != delivery::MessageKind::stream) return;
    handle.from == self_ ? local_.on_handle(handle) : named_.on_handle(handle);
}

void Carriers::on_answered(delivery::HandleId handle, delivery::Disposition verdict) {
    named_.on_answered(handle, verdict, wanted_);
    local_.on_answered(handle, verdict, wanted_);
}

void Carriers::on_late(delivery::HandleId handle) {
    named_.on_late(handle);
    local_.on_late(handle);
}

void Carriers::on_session_up(const transport::SessionUp& session) {
    small_.on_session_up(session.peer, session.connection);
    delivery_.on_session_up(session.peer, delivery::Incarnation{session.incarnation}, kFirstWindow);
}

void Carriers::on_session_down(const transport::SessionDown& session) {
    delivery_.on_session_down(session.peer, end_of(session.end));
}

void Carriers::on_session_ended(quic::ConnectionRef connection) {
    senders_.erase(connection);
    small_.on_session_end(connection, wanted_);
    named_.on_session_end(connection, wanted_);
    large_.on_session_end(connection, wanted_);
}

void Carriers::on_session_parked(quic::ConnectionRef connection) {
    small_.on_session_end(connection, wanted_);
    named_.on_session_parked(connection, wanted_);
    large_.on_session_end(connection, wanted_);
}

bool Carriers::on_incoming(transport::StreamId id, const transport::Sender& from, std::uint8_t tag) {
    senders_.try_emplace(id.connection, from);
    const delivery::Incarnation incarnation{from.incarnation};
    if (!wire::is_open_stream_tag(tag) && !wire::is_large_tag(tag)) {
        small_.adopt(from.peer, incarnation, id.connection, id.stream, wanted_);
        return true;
    }
    small_.note_sender(from.peer, incarnation, id.connection, wanted_);
    if (wire::is_large_tag(tag))
        large_.adopt(from.peer, id.connection, id.stream, kernel_.now());
    else
        named_.adopt(from.peer, id.connection, id.stream, kernel_.now());
    return true;
}

const transport::Sender* Carriers::sender(const base::EndpointId& peer) const {
    const auto connection = small_.session_from(peer);
    const auto found = connection ? senders_.find(*connection) : senders_.end();
    return found == senders_.end() ? nullptr : &found->second;
}

void Carriers::on_data(const quic::StreamData& event) {
    const transport::StreamId id{event.connection, event.stream};
    if (named_.owns(id.connection, id.stream)) return named_.on_stream_data(event, kernel_.now(), wanted_);
    if (large_.owns(id.connection, id.stream)) return large_.on_stream_data(event, kernel_.now(), wanted_);
    if (!small_.owns(id.connection, id.stream)) return streams_.consume(id, event.data.size());
    small_.on_stream_data(event, wanted_);
    if (event.fin) end_small(id);
}

void Carriers::on_writable(transport::StreamId id) {
    if (named_.owns(id.connection, id.stream)) named_.on_writable(id.connection, id.stream, wanted_);
    if (large_.owns(id.connection, id.stream)) large_.on_writable(id.connection, id.stream, wanted_);
    if (small_.owns(id.connection, id.stream)) small_.on_writable(id.connection, id.stream);
}

void Carriers::on_reset(const quic::StreamReset& event) {
    if (named_.owns(event.connection, event.stream)) return named_.on_reset(event, wanted_);
    if (large_.owns(event.connection, event.stream)) return large_.on_reset(event, wanted_);
    end_small({event.connection, event.stream});
}

void Carriers::on_stopped(const quic::StreamStopped& event) {
    if (named_.owns(event.connection, event.stream)) return named_.on_stopped(event, wanted_);
    if (large_.owns(event.connection, event.stream)) return large_.on_stopped(event, wanted_);
    end_small({event.connection, event.stream});
}

void Carriers::on_closed(transport::StreamId id) {
    if (named_.owns(id.connection, id.stream)) return named_.on_closed(id.connection, id.stream, wanted_);
    if (large_.owns(id.connection, id.stream)) return large_.on_closed(id.connection, id.stream, wanted_);
    end_small(id);
}

void Carriers::end_small(transport::StreamId id) {
    if (small_.owns(id.connection, id.stream)) small_.on_stream_ended(id.connection, id.stream, wanted_);
    streams_.let_idle(id);
}

void Carriers::write_more() {
    for (const auto& peer : small_.take_writable())
        delivery_.on_writable(peer);
}

void Carriers::count_held(transport::HeldBytes& out) const {
    small_.count_held(out);
    named_.count_held(out);
    large_.count_held(out);
}

void Carriers::on_deadline(base::Now now, node::Work&) {
    named_.on_deadline(now, wanted_);
    large_.on_deadline(now, wanted_);
}

std::optional<base::TimePoint> Carriers::next_deadline() const {
    return base::earliest(named_.next_deadline(), large_.next_deadline());
}

void Carriers::on_leave() {
    named_.leave(wanted_);
    local_.leave(wanted_);
}

base::Result<std::size_t> Carriers::write(const ByteStreamRef& stream, base::ByteView data, node::Last last,
                                          base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    return local_.owns(stream) ? local_.write(stream, data, last, wanted_) : named_.write(stream, data, last);
}

void Carriers::consume(const ByteStreamRef& stream, std::size_t bytes, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    named_.consume(stream, bytes);
    local_.consume(stream, bytes, wanted_);
}

void Carriers::reset(const ByteStreamRef& stream, std::uint32_t code, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    named_.reset(stream, code, wanted_);
    local_.reset(stream, code, wanted_);
}

void Carriers::add_counters(std::vector<node::NamedCounter>& counters) const {
    append(counters, "delivery.", small_.counters());
    append(counters, "streams.", named_.counters());
    telemetry::append<StreamFaults>(counters, "streams.", named_.counters());
    append(counters, "payloads.", large_.counters());
    telemetry::append<StreamFaults>(counters, "payloads.", large_.counters());
    counters.push_back({"payloads.live", large_.streams()});
    counters.push_back({"streams.live", named_.live() + local_.live()});
}

}  // namespace grapevine::services
