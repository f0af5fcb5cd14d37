// The event handlers of a workload's applications. They also report the events to the judge.

#include <algorithm>

#include "base/overloaded.hpp"
#include "host/stack/services.hpp"
#include "host/stack/stack_view.hpp"
#include "services/common/caller.hpp"
#include "services/delivery/byte_streams.hpp"
#include "tools/sim/workload_impl.hpp"

namespace grapevine::sim {

namespace {

using namespace std::chrono_literals;
using base::Overloaded;
using delivery::Disposition;

constexpr std::size_t kReplyMax = 1000;
constexpr base::Duration kConversationMax = 8s;  // After this, the dialler closes the connection.

std::size_t size_of(std::uint64_t number) {
    const std::uint64_t roll = mix(number, 5);
    return roll % 8 == 0 ? 50'000 + roll % 150'000 : roll % 3000;
}

}  // namespace

void Workload::hear(std::size_t node, const stack::Event& event) {
    if (app(node).programs)
        if (stack::Event copy = event; app(node).programs->on_event(copy)) {
            if (const auto* taken = stack::report_in<delivery::Handle>(event)) {
                ++app(node).handed;
                app(node).forwarded.insert(services::ByteStreams::ref_of(taken->handle));
            }
            if (const auto* opened = stack::report_in<delivery::Finished>(event))
                app(node).forwarded.insert(services::ByteStreams::ref_of(opened->message));
            return;
        }
    const NodeRun self = life(node);
    std::visit(
        Overloaded{
            [&](const stack::Left&) {
                judge_.on_left(self, now());
                check_handed_over(node);
            },
            [&](const node::DirectoryChanged& e) {
                // A leaf knows only the few members that its parent chooses, and attackers may be among them.
                const bool is_unlisted = members_[node].is_leaf && stack(node).has_neighbor();
                const bool is_lost =
                    e.change == node::EntryChange::died || (e.change == node::EntryChange::stale && !is_unlisted);
                if (is_siege_watched_ && is_lost && is_member(node) && !world_.is_hostile(e.id))
                    judge_.find(to_text(self) + " lost " + e.name + ", although it was only under attack");
            },
            [&](const stack::TicketReplaced&) {  // `join` has succeeded, and its token is not kept.
                if (!owner_.saved_ticket(node).empty()) world_.installed(node).application.clear();
            },
            [&](const stack::PingDone& e) { judge_.end(Promise::ping, self, e.request.value, now()); },
            [&](const stack::FabricReport& e) {
                if (const auto* done = std::get_if<fabric::Done>(&e))
                    judge_.end(Promise::query, self, done->query.value, now());
                if (const auto* lied = std::get_if<fabric::Lied>(&e); lied && !world_.is_hostile(lied->gateway))
                    judge_.find("an honest gateway is called a liar: " + std::string(fabric::name(lied->lie)));
            },
            [&](const stack::WatchReport& e) {
                if (const auto* lied = std::get_if<services::WatchLied>(&e); lied && !world_.is_hostile(lied->gateway))
                    judge_.find(to_text(self) + " calls an honest gateway a liar: " + lied->rule);
            },
            [&](const stack::DeliveryReport& e) { hear(node, e); },
            [&](const stack::ByteStreamEvent& e) { hear(node, e); },
            [&](const stack::EventReport& e) { hear(node, e); },
            [&](const node::SwarmReceived& e) { hear(node, e); },
            [&](const stack::AppEvent& e) { hear(node, e); },
            [](const auto&) {},
        },
        event);
}

// --- Messages.

void Workload::hear(std::size_t node, const stack::DeliveryReport& report) {
    if (const auto* handle_ = std::get_if<delivery::Handle>(&report)) handle(node, *handle_);
    const auto* end = std::get_if<delivery::Finished>(&report);
    if (end == nullptr) return;
    judge_.finished(life(node), *end, now());
    const stack::ByteStreamRef stream = services::ByteStreams::ref_of(end->message);
    const auto asked = app(node).streams.find(stream);
    if (asked == app(node).streams.end()) return;
    if (end->ending != delivery::Ending::acknowledged) {
        app(node).streams.erase(asked);
        return;
    }
    judge_.begin(Promise::stream, life(node), end->message.value * 2, base::TimePoint::max(), "opened");
    later({}, node, [this, node, stream] { say(node, stream); });
}

// The node decides from its own view of the caller. The judge checks that against the caller's true identity.
bool Workload::is_allowed(std::size_t node, const delivery::Handle& handle) {
    if (!handle.name.ends_with(kWorkloadService)) return true;
    const auto rule = members_[node].allowed.value_or(std::vector<std::string>());
    const bool is_let_in = stack::caller_of(stack(node), handle.from).is_among(rule);
    const auto caller = world_.find(handle.from);
    if (is_let_in && caller < size() &&
        !services::Caller{handle.from, members_[*caller].mesh, members_[*caller].type}.is_among(rule))
        judge_.find(to_text(life(node)) + " served a caller that no rule allows");
    return is_let_in;
}

// Most handlers are prompt, some are slow, some fail, some refuse and some never answer.
void Workload::handle(std::size_t node, const delivery::Handle& handle) {
    if (!world_.is_hostile(handle.from)) judge_.handled(life(node), handle);
    ++app(node).handed;
    base::Rng rng(mix(word_of(handle.from), mix(handle.message.incarnation.value, handle.message.sequence.value)));
    const std::uint64_t roll = is_calm_ ? 99 : rng.below(100);
    if (roll < 4) return;
    const base::Duration delay = roll < 20 ? rng.between(1ms, 4s) : base::Duration{};
    const bool is_unwanted =
        (handle.kind == delivery::MessageKind::stream && world_.is_hostile(handle.from)) || !is_allowed(node, handle);
    const Disposition verdict = is_unwanted ? Disposition::refused
                                : roll < 25 ? Disposition::failed
                                : roll < 30 ? Disposition::refused
                                            : Disposition::done;
    later(delay, node, [this, node, handle, verdict] { answer(node, handle, verdict); });
}

void Workload::answer(std::size_t node, const delivery::Handle& handle, Disposition verdict) {
    base::Bytes reply(handle.payload.begin(),
                      handle.payload.begin() + static_cast<std::ptrdiff_t>(std::min(handle.payload.size(), kReplyMax)));
    const auto answered =
        stack(node).services()->delivery.answer(handle.handle, {verdict, std::move(reply), {}, {}}, now());
    if (answered == delivery::Answered::late) return;
    judge_.answered(life(node), handle, verdict, now());
    if (handle.kind != delivery::MessageKind::stream || verdict != Disposition::done) return;
    const stack::ByteStreamRef stream = services::ByteStreams::ref_of(handle.handle);
    judge_.begin(Promise::stream, life(node), handle.handle.value * 2 + 1, base::TimePoint::max(), "taken");
    open_pipe(node, stream,
              mix(word_of(handle.from), mix(handle.message.incarnation.value, handle.message.sequence.value)), false);
    say(node, stream);
}

// --- Streams of bytes by name.

void Workload::open_pipe(std::size_t node, const stack::ByteStreamRef& stream, std::uint64_t number, bool ours) {
    Pipe pipe;
    pipe.says = ours ? number : number + 1;
    pipe.hears = ours ? number + 1 : number;
    pipe.say_size = size_of(pipe.says);
    pipe.hear_size = size_of(pipe.hears);
    app(node).streams[stream] = pipe;
}

void Workload::say(std::size_t node, const stack::ByteStreamRef& stream) {
    const auto found = app(node).streams.find(stream);
    if (found == app(node).streams.end() || found->second.finished_saying) return;
    Pipe& pipe = found->second;
    const base::Bytes rest = pattern_bytes(pipe.says, pipe.say_size - pipe.said, pipe.said);
    const auto taken = stack(node).services()->streams.write(stream, rest, node::Last::yes, now());
    if (!taken) return;  // The stream is closed, but that has not been reported yet.
    pipe.said += *taken;
    pipe.finished_saying = pipe.said == pipe.say_size;
}

void Workload::hear(std::size_t node, const stack::ByteStreamEvent& event) {
    std::visit(Overloaded{
                   [&](const stack::StreamBytes& e) {
                       later({}, node, [this, node, stream = e.stream, size = e.data.size()] {
                           stack(node).services()->streams.consume(stream, size, now());
                       });
                       const auto found = app(node).streams.find(e.stream);
                       if (found == app(node).streams.end())
                           return judge_.find(to_text(life(node)) + ": received data on a stream that is not open");
                       Pipe& pipe = found->second;
                       if (!is_pattern(pipe.hears, e.data, pipe.heard) || pipe.heard + e.data.size() > pipe.hear_size)
                           judge_.find(to_text(life(node)) + ": a stream delivered data that was not sent on it");
                       pipe.heard += e.data.size();
                       if (e.fin && pipe.heard != pipe.hear_size)
                           judge_.find(to_text(life(node)) + ": a stream finished before all of it had come");
                       pipe.finished_hearing = pipe.finished_hearing || e.fin;
                   },
                   [&](const stack::StreamRoom& e) {
                       later({}, node, [this, node, stream = e.stream] { say(node, stream); });
                   },
                   [&](const stack::StreamOver& e) {
                       if (app(node).forwarded.erase(e.stream) > 0) return;
                       const bool theirs = e.stream.side == stack::StreamSide::theirs;
                       judge_.end(Promise::stream, life(node), e.stream.value * 2 + (theirs ? 1U : 0U), now());
                       const auto found = app(node).streams.find(e.stream);
                       if (found == app(node).streams.end()) return;
                       if (e.ending == stack::StreamEnding::finished && !found->second.is_whole())
                           judge_.find(to_text(life(node)) + ": a stream finished, and its bytes had not all come");
                       app(node).streams.erase(found);
                   },
               },
               event);
}

// --- Gossip swarms.

void Workload::hear(std::size_t node, const node::SwarmReceived& received) {
    const auto joined = app(node).swarms.find(received.swarm);
    const std::string who = to_text(life(node)) + ": a broadcast";
    if (joined == app(node).swarms.end()) return judge_.find(who + " of a swarm that it is not in");
    std::uint64_t number = 0;
    for (std::size_t i = 0; i < std::min(received.content.size(), sizeof number); ++i)
        number = number << 8U | received.content[i];
    const base::ByteView rest =
        base::ByteView(received.content).subspan(std::min<std::size_t>(received.content.size(), 8));
    if (!is_pattern(number, rest)) judge_.find(who + " arrived with corrupted content");
    if (!joined->second.insert(number).second) judge_.find(who + " was told twice");
}

// --- Application connections: the dialler sends on a stream and gets a reply.

void Workload::greet(std::size_t node, const quic::Connected& connected) {
    const quic::ConnectionRef connection = connected.connection;
    later(kConversationMax, node, [this, node, connection] { stack(node).close(connection, 7, "done", now()); });
    const base::EndpointId self = world_.id(node);
    for (const auto direction : {quic::Direction::bidirectional, quic::Direction::unidirectional}) {
        const auto stream = stack(node).open_stream(connection, direction);
        if (!stream) return;
        Pipe pipe;
        pipe.says = mix(word_of(self), static_cast<std::uint64_t>(stream->value));
        pipe.hears = pipe.says + 1;
        pipe.say_size = size_of(pipe.says);
        pipe.hear_size = direction == quic::Direction::bidirectional ? size_of(pipe.hears) : 0;
        pipe.finished_hearing = direction == quic::Direction::unidirectional;
        app(node).flows[{connection, *stream}] = pipe;
        say(node, connection, *stream);
    }
}

void Workload::say(std::size_t node, quic::ConnectionRef connection, quic::StreamRef stream) {
    const auto found = app(node).flows.find({connection, stream});
    if (found == app(node).flows.end() || found->second.finished_saying || found->second.cut) return;
    Pipe& pipe = found->second;
    const base::Bytes rest = pattern_bytes(pipe.says, pipe.say_size - pipe.said, pipe.said);
    const auto taken = stack(node).write(connection, stream, rest, true);
    if (!taken) return;
    pipe.said += *taken;
    pipe.finished_saying = pipe.said == pipe.say_size;
}

void Workload::on_flow(std::size_t node, const quic::StreamData& data) {
    const auto connection = app(node).connections.find(data.connection);
    if (connection == app(node).connections.end())
        return judge_.find(to_text(life(node)) + ": received data on a connection that was never reported");
    const auto [flow, fresh] = app(node).flows.try_emplace({data.connection, data.stream});
    Pipe& pipe = flow->second;
    if (fresh) {
        pipe.hears = mix(word_of(connection->second), static_cast<std::uint64_t>(data.stream.value));
        pipe.hear_size = size_of(pipe.hears);
        pipe.says = pipe.hears + 1;
        pipe.say_size = size_of(pipe.says);
        pipe.finished_saying = !data.stream.is_bidirectional();
    }
    if (!is_pattern(pipe.hears, data.data, pipe.heard) || pipe.heard + data.data.size() > pipe.hear_size)
        judge_.find(to_text(life(node)) + ": a connection's stream delivered data that was not sent on it");
    pipe.heard += data.data.size();
    if (data.fin && pipe.heard != pipe.hear_size)
        judge_.find(to_text(life(node)) + ": a connection's stream finished before all of it had come");
    pipe.finished_hearing = pipe.finished_hearing || data.fin;
    later({}, node, [this, node, ref = data.connection, stream = data.stream, size = data.data.size()] {
        stack(node).consume(ref, stream, size);
        say(node, ref, stream);
    });
}

void Workload::hear(std::size_t node, const quic::Event& event) {
    const NodeRun self = life(node);
    const auto cut = [&](quic::ConnectionRef connection, quic::StreamRef stream) {
        const auto found = app(node).flows.find({connection, stream});
        if (found != app(node).flows.end()) found->second.cut = true;
    };
    std::visit(Overloaded{
                   [&](const quic::Connected& e) {
                       app(node).connections[e.connection] = e.peer;
                       if (e.origin == quic::Origin::incoming)
                           return judge_.begin(Promise::connection, self, e.connection.value, base::TimePoint::max(),
                                               "accepted");
                       later({}, node, [this, node, e] { greet(node, e); });
                   },
                   [&](const quic::Closed& e) {
                       judge_.end(Promise::connection, self, e.connection.value, now());
                       app(node).connections.erase(e.connection);
                       std::erase_if(app(node).flows,
                                     [&](const auto& item) { return item.first.first == e.connection; });
                   },
                   [&](const quic::StreamData& e) { on_flow(node, e); },
                   [&](const quic::StreamWritable& e) {
                       later({}, node, [this, node, e] { say(node, e.connection, e.stream); });
                   },
                   [&](const quic::StreamReset& e) { cut(e.connection, e.stream); },
                   [&](const quic::StreamStopped& e) {
                       cut(e.connection, e.stream);
                       later({}, node, [this, node, e] { stack(node).reset_stream(e.connection, e.stream, e.code); });
                   },
                   [&](const quic::DatagramReceived& e) {
                       if (!is_pattern(1, e.data)) judge_.find(to_text(self) + ": a datagram that nobody sent");
                   },
                   [](const auto&) {},
               },
               event);
}

}  // namespace grapevine::sim
