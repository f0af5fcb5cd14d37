// The hostile peers of a workload, and the guarantees that honest nodes must keep meanwhile.
//
// All attackers share one network, the only case that docs/security.md covers. They are strangers, members of the open
// mesh, or members of the closed one, with tickets. Most attacks end before the fault-free phase. One may last until
// the end, so that all checks of that phase run under attack.

#include <algorithm>

#include "base/strangers.hpp"
#include "services/admission/core/calendar.hpp"
#include "tools/sim/workload_impl.hpp"
#include "tools/sim/workload_operations_impl.hpp"

namespace grapevine::sim {

using namespace std::chrono_literals;

namespace {

constexpr base::Duration kSiegeWatched = 10s;

}  // namespace

bool Workload::assault(std::size_t node, const Assault& how, base::Rng& rng) {
    if (!how.length && !besiegers_.empty()) return false;
    Campaign& campaign = campaigns_.emplace_back();
    campaign.attack = how.attack;
    campaign.mesh = members_[node].mesh;
    for (std::size_t other = 0; other < size(); ++other)
        if (members_[other].mesh == campaign.mesh) campaign.nodes.push_back(world_.addr(other));
    campaign.third_party = base::SocketAddr::v4(192, 0, 2, 1, 20'000);
    campaign.unix_time_at_zero = std::chrono::milliseconds(kWallClockStart);
    campaign.rng = rng.fork();
    if (how.has_tickets)
        campaign.ticket_of = [this](const auto& id) { return ticket_of(id, new_serial(), wire::AdmissionUse::member); };
    const base::Duration every =
        base::Duration(1s) * static_cast<std::int64_t>(how.keys) / static_cast<std::int64_t>(how.acts_per_second);
    for (std::size_t key = 0; key < how.keys; ++key) {
        const auto port = static_cast<std::uint16_t>(1024 + world_.size());
        const std::size_t machine = world_.add_hostile(campaign, base::SocketAddr::v4(198, 51, 100, 1, port));
        later(rng.between(0ms, every), [this, machine, every] { keep_attacking(machine, every); });
        if (how.length)
            later(*how.length, [this, machine] { world_.crash(machine, Host::silent); });
        else
            besiegers_.insert(machine);
    }
    return true;
}

void Workload::keep_attacking(std::size_t machine, base::Duration every) {
    HostilePeer* peer = world_.hostile(machine);
    if (peer == nullptr) return;
    for (wire::EndpointAddr& node : peer->campaign.nodes)
        node = world_.addr(*world_.find(node.id));
    peer->act(now());
    world_.turn(machine);
    later(every, [this, machine, every] { keep_attacking(machine, every); });
}

void Workload::end_short_attacks() {
    for (std::size_t machine = size(); machine < world_.size(); ++machine)
        if (!besiegers_.contains(machine)) world_.crash(machine, Host::silent);
}

// No honest node may be declared dead or forgotten during the attack (see Workload::hear).
void Workload::check_siege() {
    if (besiegers_.empty()) return;
    // Skipped weeks are a fault until each node has noticed them, and an idle leaf looks at its clock once a minute.
    const auto is_renewed = [this] {
        for (std::size_t node = 0; node < size(); ++node) {
            if (!is_member(node)) continue;
            const auto ticket = wire::read_ticket(owner_.services(node).admission.own_ticket());
            if (ticket && admission::has_expired(ticket->value.expires_unix_s, world_.wall())) return false;
        }
        return is_healed(nullptr);
    };
    (void)run_until(is_renewed, 1min + kHealMax);
    is_siege_watched_ = true;
    run_to(now() + kSiegeWatched);
    is_siege_watched_ = false;
}

// A node may send a third party at most three times the attackers' bytes, plus its dial budget.
void Workload::check_reflection() {
    std::uint64_t sent = 0;
    for (std::size_t machine = size(); machine < world_.size(); ++machine)
        sent += world_.counters(machine).bytes_sent;
    const base::RateLimit& budget = base::strangers::kDialPackets;
    const auto seconds = static_cast<std::uint64_t>(now().time_since_epoch() / 1s);
    for (std::size_t node = 0; node < size(); ++node) {
        const std::uint64_t packets = std::uint64_t{budget.burst} * members_[node].lives + budget.per_second * seconds;
        if (world_.reflected(node) > 3 * sent + 1200 * packets)
            judge_.find("node " + std::to_string(node) + " sent " + std::to_string(world_.reflected(node)) +
                        " bytes to a third party, in response to " + std::to_string(sent) + " bytes from attackers");
    }
}

std::string operation::attack(Workload& w, std::size_t node, base::Rng& rng) {
    Assault how;
    how.attack = &attacks()[rng.index(attacks().size())];
    how.keys = 1 + rng.index(8);
    // Act less often if the attack never reads, because each step then causes hundreds of packets.
    how.acts_per_second = 1 + rng.index(how.attack->reads == Reads::no_streams ? 3 : 40);
    how.has_tickets = w.member(node).mesh == "mesh2" && rng.chance(0.7);
    if (how.attack->endured == Endured::afterwards || rng.chance(0.8)) how.length = rng.between(1s, 15s);
    if (!w.assault(node, how, rng)) return "";
    return std::string(how.attack->name) + " on " + w.member(node).mesh + " by " + std::to_string(how.keys) + " keys" +
           (how.has_tickets ? " with tickets, " : ", ") + std::to_string(how.acts_per_second) + " a second, " +
           (how.length ? "for " + std::to_string(*how.length / 1ms) + " ms" : "to the end");
}

}  // namespace grapevine::sim
