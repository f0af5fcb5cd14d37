#include "host/stack/upkeep_health.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "host/stack/stack.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::stack {

namespace {

constexpr std::size_t kAskersNamed = 8;

struct Allowance {
    std::uint64_t handshakes = 0, bytes = 0;
};

// Returns the allowance for one window. An idle node uses about 2 handshakes and 50 kB (docs/benchmarks.md). Any member
// may contact a seed or an issuer, and a small mesh that is watched gossips its load. Each occasion (a member joins or
// goes, or an application connects or tries to join a swarm) may cost some handshakes and a copy of the directory.
Allowance upkeep_allowed(std::uint64_t members, std::uint64_t occasions) {
    const std::uint64_t handshakes = 30 + members / 2 + 8 * occasions;
    const std::uint64_t reporters = std::min<std::uint64_t>(members, directory::kSmallMeshMax);
    return {handshakes, 20'000 * handshakes + 200'000 * reporters + 1000 * members * occasions};
}

}  // namespace

void UpkeepHealth::check(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now) {
    judge_askers(stack, board, now);
    if (sampled_at_ && now - *sampled_at_ < kUpkeepWindow) return;
    // Members that were lost and came back earn no allowance, because such flapping is typical of a congested mesh.
    std::uint64_t changes = stack.member_changes();
    std::uint64_t swarm_joins = 0;
    for (const auto& [name, value] : stack.named_counters()) {
        if (name == "directory.returned") changes -= std::min(changes, 2 * value);
        if (name == "paths.swarm_seed_attempts") swarm_joins = value;
    }
    judge({stack.traffic(), changes + swarm_joins, stack.node().directory_size()}, board, now);
}

void UpkeepHealth::judge(const UpkeepSample& sample, telemetry::HealthBoard& board, base::TimePoint now) {
    const UpkeepSample before = std::exchange(last_, sample);
    sampled_at_ = now;
    const auto spent_on = [&](quic::TrafficClass use) { return sample.traffic[use] - before.traffic[use]; };
    const quic::Usage spent = sample.traffic.upkeep() - before.traffic.upkeep();
    const std::uint64_t occasions = sample.occasions - std::min(sample.occasions, before.occasions);
    const Allowance allowed = upkeep_allowed(sample.members, occasions + spent_on(quic::TrafficClass::data).handshakes);
    if (spent.handshakes <= allowed.handshakes && spent.bytes() <= allowed.bytes) {
        windows_above_ = 0;
        board.clear(telemetry::kUpkeepHigh);
        return;
    }
    if (++windows_above_ < kUpkeepWindows) return;
    const bool is_for_paths = 2 * spent_on(quic::TrafficClass::paths).bytes() > spent.bytes();
    board.raise(
        telemetry::kUpkeepHigh, {},
        "this node spent " + std::to_string(spent.handshakes) + " handshakes and " +
            std::to_string(spent.bytes() / 1000) + " kB on upkeep in the last minute, mostly for " +
            (is_for_paths ? "paths" : "membership") + ". That is far more than a mesh of " +
            std::to_string(sample.members) +
            " needs: look for a relay with too little bandwidth, and for links that keep failing, with 'grapevine "
            "ls --watch' and 'grapevine debug netcheck'",
        now);
}

void UpkeepHealth::judge_askers(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now) {
    std::vector<base::EndpointId> askers = stack.node().excessive_askers(now);
    askers.resize(std::min(askers.size(), kAskersNamed));
    for (const base::EndpointId& former : std::exchange(named_, askers))
        if (std::ranges::count(askers, former) == 0) board.clear(telemetry::kPeerDemanding, former.hex());
    for (const base::EndpointId& asker : askers)
        board.raise(telemetry::kPeerDemanding, asker.hex(),
                    stack.node().name_of(asker) +
                        " keeps asking this node to dial, locate or introduce others, and is refused. It is faulty or "
                        "hostile: stop it, or remove it from the mesh",
                    now);
}

}  // namespace grapevine::stack
