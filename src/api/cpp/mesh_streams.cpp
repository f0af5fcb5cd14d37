// The public API for streams by name: listeners and pausing.

#include <optional>
#include <source_location>
#include <utility>

#include <grapevine/stream.hpp>

#include "api/cpp/convert.hpp"
#include "api/cpp/mesh_part.hpp"
#include "base/encoding.hpp"
#include "base/overloaded.hpp"
#include "host/control/node_views.hpp"
#include "host/stack/services.hpp"
#include "kernel/wire/names.hpp"
#include "services/forward/forwarder.hpp"

namespace grapevine {

namespace {

// Returns the stream's node, or null if it is gone. Also checks the calling thread (loop.hpp).
std::shared_ptr<MeshPart*> node_of(const std::weak_ptr<MeshPart*>& owner,
                                   const std::source_location& where = std::source_location::current()) {
    auto node = owner.lock();
    if (node) (*node)->runtime().check_thread(where);
    return node;
}

Error gone() {
    return {Error::Code::not_found, "stream: its node is gone"};
}

// Echoes its input, reading no faster than it can write.
class EchoListener final : public StreamListener {
public:
    void on_data(ByteStream stream, std::span<const std::uint8_t> data, bool fin) override {
        waiting_.insert(waiting_.end(), data.begin(), data.end());
        finished_ = finished_ || fin;
        push(stream);
    }
    void on_room(ByteStream stream) override { push(stream); }

private:
    void push(ByteStream& stream) {
        const auto taken = stream.write(waiting_);
        if (!taken) return;
        waiting_.erase(waiting_.begin(), waiting_.begin() + static_cast<std::ptrdiff_t>(*taken));
        if (!waiting_.empty()) return stream.pause();
        stream.resume();
        if (finished_) static_cast<void>(stream.finish());
    }

    std::vector<std::uint8_t> waiting_;  // At most one window, because reading pauses while this is not empty.
    bool finished_ = false;
};

}  // namespace

void StreamListener::on_open(ByteStream) {}
void StreamListener::on_data(ByteStream, std::span<const std::uint8_t>, bool) {}
void StreamListener::on_room(ByteStream) {}
void StreamListener::on_end(ByteStream, const StreamEnd&) {}

StreamHandler echo_streams() {
    return [](const IncomingStream&) { return std::make_unique<EchoListener>(); };
}

Result<std::size_t> ByteStream::write(std::span<const std::uint8_t> data) {
    const auto owner = node_of(owner_);
    return owner ? (*owner)->write(*this, data, node::Last::no) : Result<std::size_t>(tl::unexpected(gone()));
}

Status ByteStream::finish() {
    const auto owner = node_of(owner_);
    if (!owner) return tl::unexpected(gone());
    const auto written = (*owner)->write(*this, {}, node::Last::yes);
    return written ? Status{} : Status(tl::unexpected(written.error()));
}

void ByteStream::pause() {
    if (const auto owner = node_of(owner_)) (*owner)->pause(*this);
}
void ByteStream::resume() {
    if (const auto owner = node_of(owner_)) (*owner)->resume(*this);
}
void ByteStream::reset(std::uint32_t code) {
    if (const auto owner = node_of(owner_)) (*owner)->reset(*this, code);
}

stack::ByteStreamRef MeshPart::ref_of(const ByteStream& stream) {
    const bool ours = stream.origin_ == ByteStream::Origin::ours;
    return {ours ? stack::StreamSide::ours : stack::StreamSide::theirs, stream.number_};
}

ByteStream MeshPart::value_of(const stack::ByteStreamRef& ref) const {
    const bool ours = ref.side == stack::StreamSide::ours;
    return {self_, ours ? ByteStream::Origin::ours : ByteStream::Origin::theirs, ref.value};
}

MeshPart::OpenStream* MeshPart::find(const ByteStream& stream) {
    const auto it = streams_.find(ref_of(stream));
    return it == streams_.end() ? nullptr : &it->second;
}

Result<std::size_t> MeshPart::write(const ByteStream& stream, std::span<const std::uint8_t> data, node::Last last) {
    auto taken = host_.stack().services()->streams.write(ref_of(stream), data, last, host_.now());
    host_.touch();
    return taken;
}

void MeshPart::pause(const ByteStream& stream) {
    OpenStream* open = find(stream);
    if (open != nullptr && !open->paused) open->paused = 0;
}

void MeshPart::resume(const ByteStream& stream) {
    OpenStream* open = find(stream);
    if (open == nullptr || !open->paused) return;
    host_.stack().services()->streams.consume(ref_of(stream), *std::exchange(open->paused, std::nullopt), host_.now());
    host_.touch();
}

void MeshPart::reset(const ByteStream& stream, std::uint32_t code) {
    host_.stack().services()->streams.reset(ref_of(stream), code, host_.now());
    host_.touch();
}

void MeshPart::open(const stack::ByteStreamRef& ref, std::unique_ptr<StreamListener> listener) {
    StreamListener& opened = *listener;
    streams_[ref].listener = std::move(listener);
    run_user_code(host_.runtime(), "StreamListener::on_open", [&] { opened.on_open(value_of(ref)); });
}

Status MeshPart::serve_streams(const std::string& name, StreamHandler handler, const std::vector<std::string>& allow) {
    if (!handler) {
        if (stream_handlers_.erase(name) > 0) stop_serving_if_unused(name);
        return {};
    }
    auto allowed = access_rule(name, allow);
    if (!allowed) return tl::unexpected(allowed.error());
    if (!handlers_.contains(name)) {  // Otherwise the message handler's limits apply to the name.
        if (auto status = serve(name, delivery::Service{}); !status) return status;
    }
    stream_handlers_[name] = {std::move(handler), std::move(*allowed)};
    return {};
}

base::Result<services::forward::ForwardRules> MeshPart::set_forwarding(const ForwardingOptions& options) {
    auto rules = services::forward::parse_forward_rules(
        {options.expose, options.allow, options.proxy_protocol, options.forward, options.proxy});
    const base::Status set = rules ? host_.forwarder().configure(*rules) : base::Status();
    return set ? rules : tl::unexpected(set.error());
}

void MeshPart::take_stream(const delivery::Handle& asked) {
    const auto handler = wire::find_handler(stream_handlers_, asked.name);
    const bool is_served = handler != stream_handlers_.end();
    if (auto refusal = is_served ? refusal_for(asked.from, handler->second.allowed) : std::nullopt)
        return void(answer(asked.handle, std::move(*refusal)));
    std::unique_ptr<StreamListener> listener;
    const StreamHandler chosen = is_served ? handler->second.handler : nullptr;
    const auto thrown = run_user_code(host_.runtime(), "a stream handler", [&] {
        listener = chosen ? chosen({asked.from.hex(), asked.name, asked.time_left, caller_of(asked.from)}) : nullptr;
    });
    if (thrown || !listener) {
        answer(asked.handle, thrown ? failure() : Answer{Answer::Disposition::refused});
        return;
    }
    if (answer(asked.handle, {Answer::Disposition::done, {}}) == delivery::Answered::late) return;
    open({stack::StreamSide::theirs, asked.handle.value}, std::move(listener));
}

void MeshPart::on_stream_event(const stack::ByteStreamEvent& event) {
    const stack::ByteStreamRef ref = std::visit([](const auto& e) { return e.stream; }, event);
    const auto it = streams_.find(ref);
    if (it == streams_.end()) return;
    StreamListener& listener = *it->second.listener;
    std::visit(base::Overloaded{
                   [&](const stack::StreamBytes& e) {
                       run_user_code(host_.runtime(), "StreamListener::on_data",
                                     [&] { listener.on_data(value_of(ref), e.data, e.fin); });
                       if (it->second.paused) {
                           *it->second.paused += e.data.size();
                       } else {
                           host_.stack().services()->streams.consume(ref, e.data.size(), host_.now());
                           host_.touch();
                       }
                   },
                   [&](const stack::StreamRoom&) {
                       run_user_code(host_.runtime(), "StreamListener::on_room",
                                     [&] { listener.on_room(value_of(ref)); });
                   },
                   [&](const stack::StreamOver& e) {
                       const auto cause = static_cast<StreamEnd::Cause>(e.ending);
                       const auto owned = std::move(streams_.extract(it).mapped());
                       run_user_code(host_.runtime(), "StreamListener::on_end",
                                     [&] { owned.listener->on_end(value_of(ref), {cause, e.code}); });
                   },
               },
               event);
}

}  // namespace grapevine
