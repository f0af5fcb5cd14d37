#include "services/leaves/view.hpp"

#include <algorithm>
#include <tuple>

#include "base/hashes.hpp"
#include "net/paths/relay_addrs.hpp"
#include "services/admission/wire/admission.hpp"
#include "services/fabric/core/duty.hpp"

namespace grapevine::services::leaves {

namespace {

// The parts of a rank. Whoever serves a relay can be reached from everywhere, which matters most.
constexpr unsigned kServesRelay = 4, kKeeps = 2, kIssues = 1;
constexpr std::size_t kSpares = 2;

bool serves_relay(const wire::Digest& digest) {
    return std::ranges::any_of(digest.addrs, [&](const wire::TransportAddr& addr) {
        const auto* url = std::get_if<wire::RelayUrl>(&addr);
        const auto at = url != nullptr ? paths::address_of(*url) : std::nullopt;
        return at && std::ranges::count(digest.addrs, wire::TransportAddr(*at)) > 0;
    });
}

unsigned rank_by(const wire::Digest& digest) {
    const auto ticket = wire::read_ticket(digest.ticket);
    const bool keeps = !digest.holdings.keeps.empty() || !digest.holdings.retired.empty();
    return (serves_relay(digest) ? kServesRelay : 0) | (keeps ? kKeeps : 0) |
           (ticket && ticket->value.is_issuers_own() ? kIssues : 0);
}

auto used_by_leaves(const wire::Digest& digest) {
    return std::tie(digest.type, digest.started_unix_ms, digest.addrs, digest.ticket, digest.services, digest.holdings);
}

}  // namespace

View::View(const directory::Directory& directory, std::string fabric)
    : directory_(directory), fabric_(std::move(fabric)) {
    for (const auto& [id, entry] : directory.entries())
        on_changed(id);
}

void View::on_changed(const base::EndpointId& member) {
    const directory::Entry* entry = directory_.find(member);
    const unsigned rank = entry != nullptr ? rank_by(entry->digest()) : 0;
    const bool has_other_rank = rank != rank_of(member);
    rank == 0 ? void(hubs_.erase(member)) : void(hubs_[member] = rank);
    const bool may_enter =
        entry != nullptr && (entry->digest().type == wire::kGatewayType || members_.size() <= kSpares);
    is_outdated_ = is_outdated_ || has_other_rank || may_enter || members_.contains(member);
}

unsigned View::rank_of(const base::EndpointId& member) const {
    const auto hub = hubs_.find(member);
    return hub == hubs_.end() ? 0 : hub->second;
}

bool View::is_outranked_by(const base::EndpointId& member) const {
    return (rank_of(member) & ~kIssues) > (rank_of(directory_.self()) & ~kIssues);
}

std::set<base::EndpointId> View::choose() const {
    std::set<base::EndpointId> chosen{directory_.self()};
    for (const base::EndpointId& gateway : fabric::on_duty(fabric_, directory_.of_type(wire::kGatewayType)))
        chosen.insert(gateway);
    // Issuers come first, so that members cannot crowd them out by keeping events. Present ones stay.
    std::vector<std::tuple<bool, unsigned, bool, base::EndpointId>> ranked;
    for (const auto& [id, rank] : hubs_)
        if (id != directory_.self()) ranked.emplace_back((rank & kIssues) != 0, rank, members_.contains(id), id);
    std::ranges::sort(ranked, std::greater<>());
    for (const auto& hub : ranked)
        if (chosen.size() < wire::kViewMax) chosen.insert(std::get<base::EndpointId>(hub));
    if (!ranked.empty()) return chosen;
    // The longest-running members are the least likely to go.
    std::vector<std::pair<std::uint64_t, base::EndpointId>> by_start;
    for (const auto& [id, entry] : directory_.entries())
        if (!chosen.contains(id)) by_start.emplace_back(members_.contains(id) ? 0 : entry.digest().started_unix_ms, id);
    std::ranges::sort(by_start);
    for (const auto& [started, id] : by_start)
        if (chosen.size() <= kSpares) chosen.insert(id);
    return chosen;
}

std::vector<wire::LeafFrame> View::update() {
    is_outdated_ = false;
    const std::set<base::EndpointId> chosen = choose();
    std::vector<wire::LeafFrame> frames;
    std::erase_if(members_, [&](const auto& member) {
        if (!chosen.contains(member.first)) frames.emplace_back(wire::Unlisted{member.first});
        return !chosen.contains(member.first);
    });
    for (const base::EndpointId& id : chosen) {
        const directory::Entry* entry = directory_.find(id);
        if (entry == nullptr) continue;
        const auto [told, is_new] = members_.try_emplace(id, entry->digest());
        if (!is_new && used_by_leaves(told->second) == used_by_leaves(entry->digest())) continue;
        told->second = entry->digest();
        frames.emplace_back(wire::SignedUpdate{entry->envelope()});
    }
    return frames;
}

std::vector<base::Bytes> View::digests() const {
    std::vector<base::Bytes> digests;
    for (const auto& [id, told] : members_)
        if (const directory::Entry* entry = directory_.find(id)) digests.push_back(entry->envelope());
    return digests;
}

std::vector<base::EndpointId> View::parents_for(const base::EndpointId& leaf) const {
    base::SipKey key{};
    std::copy_n(leaf.bytes.begin(), key.size(), key.begin());
    std::vector<base::EndpointId> parents;
    for (const auto& [id, told] : members_)
        if (id == directory_.self() || (rank_of(id) & kServesRelay) != 0) parents.push_back(id);
    std::ranges::sort(parents, std::greater<>(), [&](const base::EndpointId& id) {
        return std::pair(rank_of(id) & ~kIssues, base::siphash(key, id.view()));
    });
    return parents;
}

}  // namespace grapevine::services::leaves
