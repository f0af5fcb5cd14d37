// Checks the idle traffic of a workload's nodes, and that their health reports are accurate.

#include "services/topics/health_codes.hpp"
#include "telemetry/health_codes.hpp"
#include "tools/sim/workload_impl.hpp"

namespace grapevine::sim {

namespace {

using namespace std::chrono_literals;

constexpr base::Duration kLastinglyWrong = 25s;
constexpr base::Duration kComesToRest = 70s;  // Time to become idle; longer than any message waits.
// Mean limits per node and minute: the idle level of a mesh that still retries a dead seed (idle_mesh_test.cpp).
constexpr std::uint64_t kRestHandshakesMax = 15;
constexpr std::uint64_t kRestBytesMax = 240'000;

}  // namespace

std::string Workload::health_of(std::size_t node) const {
    std::string codes;
    for (const telemetry::HealthIssue& issue : world_.process(node).health.issues())
        codes += ' ' + std::to_string(node) + ':' + std::string(issue.code.name);
    return codes;
}

void Workload::watch_health() {
    for (std::size_t node = 0; node < size(); ++node) {
        Member& own = members_[node];
        Disk& disk = owner_.disk(node);
        if (!disk.is_full) disk.writes_refused = 0;
        // Exempt the first node of a mesh, which may never have met another.
        const bool is_cut_off = world_.network().is_unplugged(node) && !own.is_fixed;
        if (!is_running(node) || !(is_cut_off || disk.writes_refused > 0) || !health_of(node).empty())
            own.seemed_well_at = now();
        if (now() - own.seemed_well_at > kLastinglyWrong)
            return judge_.find(to_text(life(node)) + " says that it is healthy, " +
                               (is_cut_off ? "without a network" : "and cannot write to its disk"));
    }
    if (!is_calm_) later(1s, [this] { watch_health(); });
}

// Stops watches first, since they generate traffic. Subscriptions stay.
void Workload::check_rest() {
    for (std::size_t node = 0; node < size(); ++node) {
        if (!is_running(node)) continue;
        for (const std::string mesh : {"mesh1", "mesh2", "mesh9"})
            owner_.services(node).watch.unwatch(mesh, now());
        owner_.services(node).watch.unwatch_meshes(now());
        world_.turn(node);
    }
    if (!besiegers_.empty()) return;
    run_to(now() + kComesToRest);
    std::uint64_t nodes = 0;
    const auto spent = [&] {
        quic::Usage all;
        nodes = 0;
        for (std::size_t node = 0; node < size(); ++node) {
            if (!is_running(node)) continue;
            ++nodes;
            for (const quic::Usage& one : stack(node).traffic().classes)
                all = all + one;
        }
        return all;
    };
    const quic::Usage before = spent();
    run_to(now() + 1min);
    const quic::Usage minute = spent() - before;
    if (minute.handshakes > nodes * kRestHandshakesMax || minute.bytes() > nodes * kRestBytesMax)
        judge_.find("the meshes do not come to rest: a node has " + std::to_string(minute.handshakes / nodes) +
                    " handshakes and " + std::to_string(minute.bytes() / nodes / 1000) + " kB in a minute");
}

// Whether the issue is justified after all faults have ended.
bool Workload::is_true(std::size_t node, const telemetry::HealthIssue& issue) {
    const telemetry::HealthCode code = issue.code;
    if (code == telemetry::kSeedSilent) return !is_member(*world_.find(*base::EndpointId::parse(issue.subject)));
    if (code == telemetry::kNoNeighbor || code == telemetry::kMeshLost ||
        (code == telemetry::kNetworkFile && !issue.subject.empty()))
        return world_.process(node).stack.node().directory_size() == 1;
    if (code == telemetry::kNotReachable) return !members_[node].is_fixed && world_.process(node).reached_at.empty();
    if (code != services::kEventsAtRisk) return false;
    if (issue.subject.starts_with("keeper "))
        return !is_member(*world_.find(*base::EndpointId::parse(issue.subject.substr(7))));
    if (issue.subject.starts_with("holes ") && members_[node].has_lost_data) {
        // The node is waiting for an absent keeper that may have the missing events.
        const auto names_keeper = [](const auto& other) { return other.subject.starts_with("keeper "); };
        if (std::ranges::any_of(world_.process(node).health.issues(), names_keeper)) return true;
    }
    if ((issue.subject.starts_with("copies left ") || issue.subject == "groups left") && !can_hand_over(node))
        return true;
    return members_[node].lies || (issue.subject.starts_with("copies ") && !has_other_keeper(node));
}

// Waits for obsolete issues to clear. Some are shown for minutes after their cause, so that somebody sees them.
void Workload::check_health() {
    const auto false_issue = [&]() -> std::string {
        for (std::size_t node = 0; node < size(); ++node)
            for (const auto& issue :
                 is_member(node) ? world_.process(node).health.issues() : std::vector<telemetry::HealthIssue>())
                if (!is_true(node, issue))
                    return to_text(life(node)) + " still reports " + std::string(issue.code.name) + ": " + issue.text;
        return "";
    };
    if (!besiegers_.empty() || run_until([&] { return false_issue().empty(); }, 15min)) return;
    const std::string issue = false_issue();
    check_service();  // If members refuse each other, that is the root cause, so report it first.
    judge_.find("after the faults, " + issue);
}

}  // namespace grapevine::sim
