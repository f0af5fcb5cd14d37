// Operations of a workload: messages and streams by name, handlers, services.

#include "host/stack/services.hpp"
#include "services/delivery/byte_streams.hpp"
#include "tools/sim/workload_operations_impl.hpp"

namespace grapevine::sim::operation {

namespace {

using namespace std::chrono_literals;
using delivery::MessageKind;

// Returns a size that is usually small, but sometimes too large for one frame.
std::size_t random_size(base::Rng& rng) {
    const std::uint64_t roll = rng.below(100);
    if (roll < 2) return 200'000 + rng.index(200'000);
    if (roll < 6) return 60'000 + rng.index(10'000);
    return rng.index(roll < 30 ? 5000 : 200);
}

}  // namespace

namespace {

std::string submit_to(const std::string& name, Workload& w, std::size_t node, base::Rng& rng) {
    Letter letter;
    letter.name = name;
    letter.kind = rng.chance(0.5) ? MessageKind::request : MessageKind::send;
    letter.size = random_size(rng);
    letter.pattern = w.new_content();
    letter.options.deadline = rng.chance(0.1)   ? rng.between(1ms, 100ms)
                              : rng.chance(0.2) ? rng.between(10s, 50s)  // Long enough to outlive most faults.
                                                : rng.between(300ms, 10s);
    if (rng.chance(0.3)) letter.options.repetition = delivery::Repetition::idempotent;
    if (rng.chance(0.3)) letter.options.ordering = delivery::Ordering::lane;
    const std::size_t count = rng.chance(0.2) ? 2 + rng.index(12) : 1;
    for (std::size_t i = 0; i < count; ++i) {
        const auto id = w.stack(node).services()->delivery.submit(
            {{letter.name}, letter.kind, pattern_bytes(letter.pattern, letter.size), letter.options, {}}, w.now());
        if (!id) return "is refused: " + std::string(delivery::name(id.error()));
        w.judge().submitted(w.life(node), w.world().id(node), *id, letter, w.now());
        w.app(node).messages.push_back(id->sequence);
        letter.pattern = w.new_content();
    }
    std::string text = std::to_string(count) + " to " + letter.name + ", " + std::to_string(letter.size) + " bytes";
    if (letter.options.ordering == delivery::Ordering::lane) text += ", ordered";
    return text + (letter.options.repetition == delivery::Repetition::idempotent ? ", idempotent" : "");
}

}  // namespace

std::string submit(Workload& w, std::size_t node, base::Rng& rng) {
    return submit_to(w.random_name(node, rng), w, node, rng);
}

std::string open_stream(Workload& w, std::size_t node, base::Rng& rng) {
    Letter letter;
    letter.name = w.random_name(node, rng);
    letter.kind = MessageKind::stream;
    letter.options.deadline = rng.between(300ms, 8s);
    const auto id =
        w.stack(node).services()->delivery.submit({{letter.name}, letter.kind, {}, letter.options, {}}, w.now());
    if (!id) return "is refused: " + std::string(delivery::name(id.error()));
    w.judge().submitted(w.life(node), w.world().id(node), *id, letter, w.now());
    const std::uint64_t number = mix(word_of(w.world().id(node)), mix(id->incarnation.value, id->sequence.value));
    w.open_pipe(node, services::ByteStreams::ref_of(id->sequence), number, true);
    return "to " + letter.name;
}

std::string reset_stream(Workload& w, std::size_t node, base::Rng& rng) {
    auto& streams = w.app(node).streams;
    if (streams.empty()) return "";
    const auto chosen = std::next(streams.begin(), static_cast<std::ptrdiff_t>(rng.index(streams.size())));
    chosen->second.cut = true;
    w.stack(node).services()->streams.reset(chosen->first, 9, w.now());
    return std::to_string(chosen->first.value);
}

std::string cancel(Workload& w, std::size_t node, base::Rng& rng) {
    const auto& messages = w.app(node).messages;
    if (messages.empty()) return "";
    const std::size_t recent = std::min<std::size_t>(messages.size(), 5);
    const auto message = messages[messages.size() - 1 - rng.index(recent)];
    w.stack(node).services()->delivery.cancel(message, w.now());
    return "message " + std::to_string(message.value);
}

std::string serve(Workload& w, std::size_t node, base::Rng& rng) {
    const std::string name = rng.chance(0.5) ? "" : w.member(node).mesh + "." + w.member(node).type;
    delivery::Service service;
    service.concurrency = 1 + rng.index(4);
    service.queue_max = rng.index(8);
    if (rng.chance(0.2)) service.payload_max = rng.index(2000);
    if (rng.chance(0.2)) service.reply_max = 1000;
    if (w.stack(node).services()->delivery.serve(name, service, w.now()) != base::Admitted::yes) return "is refused";
    w.app(node).services.insert(name);
    return "'" + name + "', " + std::to_string(service.concurrency) + " at once";
}

std::string stop_serving(Workload& w, std::size_t node, base::Rng& rng) {
    auto& services = w.app(node).services;
    if (services.empty()) return "";
    const auto chosen = std::next(services.begin(), static_cast<std::ptrdiff_t>(rng.index(services.size())));
    const std::string name = services.extract(chosen).value();
    w.stack(node).services()->delivery.stop_serving(name, w.now());
    return "'" + name + "'";
}

std::string expose(Workload& w, std::size_t node, base::Rng& rng) {
    auto& allowed = w.member(node).allowed;
    if (allowed && rng.chance(0.3)) {
        allowed.reset();
        w.programs(node).expose({});
        w.stack(node).services()->delivery.stop_serving(kWorkloadService, w.now());
        return "nothing any more";
    }
    const std::size_t other = rng.index(w.size());
    const Member& caller = w.member(other);
    if (!allowed) allowed.emplace();
    allowed->push_back(
        std::array{caller.mesh, caller.mesh + '.' + caller.type, w.world().id(other).hex()}[rng.index(3)]);
    (void)w.stack(node).services()->delivery.serve(kWorkloadService, {}, w.now());
    w.programs(node).expose(*allowed);
    return "a service to " + allowed->back();
}

std::string call(Workload& w, std::size_t node, base::Rng& rng) {
    std::size_t other = rng.index(w.size());
    for (std::size_t tried = 0; tried < w.size() && !w.member(other).allowed; ++tried)
        other = (other + 1) % w.size();
    const std::string name = w.member(other).mesh + '.' + w.member(other).type;
    if (rng.chance(0.5)) return submit_to(name + kWorkloadService, w, node, rng);
    w.programs(node).connect_client(name, rng.index(rng.chance(0.2) ? 300'000 : 3000));
    if (other != node) w.programs(node).observe(other);
    return name + " by a forwarded connection";
}

}  // namespace grapevine::sim::operation
