#include "services/echo/echo.hpp"

#include <algorithm>

namespace grapevine::services {

Echo::Echo(const node::Context& context, transport::StreamTable& table, base::Duration timeout)
    : kernel_(context.kernel),
      self_(context.key.id()),
      timeout_(timeout),
      streams_(table, *this),
      results_(context.work, [](auto& results) {
          for (auto& [done, result] : results)
              done(std::move(result));
      }) {}

void Echo::send(const base::EndpointId& peer, base::Bytes bytes, Done done, base::TimePoint now) {
    const node::Kernel::Input input(kernel_, now);
    if (is_leaving_) return report(std::move(done), base::fail("this node leaves"));
    if (bytes.size() > kBytesMax) return report(std::move(done), base::invalid("more than 64 KiB"));
    if (peer == self_) return report(std::move(done), std::move(bytes));
    bytes.insert(bytes.begin(), kTag);
    requests_.push_back({peer, std::move(bytes), std::move(done), {now, timeout_}});
    streams_.connect(peer);
    open_streams();
}

void Echo::open_streams() {
    for (auto next = requests_.begin(); next != requests_.end();) {
        Request& request = *next++;  // abort() removes it.
        const auto session = streams_.session_to(request.peer);
        if (request.stream || !session) continue;
        if (const auto id = streams_.open(*session)) {
            request.stream = *id;
            write(*id, request.sent, node::Last::yes);
        }
    }
}

void Echo::on_session_down(const transport::SessionDown& session) {
    fail_if([&](const Request& one) { return one.peer == session.peer; }, "peer unreachable: " + session.error);
}

bool Echo::on_incoming(StreamId id, const transport::Sender& /*from*/, std::uint8_t /*tag*/) {
    if (is_leaving_ || served_.size() >= kServedMax) {
        ++counters_.refused;
        return false;
    }
    ++counters_.served;
    served_[id] = {base::Timeout(kernel_.now(), timeout_)};
    return true;
}

void Echo::on_data(const quic::StreamData& event) {
    const StreamId id{event.connection, event.stream};
    streams_.consume(id, event.data.size());
    if (const auto served = served_.find(id); served != served_.end()) {
        if (event.data.size() > served->second.bytes_left) return abort(id, "too many bytes");
        served->second.bytes_left -= event.data.size();
        write(id, event.data, event.fin ? node::Last::yes : node::Last::no);
    } else if (const auto request = std::ranges::find(requests_, id, &Request::stream); request != requests_.end()) {
        base::Bytes& reply = request->reply;
        reply.insert(reply.end(), event.data.begin(), event.data.end());
        if (!event.fin && reply.size() <= request->sent.size()) return;
        if (reply != request->sent) return abort(id, "the peer's echo differs from what was sent");
        finish(request, base::Bytes(reply.begin() + 1, reply.end()));
    }
}

void Echo::on_deadline(base::Now now, node::Work& /*work*/) {
    fail_if([&](Request& one) { return one.timeout.expires(now); }, "timeout");
    for (auto next = served_.begin(); next != served_.end();)
        if (auto& [id, served] = *next++; served.timeout.expires(now)) abort(id, "timeout");
}

std::optional<base::TimePoint> Echo::next_deadline() const {
    std::optional<base::TimePoint> next;
    for (const Request& request : requests_)
        next = base::earliest(next, request.timeout.due());
    for (const auto& [id, served] : served_)
        next = base::earliest(next, served.timeout.due());
    return next;
}

// A stream buffers far more than kBytesMax (quic::Limits::send_buffer_bytes), so on_writable() is not needed.
void Echo::write(StreamId id, base::ByteView data, node::Last last) {
    if (streams_.write(id, data, last) != data.size()) abort(id, "reset");
}

void Echo::abort(StreamId id, const std::string& why) {
    if (served_.erase(id) != 0) reset(id);
    fail_if([&](const Request& one) { return one.stream == id; }, why);
}

void Echo::reset(StreamId id) {
    streams_.reset(id, 0);
    streams_.stop(id, 0);
    streams_.let_idle(id);  // A peer must not keep its session open by never confirming the reset.
}

void Echo::fail_if(const std::function<bool(Request&)>& matches, const std::string& why) {
    for (auto next = requests_.begin(); next != requests_.end();)
        if (const auto request = next++; matches(*request)) finish(request, base::fail(why));
}

void Echo::finish(Requests::iterator request, base::Result<base::Bytes> result) {
    if (!result && request->stream) reset(*request->stream);
    if (std::ranges::count(requests_, request->peer, &Request::peer) == 1) streams_.release(request->peer);
    report(std::move(request->done), std::move(result));
    requests_.erase(request);
}

}  // namespace grapevine::services
