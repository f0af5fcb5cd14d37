// The *calm* is the fault-free phase that ends a workload. This file has its checks, and the final shutdown.

#include <algorithm>
#include <set>

#include "host/stack/duplicate_key_silence.hpp"
#include "host/stack/services.hpp"
#include "services/common/caller.hpp"
#include "tools/chaos/truth.hpp"
#include "tools/sim/workload_impl.hpp"

namespace grapevine::sim {

namespace {

using namespace std::chrono_literals;

constexpr base::Duration kServiceMax = 15s;  // Deadline of a request in a healed mesh.
// Time allowed for a watch to work. A gateway's old address stays cached for 30 s (services/fabric/core/query.hpp), and
// dialling takes further time.
constexpr base::Duration kWatchMax = 45s;
// Longer after an impostor gateway, which holds the mesh's name until its summary goes stale and a refresh follows.
constexpr base::Duration kWatchAfterLiesMax = 5min;
constexpr base::Duration kSilence = 8s;           // Long enough to end a session.
constexpr base::Duration kLostMax = 40s;          // Deadline of a message that must outlast that silence.
constexpr base::Duration kPromisesMax = 62s;      // Covers the longest deadline of any operation.
constexpr base::Duration kConversationsMax = 9s;  // Time for the application's own connections to end.

std::string text_of(const std::set<std::size_t>& nodes) {
    std::string text;
    for (const std::size_t node : nodes)
        text += ' ' + std::to_string(node);
    return text;
}

}  // namespace

std::string Workload::wrong_in_directory(std::size_t node) {
    std::set<std::size_t> known;
    for (const auto& row : stack(node).node().directory(now())) {
        if (world_.is_hostile(row.id)) continue;
        const auto other = world_.find(row.id);
        if (!other) return "node " + std::to_string(node) + " knows a node that does not exist";
        if (!std::ranges::all_of(row.suspected_by, [&](const auto& by) { return world_.is_hostile(by); }))
            return "node " + std::to_string(node) + " suspects node " + std::to_string(*other);
        known.insert(*other);
    }
    for (std::size_t other = 0; other < size(); ++other) {
        const bool belongs = other == node || (is_full_member(other) && members_[other].mesh == members_[node].mesh);
        if (belongs && members_[node].is_leaf) continue;  // A leaf knows only some.
        if (known.contains(other) && members_[other].standing == Standing::removed)
            return "node " + std::to_string(node) + " takes node " + std::to_string(other) +
                   " for a member, which was removed";
        if (belongs != known.contains(other))
            return "node " + std::to_string(node) + (belongs ? " does not know node " : " still knows node ") +
                   std::to_string(other);
    }
    return "";
}

// Checks that each mesh's overlay connects all its running nodes.
std::string Workload::wrong_in_overlay() {
    std::map<std::size_t, std::set<std::size_t>> links;
    for (std::size_t node = 0; node < size(); ++node) {
        if (!is_member(node)) continue;
        for (const auto& row : stack(node).neighbors(now())) {
            if (world_.is_hostile(row.id)) continue;
            const auto other = world_.find(row.id);
            if (!other || !is_full_member(*other)) return "node " + std::to_string(node) + " has a dead neighbour";
            const node::Contact* contact = stack(*other).node().contact(world_.id(node));
            if (members_[node].is_leaf && (contact == nullptr || !contact->is_attached()))
                return "node " + std::to_string(node) + " has a parent that does not hold it";
            links[node].insert(*other);
            links[*other].insert(node);
        }
    }
    for (const std::string& mesh : meshes()) {
        std::set<std::size_t> members;
        for (std::size_t node = 0; node < size(); ++node)
            if (is_member(node) && members_[node].mesh == mesh) members.insert(node);
        if (members.empty()) continue;
        const std::set<std::size_t> seen = chaos::reachable(links, *members.begin());
        if (seen != members) return "the overlay of " + mesh + " is split; one part is" + text_of(seen);
    }
    return "";
}

bool Workload::is_healed(std::string* why) {
    std::string wrong;
    for (std::size_t node = 0; node < size() && wrong.empty(); ++node)
        if (is_member(node)) wrong = wrong_in_directory(node);
    if (wrong.empty()) wrong = wrong_in_overlay();
    if (why != nullptr) *why = wrong;
    return wrong.empty();
}

void Workload::end_faults() {
    run_to(calm_at_);
    doing_ = 0;
    is_calm_ = true;
    world_.network().heal();
    world_.network().set_loss(0);
    for (std::size_t node = 0; node < size(); ++node)
        world_.network().slow(node, {}, 0);
    end_wear();
    faults_.revert_all();
    repair_middleboxes();
    end_short_attacks();
    run_to(now() + 6s);
    for (std::size_t node = 0; node < size(); ++node) {
        start(node);
        const std::string& error = world_.installed(node).start_error;
        if (!error.empty() && members_[node].standing == Standing::member)
            judge_.find(to_text(life(node)) + " does not start: " + error);
    }
    if (judge_.findings().empty()) finish_joins();
    repeat_lost_decisions();
    // Tell each node its current addresses, in case it has moved.
    for (std::size_t node = 0; node < size(); ++node) {
        if (!is_member(node)) continue;
        std::vector<base::SocketAddr> addrs;
        for (const auto& addr : world_.addr(node).addrs)
            if (const auto* direct = std::get_if<base::SocketAddr>(&addr)) addrs.push_back(*direct);
        stack(node).set_addrs(addrs, now());
        world_.turn(node);
    }
}

void Workload::calm() {
    end_faults();
    if (!judge_.findings().empty()) return;
    const base::TimePoint began = now();
    // A node that has detected its clone stays out of the mesh for a while.
    const bool was_cloned = std::ranges::any_of(members_, &Member::was_cloned);
    const base::Duration limit = kHealMax + (was_cloned ? 3 * stack::DuplicateKeySilence::kSilenceFirst : 0s);
    std::string wrong;
    if (!run_until([&] { return is_healed(&wrong); }, limit)) {
        std::string said;
        for (std::size_t node = 0; node < size(); ++node)
            if (is_member(node)) said += health_of(node);
        judge_.find("after " + std::to_string(limit / 1s) + " s of calm, " + wrong);
        judge_.find(said.empty() ? "all members say that they are healthy" : "health says:" + said);
        judge_.find(run_until([&] { return is_healed(nullptr); }, 15min)
                        ? "it heals after " + std::to_string((now() - began) / 1s) + " s"
                        : "it does not heal within 15 minutes more");
    }
    report_.healed = now() - began;
    judge_.on_well(now());
    for (const auto check :
         {&Workload::check_siege, &Workload::check_rest, &Workload::check_health, &Workload::check_service,
          &Workload::check_removed, &Workload::check_names, &Workload::check_events, &Workload::check_groups,
          &Workload::check_watch, &Workload::check_forwarding, &Workload::check_lost_acknowledgements,
          &Workload::end_all, &Workload::check_keepers})
        if (judge_.findings().empty()) (this->*check)();
}

// Returns the request's number. If it is rejected, records a finding and returns 0.
std::uint64_t Workload::request(std::size_t node, const std::string& name, base::Duration deadline) {
    Letter letter;
    letter.name = name;
    letter.kind = delivery::MessageKind::request;
    letter.size = 100;
    letter.pattern = new_content();
    letter.options.deadline = deadline;
    letter.options.repetition = delivery::Repetition::idempotent;  // The receiver may have restarted unnoticed.
    const auto id = stack(node).services()->delivery.submit(
        {{letter.name}, letter.kind, pattern_bytes(letter.pattern, letter.size), letter.options, {}}, now());
    if (!id) {
        judge_.find(to_text(life(node)) + ": a request was rejected after all faults had ended");
        return 0;
    }
    judge_.submitted(life(node), world_.id(node), *id, letter, now());
    world_.turn(node);
    return id->sequence.value;
}

void Workload::wait_for(const std::vector<std::pair<NodeRun, std::uint64_t>>& asked, base::Duration limit) {
    (void)run_until(
        [&] {
            return std::none_of(asked.begin(), asked.end(), [&](const auto& one) {
                return judge_.awaits(Promise::message, one.first, one.second);
            });
        },
        limit);
}

// In each mesh, drops a receiver's packets to the sender until their session ends. The receiver must then resend the
// message's outcome, unless it was declared dead.
void Workload::check_lost_acknowledgements() {
    std::vector<std::pair<std::size_t, std::size_t>> pairs;
    for (std::size_t node = 0; node + 1 < size(); ++node)
        if (is_member(node) && is_member(node + 1) && members_[node].mesh == members_[node + 1].mesh &&
            (pairs.empty() || members_[pairs.back().first].mesh != members_[node].mesh))
            pairs.emplace_back(node, node + 1);
    std::vector<std::pair<NodeRun, std::uint64_t>> asked;
    for (const auto& [asker, other] : pairs)
        asked.emplace_back(life(asker), request(asker, world_.id(other).hex(), kServiceMax));
    wait_for(asked, kServiceMax);
    for (const auto& [asker, other] : pairs) {
        world_.network().block(other, asker);
        asked.emplace_back(life(asker), request(asker, world_.id(other).hex(), kLostMax));
    }
    run_to(now() + kSilence);
    for (const auto& [asker, other] : pairs)
        world_.network().unblock(other, asker);
    wait_for(asked, kLostMax);
}

// Across meshes, nodes behind NATs need a relay that admits both.
bool Workload::must_reach(std::size_t node, std::size_t other) const {
    const Member &from = members_[node], &to = members_[other];
    if (!is_member(node) || !is_member(other)) return false;
    if (from.mesh == to.mesh) return true;
    const bool is_admitted = to.mesh == "mesh1" || (peered_.contains(from.mesh) && peered_.contains(to.mesh));
    return is_admitted && has(Feature::hubs) && campaigns_.empty();
}

void Workload::check_service() {
    for (std::size_t node = 0; node < size(); ++node) {
        if (!is_member(node)) continue;
        (void)stack(node).services()->delivery.serve("", delivery::Service{}, now());
        for (const std::string& name : members_[node].app.services)
            if (!name.empty()) stack(node).services()->delivery.stop_serving(name, now());
        world_.turn(node);
    }
    std::vector<std::pair<NodeRun, std::uint64_t>> asked;
    for (std::size_t node = 0; node < size(); ++node) {
        if (is_member(node))
            asked.emplace_back(life(node), request(node, members_[node].mesh + "." + members_[node].type, kServiceMax));
        for (std::size_t other = 0; other < size(); ++other) {
            if (!must_reach(node, other)) continue;
            const auto& allowed = members_[other].allowed;
            const bool may_call =
                allowed &&
                services::Caller{world_.id(node), members_[node].mesh, members_[node].type}.is_among(*allowed);
            asked.emplace_back(
                life(node),
                request(node, stack(other).node().own_name() + (may_call ? kWorkloadService : ""), kServiceMax));
        }
    }
    if (!judge_.findings().empty()) return;
    wait_for(asked, kServiceMax);
    for (const auto& [who, sequence] : asked)
        judge_.expect_acknowledged(who, sequence);
}

// Checks that a watcher in a closed mesh gets a correct view of the open mesh.
void Workload::check_watch() {
    std::size_t watcher = size() - 1;
    while (!is_full_member(watcher))
        --watcher;
    if (const auto status = stack(watcher).services()->watch.watch("mesh1", now()); !status)
        return judge_.find(to_text(life(watcher)) + " may not watch mesh1: " + status.error().message);
    world_.turn(watcher);
    const auto is_right = [&] {
        std::set<std::size_t> seen, members;
        for (const auto& row : stack(watcher).services()->watch.watched("mesh1", now()))
            if (!world_.is_hostile(row.id)) seen.insert(world_.find(row.id).value_or(size()));
        for (std::size_t node = 0; node < size(); ++node)
            if (is_full_member(node) && members_[node].mesh == "mesh1") members.insert(node);
        return seen == members;
    };
    const bool has_heard_lies =
        std::ranges::any_of(campaigns_, [](const Campaign& one) { return one.attack->endured == Endured::afterwards; });
    if (!run_until(is_right, has_heard_lies ? kWatchAfterLiesMax : kWatchMax))
        judge_.find(to_text(life(watcher)) + " has a wrong view of the watched mesh1: " +
                    (stack(watcher).services()->watch.sources().empty()
                         ? ""
                         : stack(watcher).services()->watch.sources().front().text));
}

// Waits for pending operations, then has half of the nodes leave gracefully and stops the rest.
void Workload::end_all() {
    run_to(now() + kConversationsMax);
    (void)run_until(
        [&] {
            judge_.check_overdue(now());
            return !judge_.awaits_anything(now() + kPromisesMax);
        },
        kPromisesMax);
    for (std::size_t node = 0; node < size(); ++node)
        if (is_running(node) && node % 2 == 0 && !members_[node].is_keeper) leave(node);
    run_to(now() + services::topics::kHandOverMax + 2100ms);
    judge_.check_overdue(now());
}

}  // namespace grapevine::sim
