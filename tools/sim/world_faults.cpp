#include "tools/sim/world_faults.hpp"

#include <algorithm>

namespace grapevine::sim {

using chaos::Parameter;
using chaos::Primitive;

WorldFaults::Number WorldFaults::apply(const chaos::Fault& fault, std::vector<std::size_t> targets) {
    GRAPEVINE_ASSERT(!targets.empty(), "a fault needs at least one target");
    world_.note(to_text(fault));
    const Number number = next_++;
    begin(applied_.emplace(number, Applied{fault, std::move(targets)}).first->second);
    return number;
}

void WorldFaults::begin(Applied& applied) {
    const std::size_t first = applied.targets.front();
    switch (applied.fault.primitive) {
        case Primitive::kill_node:
        case Primitive::burst_kill:

            for (const std::size_t node : applied.targets)
                processes_.crash(node);
            return;
        case Primitive::restart_node: processes_.crash(first); return processes_.start(first);
        case Primitive::wedge_node: return processes_.pause(first);
        case Primitive::partition_subset: return world_.network().partition({applied.targets});
        case Primitive::firewall_inbound:
            for (std::size_t node = 0; node < world_.size(); ++node)
                if (node != first) world_.network().block(node, first);
            return;
        case Primitive::clock_skew: return world_.set_clock(first, applied.fault.time(Parameter::offset));
        case Primitive::nat_shift:
            if (const auto nat = world_.middleboxes().nat_of(first))
                return world_.middleboxes().restart_router(*nat, RouterAddress::other);
            return world_.change_address(first, World::Notice::yes);  // The machine notices the change.
        case Primitive::relay_killed: return world_.set_relay(first, RelayState::closed);
        case Primitive::relay_drops: return world_.set_relay(first, RelayState::silent);
        case Primitive::partition_pair:
        case Primitive::flap_link:
        case Primitive::slow_link:
        case Primitive::lossy_link: return hurt_link(applied);
        case Primitive::disk_full:
        case Primitive::count_: break;
    }
    GRAPEVINE_ASSERT(false, "a fault that simulated machines cannot have");
}

void WorldFaults::hurt_link(Applied& applied) {
    const chaos::Fault& fault = applied.fault;
    LinkFault link;
    if (fault.primitive == Primitive::slow_link) link.delay = fault.time(Parameter::delay);
    if (fault.primitive == Primitive::lossy_link) link.loss = static_cast<double>(fault.value(Parameter::loss)) / 100;
    if (fault.primitive == Primitive::partition_pair) link.loss = 1.0;
    if (fault.primitive == Primitive::flap_link)
        applied.turns_at = world_.now();
    else
        world_.network().hurt_link(applied.targets.front(), applied.targets.back(), link);
}

std::optional<base::TimePoint> WorldFaults::next_deadline() const {
    base::TimePoint next = base::TimePoint::max();
    for (const auto& [number, applied] : applied_)
        next = std::min(next, applied.turns_at);
    return next == base::TimePoint::max() ? std::nullopt : std::optional(next);
}

void WorldFaults::on_deadline() {
    for (auto& [number, applied] : applied_) {
        if (applied.turns_at > world_.now()) continue;
        applied.is_up = !applied.is_up;
        applied.turns_at = world_.now() + applied.fault.time(applied.is_up ? Parameter::up : Parameter::down);
        if (applied.is_up)
            world_.network().heal_link(applied.targets.front(), applied.targets.back());
        else
            world_.network().hurt_link(applied.targets.front(), applied.targets.back(), {{}, 1.0});
    }
}

void WorldFaults::revert(Number number) {
    const auto found = applied_.find(number);
    if (found == applied_.end()) return;
    const Applied applied = std::move(found->second);
    applied_.erase(found);
    end(applied);
}

void WorldFaults::end(const Applied& applied) {
    const std::size_t first = applied.targets.front();
    switch (applied.fault.primitive) {
        case Primitive::kill_node:
        case Primitive::burst_kill:

            for (const std::size_t node : applied.targets)
                processes_.start(node);
            return;
        case Primitive::wedge_node: return processes_.resume(first);
        case Primitive::partition_subset: return world_.network().unite();
        case Primitive::firewall_inbound:
            for (std::size_t node = 0; node < world_.size(); ++node)
                world_.network().unblock(node, first);
            return;
        case Primitive::clock_skew: return world_.set_clock(first, {});
        case Primitive::relay_killed:
        case Primitive::relay_drops:
            if (!world_.middleboxes().relay_works(first)) world_.set_relay(first, RelayState::working);
            return;
        case Primitive::partition_pair:
        case Primitive::flap_link:
        case Primitive::slow_link:
        case Primitive::lossy_link: return world_.network().heal_link(applied.targets.front(), applied.targets.back());
        default: return;  // Restarts and moves are not reverted.
    }
}

// Reverts network faults first, then process faults, as an operator would.
void WorldFaults::revert_all() {
    std::vector<Applied> all;
    for (auto& [number, applied] : std::exchange(applied_, {}))
        all.push_back(std::move(applied));
    std::stable_partition(all.begin(), all.end(), [](const Applied& applied) {
        const Primitive what = applied.fault.primitive;
        return what != Primitive::kill_node && what != Primitive::burst_kill && what != Primitive::wedge_node;
    });
    for (const Applied& applied : all)
        end(applied);
}

}  // namespace grapevine::sim
