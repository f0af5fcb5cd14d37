#include "host/stack/mesh_health.hpp"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "base/durations.hpp"
#include "host/stack/duplicate_key_silence.hpp"
#include "host/stack/services.hpp"
#include "net/paths/relay_addrs.hpp"
#include "services/admission/health_codes.hpp"
#include "services/fabric/health_codes.hpp"
#include "services/topics/health_codes.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::stack {

namespace {

using telemetry::HealthBoard;
using telemetry::HealthCode;

constexpr std::array<std::pair<SeedState, HealthCode>, 3> kSeedCodes{{{SeedState::silent, telemetry::kSeedSilent},
                                                                      {SeedState::wrong_key, telemetry::kSeedWrongKey},
                                                                      {SeedState::refused, telemetry::kSeedRefused}}};

// Advice for a silent seed. It may have moved, or may use a relay that it did not have when its ticket was made.
constexpr const char* kNewTicket =
    "; if it runs, a firewall may drop UDP on the way, or its ticket may have changed: 'grapevine status' on its host "
    "prints the current ticket";

std::string place_of(const SeedRow& seed) {
    if (seed.addrs.empty()) return "an unknown address";
    const std::size_t more = seed.addrs.size() - 1;
    const auto direct = std::ranges::find_if_not(seed.addrs, paths::is_relayed);
    return paths::text_of(direct == seed.addrs.end() ? seed.addrs.front() : *direct) +
           (more == 0 ? "" : " and " + std::to_string(more) + " more address" + (more == 1 ? "" : "es"));
}

// Describes what is wrong with a seed, as a sentence without its subject.
std::string trouble_of(const SeedRow& seed) {
    const std::string who = "seed " + seed.id.short_hex();
    switch (seed.state) {
        case SeedState::live: return who + " is in the mesh";
        case SeedState::silent: {
            const std::string cause =
                seed.has_left ? "it left the mesh and has been silent since" : cause_of(seed.obstacle);
            return who + " does not answer at " + place_of(seed) + (cause.empty() ? "" : " (" + cause + ")");
        }
        case SeedState::wrong_key: return "a node with another key than " + who + " answers at " + place_of(seed);
        case SeedState::refused: break;
    }
    return who + " answers at " + place_of(seed) + " and does not take this node into its mesh" +
           (seed.refusal.empty() ? "; the path to it is congested or drops large packets, or it is in another mesh"
                                 : ": " + seed.refusal);
}

std::string troubles_of(const std::vector<SeedRow>& seeds) {
    std::string out;
    for (std::size_t i = 0; i < std::min(seeds.size(), MeshHealth::kSeedsShown); ++i)
        out += (i == 0 ? "" : "; ") + trouble_of(seeds[i]);
    if (seeds.size() > MeshHealth::kSeedsShown)
        out += "; and " + std::to_string(seeds.size() - MeshHealth::kSeedsShown) + " seeds more";
    return out;
}

std::string advice_for(SeedState state) {
    switch (state) {
        case SeedState::wrong_key: return "; if it is the same node, use the ticket that it prints now";
        case SeedState::refused: return "";
        default: return "; this node has joined its mesh without that seed";
    }
}

bool is_unexplained(const SeedRow& seed) {
    return seed.state == SeedState::silent && !seed.has_left;
}

// Returns a clause about an unreachable relay to append to a sentence, or an empty string.
std::string relay_trouble(const HealthBoard& board) {
    for (const telemetry::HealthIssue& issue : board.issues())
        if (issue.code == telemetry::kRelayUnreachable) return "; and " + issue.text;
    return {};
}

void clear_seed(const base::EndpointId& id, HealthBoard& board, std::optional<HealthCode> except = {}) {
    for (const auto& [state, code] : kSeedCodes)
        if (code != except) board.clear(code, id.hex());
}

}  // namespace

void note_trouble(const services::topics::LogTrouble& trouble, HealthBoard& board, base::TimePoint now) {
    if (trouble.text.empty())
        board.clear(trouble.code, trouble.subject);
    else
        board.raise(trouble.code, trouble.subject, trouble.text, now);
}

void MeshHealth::check(const Stack& stack, HealthBoard& board, base::TimePoint now) {
    if (!looked_at_ || now - *looked_at_ >= kLookEvery) check_now(stack, board, now);
}

void MeshHealth::check_now(const Stack& stack, HealthBoard& board, base::TimePoint now) {
    looked_at_ = now;
    if (judge_duplicate_key(stack, board, now)) return;
    judge_relay(stack, board, now);
    judge_strangers(stack, board, now);
    judge_reach(stack, board, now);
    judge_fabric(stack, board, now);
    judge_peers(stack, board, now);
    stack.check_health(board, now);
    reach_.check(stack, board, now);
    upkeep_.check(stack, board, now);
    if (stack.has_neighbor()) {
        join_state_ = JoinState::joined;
        had_neighbor_ = true;
        alone_since_.reset();
        board.clear(telemetry::kNoNeighbor);
        board.clear(telemetry::kMeshLost);
        const auto is_missed = [](const paths::SeedProgress& seed) { return seed.missed_since.has_value(); };
        const bool misses_seed = std::ranges::any_of(stack.node().seeds(), is_missed);
        if (std::exchange(missed_seed_, misses_seed) || misses_seed) judge_seeds(stack.seeds(now), board, now);
        return;
    }
    if (!alone_since_) alone_since_ = now;
    judge_alone(stack.seeds(now), stack, board, now);
}

JoinState MeshHealth::join_state(const Stack& stack) const {
    if (stack.has_neighbor()) return JoinState::joined;
    return join_state_ == JoinState::joined ? JoinState::joining : join_state_;
}

void MeshHealth::judge_reach(const Stack& stack, HealthBoard& board, base::TimePoint now) {
    const auto [unheard, members] = stack.node().reach();
    if (2 * unheard <= members || !stack.has_neighbor()) {
        board.clear(telemetry::kMeshCutOff);
        return;
    }
    board.raise(telemetry::kMeshCutOff, {},
                std::to_string(unheard) + " of " + std::to_string(members) +
                    " members are cut off: they have died or hang, or the network to them is broken; 'grapevine ls' "
                    "names them",
                now);
}

void MeshHealth::judge_fabric(const Stack& stack, HealthBoard& board, base::TimePoint now) {
    const std::vector<SeedRow> seeds = stack.missed_fabric_seeds(now);
    const auto is_recent = [&](const SeedRow& seed) { return now - *seed.missed_since < kAloneGrace; };
    if (seeds.empty() || std::ranges::any_of(seeds, is_recent)) {
        board.clear(services::kFabricCutOff);
        return;
    }
    const bool is_silent = std::ranges::any_of(seeds, is_unexplained);
    board.raise(services::kFabricCutOff, {},
                "this gateway reaches no other mesh, and it keeps trying: " + troubles_of(seeds) +
                    (is_silent ? kNewTicket : ""),
                *seeds.front().missed_since);
}

void MeshHealth::judge_peers(const Stack& stack, HealthBoard& board, base::TimePoint now) {
    const Services* all = stack.services();
    if (all == nullptr) return;
    const admission::Records& records = all->admission.state().gatekeeper().records();
    if (records.peerings().empty() && unheard_since_.empty()) return;
    const fabric::Backbone& backbone = all->lookup.backbone();
    const bool lacks_gateway =
        all->issuing.certificate() != nullptr && stack.node().members_of_type(node::kGatewayType) == 0;
    const auto is_unheard = [&](const std::string& mesh) {
        return records.peering(mesh) != nullptr &&
               (backbone.on_duty() ? !backbone.table().meshes().contains(mesh) : lacks_gateway);
    };
    std::erase_if(unheard_since_, [&](const auto& one) {
        if (!is_unheard(one.first)) board.clear(services::kFabricCutOff, one.first);
        return !is_unheard(one.first);
    });
    for (const auto& [mesh, kept] : records.peerings()) {
        if (!is_unheard(mesh)) continue;
        const base::TimePoint since = unheard_since_.try_emplace(mesh, now).first->second;
        if (now - since < kSeedGrace) continue;
        board.raise(services::kFabricCutOff, mesh,
                    "the peered mesh " + mesh + " is not reached, so nodes that it removes can still visit: " +
                        (backbone.on_duty() ? "none of its gateways is heard. If they were replaced or have moved, "
                                              "type 'grapevine peer' with its present card"
                                            : "this mesh has no gateway running"),
                    since);
    }
}

void MeshHealth::judge_strangers(const Stack& stack, HealthBoard& board, base::TimePoint now) {
    const std::uint64_t lately = stack.turned_away() - turned_away_;
    if (lately >= kTurnedAwayMin) {
        board.raise(telemetry::kStrangers, "",
                    "this node refuses many unproven connections; unless many nodes are starting, it is under attack: "
                    "see the counters quic.dropped_* of 'grapevine status --json'",
                    now);
    }
    if (now < window_ends_) return;
    if (lately < kTurnedAwayMin) board.clear(telemetry::kStrangers);
    turned_away_ += lately;
    window_ends_ = now + kCrowdWindow;
}

// Returns true if this node stays out of the mesh because of a duplicate key. That is then the only issue reported.
bool MeshHealth::judge_duplicate_key(const Stack& stack, HealthBoard& board, base::TimePoint now) {
    const auto duplicate = stack.duplicate_key(now);
    if (!duplicate) {
        board.clear(telemetry::kDuplicateKey);
        return false;
    }
    const auto* direct = duplicate->addrs.empty() ? nullptr : std::get_if<base::SocketAddr>(&duplicate->addrs.front());
    board.raise(telemetry::kDuplicateKey, {},
                "another node" + (direct == nullptr ? std::string() : " at " + direct->text()) +
                    " has this node's key, as after a copied data directory, and has run in the last " +
                    base::written(DuplicateKeySilence::kForgottenAfter) +
                    "; stop the copy, delete its data directory, and let it join as a new node" +
                    (duplicate->yields ? "; until then this node, which started later, keeps out of the mesh" : ""),
                now);
    if (!duplicate->yields) return false;
    board.clear(telemetry::kNoNeighbor);
    board.clear(telemetry::kMeshLost);
    board.clear(telemetry::kNoRelay);
    board.clear(telemetry::kMeshCutOff);
    join_state_ = stack.has_neighbor() ? JoinState::joined : JoinState::alone;
    return true;
}

void MeshHealth::judge_relay(const Stack& stack, HealthBoard& board, base::TimePoint now) {
    const std::vector<base::EndpointId> members = stack.cut_off(now);
    if (members.empty()) {
        board.clear(telemetry::kNoRelay);
        return;
    }
    std::string names;
    for (std::size_t i = 0; i < std::min(members.size(), kMembersShown); ++i)
        names += (i == 0 ? "" : ", ") + stack.node().name_of(members[i]);
    if (members.size() > kMembersShown) names += " and " + std::to_string(members.size() - kMembersShown) + " more";
    const std::string relay = relay_trouble(board);
    board.raise(telemetry::kNoRelay, {},
                "this node cannot reach " + names + ": all are behind NATs or firewalls" +
                    (relay.empty() ? ", and no relay is known; " + std::string(kServeRelay) : relay),
                now);
}

void MeshHealth::judge_alone(const std::vector<SeedRow>& seeds, const Stack& stack, HealthBoard& board,
                             base::TimePoint now) {
    for (const SeedRow& seed : seeds)
        clear_seed(seed.id, board);
    const std::size_t missed = stack.node().lost_members(now);
    if (seeds.empty() && missed == 0 && !stack.node().is_leaf()) {
        join_state_ = JoinState::first;
        board.clear(telemetry::kMeshLost);
        return;
    }
    join_state_ = now - *alone_since_ < kAloneGrace ? JoinState::joining : JoinState::alone;
    if (join_state_ == JoinState::joining) return;
    if (board.find(services::kExpelled) != nullptr) {  // That is the cause, and not the network.
        board.clear(telemetry::kMeshLost);
        board.clear(telemetry::kNoNeighbor);
        return;
    }
    if (!seeds.empty()) {
        const std::string relay = relay_trouble(board);
        const auto is_silent = [](const SeedRow& seed) { return seed.state == SeedState::silent; };
        // If several members fell silent together, the seeds are probably not the cause.
        const bool is_cut_off = had_neighbor_ && missed > 1 && std::ranges::all_of(seeds, is_silent);
        std::string text = had_neighbor_ ? "all neighbours are lost" : "this node is in no mesh yet";
        text += is_cut_off ? ": if they still run, this host is cut off from them, or they need a relay that is down; "
                             "it keeps trying: "
                           : ", and it keeps trying: ";
        const std::string& declined = stack.services()->uplink.refusal();
        text += declined.empty() ? troubles_of(seeds) : declined;
        if (!is_cut_off && declined.empty() && std::ranges::any_of(seeds, is_unexplained))
            text += relay.empty() ? kNewTicket : "; if it runs, a firewall may drop UDP on the way";
        if (std::ranges::any_of(seeds, is_silent)) text += relay;
        board.raise(telemetry::kNoNeighbor, {}, std::move(text), *alone_since_);
        return;
    }
    if (missed == 0) {
        board.clear(telemetry::kMeshLost);
        board.raise(telemetry::kNoNeighbor, {},
                    "this leaf knows no member that could be its parent; start it with --seed", *alone_since_);
        return;
    }
    const std::string members = std::to_string(missed) + (missed == 1 ? " member" : " members");
    board.raise(telemetry::kMeshLost, {},
                (had_neighbor_ ? "all neighbours were lost without a goodbye; this node keeps trying " + members
                               : "none of the " + members + " that this node knew before its start answers") +
                    "; if others still run, this host is cut off from them",
                *alone_since_);
}

void MeshHealth::judge_seeds(const std::vector<SeedRow>& seeds, HealthBoard& board, base::TimePoint now) const {
    for (const telemetry::HealthIssue& issue : board.issues())  // A removed issuer is no seed any more.
        if (const auto id = base::EndpointId::parse(issue.subject);
            id && std::ranges::count(seeds, *id, &SeedRow::id) == 0)
            clear_seed(*id, board);
    for (const SeedRow& seed : seeds) {
        const auto found = std::find_if(kSeedCodes.begin(), kSeedCodes.end(),
                                        [&](const auto& entry) { return entry.first == seed.state; });
        const bool missed = found != kSeedCodes.end() && now - *seed.missed_since >= kSeedGrace;
        if (!missed) {
            clear_seed(seed.id, board);
            continue;
        }
        clear_seed(seed.id, board, found->second);
        board.raise(found->second, seed.id.hex(), trouble_of(seed) + advice_for(seed.state), *seed.missed_since);
    }
}

}  // namespace grapevine::stack
