// A malicious member that runs the ordinary program as a keeper, but with forged files for other nodes' logs. Whatever
// its ticket grants, readers must get every event that an honest disk holds, and no other.

#include "services/topics/wire/event_files.hpp"
#include "tools/sim/workload_impl.hpp"
#include "tools/sim/workload_operations_impl.hpp"

namespace grapevine::sim {

namespace {

constexpr std::uint64_t kFarEpoch = std::uint64_t{0xf} << 59U;
constexpr int kInventedLogs = 50;

// Writes a segment whose name claims `claimed` events. It has one batch, signed by `key`.
void forge(Disk& disk, const base::SecretKey& key, const wire::LogId& log, wire::Position first,
           std::uint64_t claimed) {
    wire::BatchBuilder builder;
    builder.add("test/any", {}, base::as_bytes("forged"));
    base::Bytes file;
    wire::append_record(file, log, wire::RecordKind::ticket, 0, base::as_bytes("no ticket"));
    wire::append_record(file, log, wire::RecordKind::batch, 0, builder.seal(key, {log, first, 1, 0, kWallClockStart}));
    const wire::SegmentName name{wire::SegmentName::Kind::sealed, 1'000'000, first, first.offset + claimed};
    disk.add_event_file(wire::segment_path(log, name), std::move(file));
}

std::string plant_lie(Workload& w, std::size_t liar, std::size_t victim, base::Rng& rng) {
    Disk& disk = w.owner().disk(liar);
    const base::SecretKey& key = w.world().key(liar);
    const wire::LogId log{w.world().id(victim), "test"};
    const std::set<EventId> events = w.owner().disk(victim).events();
    const auto real = events.lower_bound({log.publisher, {}});
    const std::uint64_t roll = rng.below(4);
    if (roll == 0 && real != events.end() && real->first == log.publisher) {
        forge(disk, key, log, real->second, 1 + rng.below(1000));
        return "other content for the events";
    }
    if (roll <= 1) {
        forge(disk, key, log, {kFarEpoch, rng.below(1000)}, 1 + rng.below(2));
        return "a later epoch";
    }
    if (roll == 2) {
        const wire::SegmentName name{wire::SegmentName::Kind::expired, 0, {kFarEpoch, 1000}, 1000};
        disk.add_event_file(wire::segment_path(log, name), {});
        return "the expiry of all events";
    }
    for (int i = 0; i < kInventedLogs; ++i) {
        base::EndpointId invented;
        rng.fill(invented.bytes);
        forge(disk, key, {invented, "test"}, {1, 0}, 1);
    }
    return "invented logs beside the log";
}

}  // namespace

std::string operation::lie(Workload& w, std::size_t node, base::Rng& rng) {
    const std::size_t victim = rng.index(w.size());
    Member& liar = w.member(node);
    if (liar.is_fixed || liar.is_leaf || victim == node || !w.world().installed(node).application.empty()) return "";
    liar.is_keeper = liar.lies = true;
    std::string what;
    w.restart(node, [&] {
        w.world().installed(node).topics.keep = {"test/**"};
        what = plant_lie(w, node, victim, rng);
    });
    return "as a keeper, with " + what + " of node " + std::to_string(victim);
}

}  // namespace grapevine::sim
