// Operations of a workload: crashes, restarts, address changes and link failures.

#include <algorithm>
#include <cmath>

#include "host/stack/services.hpp"
#include "tools/sim/workload_operations_impl.hpp"

namespace grapevine::sim {

using namespace std::chrono_literals;

void Workload::start(std::size_t node) {
    Member& own = members_[node];
    const auto& absent = options_.absent;
    const bool is_absent = std::find(absent.begin(), absent.end(), node) != absent.end();
    if (world_.power(node) != Power::off || is_absent || own.standing == Standing::uninvited ||
        own.standing == Standing::retired)
        return;
    ++own.lives;
    own.app = {};
    own.paused = false;
    owner_.disk(node).writes_refused = 0;
    world_.start(node);
    if (!is_running(node)) return;
    if (stack(node).services()->delivery.serve("", delivery::Service{}, now()) != base::Admitted::yes)
        judge_.find(to_text(life(node)) + " may not serve");
    own.app.services.insert("");
    if (own.allowed) (void)stack(node).services()->delivery.serve(kWorkloadService, {}, now());
    if (own.allowed) programs(node).expose(*own.allowed);
    resume_reading(node);
    world_.turn(node);
}

void Workload::crash(std::size_t node, Host host) {
    judge_.on_crashed(life(node));
    members_[node].paused = false;
    world_.crash(node, host);
    if (host == Host::silent) owner_.disk(node).lose_power(rng_);
}

void Workload::pause(std::size_t node) {
    members_[node].paused = true;
    world_.pause(node);
}

void Workload::resume(std::size_t node) {
    members_[node].paused = false;
    world_.resume(node);
}

// The judge holds the node to the deadline that stack.hpp documents.
void Workload::leave(std::size_t node) {
    judge_.begin(Promise::goodbye, life(node), 0, now() + services::topics::kHandOverMax + 1500ms, "leaves");
    world_.leave(node);
}

void Workload::hurt(const chaos::Fault& fault, std::vector<std::size_t> targets, base::Duration length) {
    const std::size_t first = targets.front();
    if (fault.primitive == chaos::Primitive::disk_full) {
        owner_.disk(first).is_full = true;
        return later(length, [this, first] { owner_.disk(first).is_full = false; });
    }
    if (fault.primitive == chaos::Primitive::wedge_node) judge_.on_paused(life(first), now() + length);
    const WorldFaults::Number number = faults_.apply(fault, std::move(targets));
    later(length, [this, number] { faults_.revert(number); });
    if (fault.primitive == chaos::Primitive::flap_link) turn_links();
}

void Workload::turn_links() {
    faults_.on_deadline();
    if (const auto next = faults_.next_deadline()) later(*next - now(), [this] { turn_links(); });
}

void Workload::renew_ticket(std::size_t node) {
    members_[node].serial = new_serial();
    const base::Bytes ticket = ticket_of(world_.id(node), members_[node].serial, wire::AdmissionUse::member);
    world_.installed(node).admission.tickets = {wire::admission_text(*wire::read_ticket(ticket))};
    const auto status = members_[node].serial % 2 == 0
                            ? stack(node).services()->admission.set_admission(authority_.id(), ticket, now())
                            : stack(node).services()->admission.take_ticket(*wire::open_ticket(ticket), now());
    if (!status) judge_.find(to_text(life(node)) + " does not take its new ticket: " + status.error().message);
}

namespace operation {

namespace {

// Restarts the node after a while, at the same address or at another port, or leaves it off.
std::string come_back(Workload& w, std::size_t node, base::Rng& rng, base::Duration not_before = {}) {
    if (!w.member(node).is_fixed && !w.member(node).is_issuer && rng.chance(0.2)) {
        if (w.member(node).standing == Standing::member) w.member(node).standing = Standing::retired;
        return ", for good";
    }
    const bool moves = !w.member(node).is_fixed && rng.chance(0.5);
    const base::Duration pause = rng.chance(0.3) ? 2s : rng.between(1600ms, 6s);
    w.later(not_before + pause, [&w, node, moves] {
        if (w.world().power(node) != Power::off) return;
        if (moves) w.world().change_address(node, World::Notice::no);
        w.start(node);
    });
    return moves ? ", and comes back elsewhere" : ", and comes back";
}

}  // namespace

std::string crash(Workload& w, std::size_t node, base::Rng& rng) {
    const Host host = rng.chance(0.5) ? Host::answers : Host::silent;
    w.crash(node, host);
    return (host == Host::answers ? "its host answers" : "its host is silent") + come_back(w, node, rng);
}

std::string leave(Workload& w, std::size_t node, base::Rng& rng) {
    if (w.judge().awaits(Promise::goodbye, w.life(node), 0)) return "";
    w.leave(node);
    const bool hands_over = w.is_running(node) && w.stack(node).node().is_handing_over();
    const base::Duration longer = hands_over ? services::topics::kHandOverMax : 0s;
    w.hold_faults(longer);
    return "politely" + come_back(w, node, rng, longer);
}

std::string move(Workload& w, std::size_t node, base::Rng& rng) {
    if (w.member(node).is_fixed) return "";
    const auto notice = rng.chance(0.7) ? World::Notice::yes : World::Notice::no;
    w.world().change_address(node, notice);
    return notice == World::Notice::yes ? "to another address" : "behind a NAT";
}

namespace {

// Draws each parameter from its range, capped at three times its default.
void choose_values(chaos::Fault& fault, base::Rng& rng) {
    for (const chaos::ParameterSpec& one : spec(fault.primitive).parameters)
        if (one.parameter != chaos::Parameter::count_)
            fault.set(one.parameter, one.least + static_cast<std::int64_t>(rng.below(static_cast<std::uint64_t>(
                                                     std::min(one.most, one.usual * 3) - one.least + 1))));
}

// Picks `node` and as many other running nodes, from any mesh, as the fault needs. A fault with a variable count gets
// at most half of the nodes.
std::vector<std::size_t> choose_targets(Workload& w, const chaos::Fault& fault, std::size_t node, base::Rng& rng) {
    if (spec(fault.primitive).target == chaos::TargetKind::relay) {
        const std::size_t relays = w.world().middleboxes().relays();
        return relays == 0 ? std::vector<std::size_t>{} : std::vector{rng.index(relays)};
    }
    std::vector<std::size_t> others;
    for (std::size_t other = 0; other < w.size(); ++other)
        if (other != node && w.is_active(other)) others.push_back(other);
    const std::size_t fixed = spec(fault.primitive).targets;
    const std::size_t count =
        fixed != 0 ? fixed
                   : std::min(static_cast<std::size_t>(fault.value(chaos::Parameter::count)), 1 + others.size() / 2);
    if (others.size() + 1 < count) return {};
    rng.shuffle(others);
    others.insert(others.begin(), node);
    others.resize(count);
    return others;
}

}  // namespace

// Applies a random tools/chaos fault for a while, occasionally long enough for a silent node to be dropped.
std::string hurt(Workload& w, std::size_t node, base::Rng& rng) {
    chaos::Fault fault = chaos::usual(static_cast<chaos::Primitive>(rng.index(chaos::kPrimitives)));
    // Skip seeds: if one moves while disconnected, it and nodes behind NATs cannot find each other (docs/limits.md).
    if (fault.primitive == chaos::Primitive::nat_shift && w.member(node).is_fixed) return "";
    choose_values(fault, rng);
    const base::Duration length = rng.chance(0.1) ? rng.between(8s, 40s) : rng.between(200ms, 8s);
    std::vector<std::size_t> targets = choose_targets(w, fault, node, rng);
    if (targets.empty()) return "";
    for (const std::size_t target : targets)
        fault.targets.push_back(std::to_string(target));
    if (find(spec(fault.primitive), chaos::Parameter::count) != nullptr)
        fault.set(chaos::Parameter::count, static_cast<std::int64_t>(targets.size()));
    w.hurt(fault, std::move(targets), length);
    return to_text(fault) + " for " + std::to_string(length / 1ms) + " ms";
}

std::string block(Workload& w, std::size_t node, base::Rng& rng) {
    const std::size_t other = rng.index(w.size());
    if (other == node) return "";
    w.world().network().block(node, other);
    const base::Duration length = rng.between(200ms, 8s);
    w.later(length, [&w, node, other] { w.world().network().unblock(node, other); });
    return "its path to node " + std::to_string(other) + " for " + std::to_string(length / 1ms) + " ms";
}

std::string slow(Workload& w, std::size_t node, base::Rng& rng) {
    const base::Duration delay = rng.between(10ms, 300ms);
    w.world().network().slow(node, delay, rng.chance(0.5) ? 0 : 200'000);
    w.later(rng.between(500ms, 6s), [&w, node] { w.world().network().slow(node, {}, 0); });
    return "by " + std::to_string(delay / 1ms) + " ms";
}

std::string lose(Workload& w, std::size_t, base::Rng& rng) {
    const double rate = 0.01 * static_cast<double>(rng.below(20));
    w.world().network().set_loss(rate);
    return std::to_string(std::lround(rate * 100)) + " % of all packets";
}

}  // namespace operation

}  // namespace grapevine::sim
