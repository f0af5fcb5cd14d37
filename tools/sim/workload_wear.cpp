// The faults of long-term operation: hosts that are offline for weeks, wrong clocks, and disk failures.

#include <algorithm>
#include <array>
#include <iterator>

#include "host/stack/state/copied_files.hpp"
#include "host/stack/state/saved_admission.hpp"
#include "tools/sim/sites.hpp"
#include "tools/sim/workload_impl.hpp"
#include "tools/sim/workload_operations_impl.hpp"

namespace grapevine::sim {

using namespace std::chrono_literals;

void Workload::restart(std::size_t node, const std::function<void()>& while_off) {
    crash(node, Host::answers);
    while_off();
    start(node);
}

void Workload::pass_days(std::chrono::days days) {
    if (days_passed_ + days > kWorkloadDaysMax) return;
    days_passed_ += days;
    world_.skip(days);
}

void Workload::finish_restore(std::size_t node) {
    if (is_running(node))
        owner_.services(node).records.finish_restore(world_.now());
    else
        (void)stack::write_stored(owner_.disk(node), services::kRestoredStore, base::as_bytes(services::kCaughtUpMark));
}

void Workload::end_wear() {
    for (std::size_t node = 0; node < size(); ++node) {
        world_.set_clock(node, {});
        owner_.disk(node).is_full = false;
        finish_restore(node);
    }
}

namespace operation {

namespace {

std::string for_so_long(base::Duration length) {
    return " for " + std::to_string(length / 1ms) + " ms";
}

}  // namespace

// Switches a node off or unplugs it for weeks. Time advances a week per step, so the others can renew their tickets.
std::string away(Workload& w, std::size_t node, base::Rng& rng) {
    const int weeks = 1 + static_cast<int>(rng.below(8));
    const base::Duration step = rng.between(1s, 6s);
    const bool is_off = rng.chance(0.5);
    is_off ? w.crash(node, Host::silent) : w.world().network().unplug(node);
    for (int week = 0; week < weeks; ++week)
        w.later(step * week, [&w] { w.pass_days(std::chrono::weeks(1)); });
    w.hold_faults(step * weeks);
    w.later(step * weeks, [&w, node, is_off] { is_off ? w.start(node) : w.world().network().plug_in(node); });
    return (is_off ? "switched off, " : "without network, ") + std::to_string(weeks) + " weeks" +
           for_so_long(step * weeks);
}

// Sets a wrong clock for a while. The host may also be offline, as when it cannot reach a time server.
std::string wrong_clock(Workload& w, std::size_t node, base::Rng& rng) {
    constexpr std::array<std::chrono::hours, 4> kErrors{1h, std::chrono::weeks(1), std::chrono::days(400),
                                                        std::chrono::days(20 * 365)};
    const std::chrono::hours error = kErrors[rng.index(kErrors.size())] * (rng.chance(0.5) ? 1 : -1);
    const bool boots = rng.chance(0.6), is_offline = rng.chance(0.4), reboots = rng.chance(0.5);
    const base::Duration length = rng.between(1s, 15s);
    if (is_offline) w.world().network().unplug(node);
    w.world().set_clock(node, error);
    if (boots) w.restart(node, [] {});
    w.hold_faults(length);
    w.later(length, [&w, node, is_offline, reboots] {
        w.world().set_clock(node, {});
        if (is_offline) w.world().network().plug_in(node);
        if (reboots) w.restart(node, [] {});
    });
    return (error > 0h ? "ahead by " : "behind by ") + std::to_string(std::abs(error.count())) + " h" +
           (boots ? " at boot" : "") + (is_offline ? " without network" : "") + for_so_long(length) +
           (reboots ? ", then a reboot" : "");
}

std::string restore(Workload& w, std::size_t node, base::Rng& rng) {
    if (!w.world().installed(node).application.empty()) return "";
    const base::Duration age = rng.between(500ms, 15s), patience = rng.between(0s, 10s);
    const bool by_command = rng.chance(0.5);  // `grapevine restore`, and not a snapshot of the disk.
    w.hold_faults(age + patience);
    w.later(age, [&w, node, by_command, backup = w.owner().disk(node)]() mutable {
        w.member(node).has_lost_data = true;
        if (by_command)
            (void)stack::write_stored(backup, services::kRestoredStore, base::as_bytes(services::kCatchingUpMark));
        w.restart(node, [&] { w.owner().disk(node) = backup; });
    });
    w.later(age + patience + 1ms, [&w, node] { w.finish_restore(node); });
    return "takes a backup, and restores it in " + std::to_string(age / 1ms) + " ms";
}

// Starts a second machine with the node's key. The clone has no application, and that of a leaf is a full member.
std::string clone(Workload& w, std::size_t node, base::Rng& rng) {
    StackWorld& world = w.world();
    NodeSpec spec = world.spec(node);
    spec.key = world.key(node);
    spec.address = public_addr(world.size());
    const std::size_t copy = world.add(std::move(spec));
    world.installed(copy) = world.installed(node);
    w.member(node).was_cloned = true;
    world.start(copy);
    const base::Duration length = rng.between(1s, 20s);
    w.later(length, [&world, copy] { world.crash(copy, Host::silent); });
    return "as machine " + std::to_string(copy) + for_so_long(length);
}

// The file's copy is lost too, unless the node would then wait for its operator.
std::string damage_state(Workload& w, std::size_t node, base::Rng& rng) {
    std::string what;
    w.restart(node, [&] {
        Disk& disk = w.owner().disk(node);
        const auto is_copy = [](const auto& file) { return stack::original_of(file.first) != file.first; };
        auto before = disk.contents;
        std::erase_if(disk.contents, is_copy);
        what = disk.damage_small_file(rng);
        const std::string name = what.substr(0, what.find(' '));
        if (name != services::kRecordsStore && name != services::kRestoredStore && name != stack::kTrustFile.name)
            before.erase(stack::copy_of(name));
        std::ranges::copy_if(before, std::inserter(disk.contents, disk.contents.end()), is_copy);
    });
    return what + " at a restart";
}

std::string damage_events(Workload& w, std::size_t node, base::Rng& rng) {
    const std::string what = w.owner().disk(node).damage_event_file(rng);
    if (what.empty()) return "";
    w.member(node).has_lost_data = true;
    const bool restarts = rng.chance(0.5);
    if (restarts) w.restart(node, [] {});
    return "an event file" + what.substr(what.find(' ')) + (restarts ? ", and it restarts" : "");
}

std::string wipe_events(Workload& w, std::size_t node, base::Rng& rng) {
    w.member(node).has_lost_data = true;
    w.owner().disk(node).wipe_events();
    if (rng.chance(0.5)) return "while it runs";
    w.restart(node, [] {});
    return "at a restart";
}

// Makes a node a keeper temporarily. Its copies must stay readable afterwards.
std::string keep_for_a_while(Workload& w, std::size_t node, base::Rng& rng) {
    const Member& own = w.member(node);
    if (own.is_fixed || own.is_keeper || own.is_leaf || !w.world().installed(node).application.empty()) return "";
    const auto keep = [&w, node](const wire::Patterns& patterns) {
        if (w.member(node).lies) return;
        w.member(node).is_keeper = !patterns.empty();
        w.restart(node, [&] { w.world().installed(node).topics.keep = patterns; });
    };
    const base::Duration length = rng.between(1s, 20s);
    keep({"test/**"});
    w.hold_faults(length);
    w.later(length, [keep] { keep({}); });
    return "all topics" + for_so_long(length);
}

std::string fill_disk(Workload& w, std::size_t node, base::Rng& rng) {
    const base::Duration length = rng.between(1s, 45s);
    w.owner().disk(node).is_full = true;
    w.hold_faults(length);
    w.later(length, [&w, node] { w.owner().disk(node).is_full = false; });
    return "to the last byte" + for_so_long(length);
}

}  // namespace operation

}  // namespace grapevine::sim
