#include "services/management/control_tunnels.hpp"

#include "base/encoding.hpp"
#include "services/delivery/operations.hpp"

namespace grapevine::services::management {

namespace {

constexpr delivery::Service kControlQueue{.concurrency = 16, .queue_max = 256, .payload_max = 0, .reply_max = 0};

// A client of the control socket never half-closes, so its end of file means that it is gone.
class ClientStream final : public forward::NamedStream {
public:
    using NamedStream::NamedStream;
    std::size_t write(base::ByteView data, node::Last last) override {
        if (last == node::Last::no) return NamedStream::write(data, last);
        close(forward::TunnelReset::by_program);
        return 0;
    }
};

}  // namespace

void ControlTunnels::serve(Accept accept) {
    accept_ = std::move(accept);
    parts_.delivery.serve_control(kControlQueue, parts_.view.now());
}

void ControlTunnels::open(const std::string& node, base::Duration patience, forward::SocketPtr client,
                          base::Bytes unsent) {
    Opening opening{node, parts_.view.now() + patience, std::move(client), std::move(unsent)};
    if (openings_.size() + open_.size() >= kOpenedMax)
        return fail(opening, {base::ErrorCode::exhausted, "this node has too many connections to other nodes"});
    submit(std::move(opening));
}

void ControlTunnels::submit(Opening opening) {
    const base::TimePoint now = parts_.view.now();
    const auto message = parts_.delivery.submit(
        {{opening.node + std::string(kControlService)}, delivery::MessageKind::stream, {}, {opening.deadline - now}},
        now);
    parts_.port.touch();
    if (!message) return fail(opening, delivery_error(message.error(), opening.node));
    openings_.emplace(ByteStreams::ref_of(message->sequence), std::move(opening));
}

// The client's send buffer is still empty, so one line always fits.
void ControlTunnels::fail(const Opening& opening, const base::Error& error) {
    ++counters_.failed;
    (void)opening.client->write(base::as_bytes(encode_control_error(error) + '\n'));
}

base::Error ControlTunnels::why_not_opened(const delivery::Finished& finished) const {
    using enum delivery::Ending;
    const std::string said = base::printable(base::as_text(finished.payload), wire::kOutcomeTextMax);
    if (said == delivery::kNoHandler) return {base::ErrorCode::failed, "it takes no operations from other nodes"};
    if (!said.empty())
        return {said.starts_with("not allowed") ? base::ErrorCode::denied : base::ErrorCode::failed, said};
    if (const std::string own = parts_.view.why_shut_out(); !own.empty())
        return {base::ErrorCode::denied, "not allowed: " + own};
    if (finished.ending == refused)
        return {base::ErrorCode::denied, "not allowed: its mesh refuses this node; see grapevine peer --observe"};
    std::string why = parts_.view.why_isolated();
    if (why.empty()) why = parts_.view.why_not_delivered(finished);
    const bool is_unknown = finished.ending == no_such_node || finished.ending == unknown_mesh;
    return {is_unknown ? base::ErrorCode::not_found : base::ErrorCode::busy,
            (is_unknown ? "it is not there" : "it does not answer") + (why.empty() ? why : ": " + why)};
}

void ControlTunnels::on_opened(Opening opening, const delivery::Finished& finished) {
    // No request has been sent yet, so another attempt is safe.
    if (finished.ending == delivery::Ending::in_doubt && parts_.view.now() < opening.deadline)
        return submit(std::move(opening));
    if (finished.ending != delivery::Ending::acknowledged) return fail(opening, why_not_opened(finished));
    ++counters_.opened;
    const base::EndpointId peer = finished.peer.value_or(parts_.self);
    const std::string first = encode_control_answer(boost::json::object{
        {"name", parts_.view.name_of(peer)}, {"id", peer.hex()}, {"host", parts_.credentials.host_of(peer)}});
    const ByteStreamRef ref = ByteStreams::ref_of(finished.message);
    join(ref, {peer, std::make_unique<ClientStream>(parts_, ref)}, std::move(opening.client),
         base::to_bytes(first + '\n'), opening.unsent);
}

base::Result<forward::SocketPtr> ControlTunnels::admit(const delivery::Handle& call) {
    if (call.kind != delivery::MessageKind::stream) return base::invalid("it takes streams only");
    if (const auto allowed = permissions_.check(call.from, wire::Control::observe); !allowed) {
        ++counters_.denied;
        return tl::unexpected(allowed.error());
    }
    if (!accept_) return base::fail("it is stopping");
    std::size_t served = 0, of_peer = 0;
    for (const auto& [ref, open] : open_) {
        served += ref.side == StreamSide::theirs ? 1U : 0U;
        of_peer += ref.side == StreamSide::theirs && open.peer == call.from ? 1U : 0U;
    }
    if (served < kServedMax && of_peer < kServedPerPeerMax) return accept_(call.from);
    ++counters_.refused_full;
    return base::fail("it is answering too many other requests; try again");
}

void ControlTunnels::on_call(const delivery::Handle& call) {
    const ByteStreamRef ref = ByteStreams::ref_of(call.handle);
    auto stream = std::make_unique<forward::NamedStream>(parts_, ref);
    auto socket = admit(call);
    if (!socket) {
        parts_.port.log(telemetry::Level::debug, "control.remote",
                        parts_.view.caller_of(call.from).name() + ": " + socket.error().message);
        return stream->refuse(socket.error().message);
    }
    if (!stream->accept()) return;
    ++counters_.served;
    join(ref, {call.from, std::move(stream)}, std::move(*socket), {}, {});
}

void ControlTunnels::join(const ByteStreamRef& ref, Open open, forward::SocketPtr socket, base::Bytes first,
                          const base::Bytes& unsent) {
    Open& kept = open_.emplace(ref, std::move(open)).first->second;
    kept.tunnel = std::make_unique<forward::Tunnel>(parts_, *kept.stream, std::move(socket), std::move(first), unsent,
                                                    [this, ref](const std::string&) { open_.erase(ref); });
}

void ControlTunnels::close() {
    accept_ = nullptr;
    for (const auto& [ref, open] : std::exchange(open_, {}))
        open.stream->close(forward::TunnelReset::by_program);
}

bool ControlTunnels::on_stream_event(ByteStreamEvent& event) {
    const auto found = open_.find(std::visit([](const auto& e) { return e.stream; }, event));
    if (found == open_.end()) return false;
    found->second.tunnel->on_event(event);
    return true;
}

bool ControlTunnels::on_report(const DeliveryReport& report) {
    if (const auto* finished = std::get_if<delivery::Finished>(&report)) {
        auto opening = openings_.extract(ByteStreams::ref_of(finished->message));
        if (opening) on_opened(std::move(opening.mapped()), *finished);
        return !opening.empty();
    }
    const auto* call = std::get_if<delivery::Handle>(&report);
    if (call == nullptr || !call->name.ends_with(kControlService)) return false;
    on_call(*call);
    return true;
}

void ControlTunnels::add_counters(std::vector<node::NamedCounter>& counters) const {
    counters.push_back({"management.live", open_.size()});
    append(counters, "management.streams.", counters_);
}

}  // namespace grapevine::services::management
