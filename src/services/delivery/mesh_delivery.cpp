#include "services/delivery/mesh_delivery.hpp"

#include <algorithm>

#include "kernel/wire/names.hpp"
#include "services/fabric/wire/watch.hpp"
#include "services/topics/wire/event_holders.hpp"

namespace grapevine::services {

namespace {

tl::unexpected<delivery::ResolveFailure> fails(delivery::ResolveFailure failure) {
    return tl::unexpected<delivery::ResolveFailure>(failure);
}

}  // namespace

bool is_over_budget(const wire::Load& load) {
    const auto over = [](std::uint32_t used, std::uint32_t budget) { return budget > 0 && used > budget; };
    return over(load.cpu_millicores, load.cpu_budget_millicores) || over(load.memory_kib, load.memory_budget_kib);
}

// Limits the nodes tried for an unadvertised service. Each costs a handshake, and a client may retry indefinitely.
constexpr std::size_t kAskedWithoutOfferMax = 4;

bool offers(const wire::Digest& digest, std::optional<std::string_view> service) {
    return !service || std::ranges::count(digest.services, *service) > 0;
}

MeshDelivery::MeshDelivery(const directory::Directory& directory, delivery::Incarnation incarnation, base::Rng& rng)
    : directory_(directory),
      incarnation_(incarnation),
      outbox_(delivery::OutboxConfig{}, incarnation, rng),
      inbox_(delivery::InboxConfig{}) {}

void MeshDelivery::on_left(const base::EndpointId& peer, base::TimePoint now) {
    if (peer != directory_.self() && outbox_.size_at(peer) > 0) parted_.emplace(peer, now + kGoodbyeMax);
}

std::vector<base::EndpointId> MeshDelivery::take_parted(base::TimePoint now) {
    std::vector<base::EndpointId> over;
    for (const auto& [peer, until] : parted_)
        if (until <= now) over.push_back(peer);
    for (const auto& peer : over)
        parted_.erase(peer);
    return over;
}

std::optional<base::TimePoint> MeshDelivery::next_deadline() const {
    auto next = base::earliest(outbox_.next_deadline(), inbox_.next_deadline());
    for (const auto& [peer, until] : parted_)
        next = base::earliest(next, until);
    return next;
}

delivery::Fitness MeshDelivery::standing(const base::EndpointId& id) const {
    if (directory_.is_suspected(id)) return delivery::Fitness::suspected;
    const auto* entry = directory_.find(id);
    return entry != nullptr && is_over_budget(entry->digest().load) ? delivery::Fitness::over_budget
                                                                    : delivery::Fitness::good;
}

delivery::Resolution MeshDelivery::pinned(const std::string& name, delivery::Resolution found) {
    const auto parts = wire::split_name(name);
    if (!parts || parts->digits.empty() || !found || found->size() != 1) return found;
    const auto [pin, is_new] = pins_.try_emplace(name, found->front().id);
    if (pin->second != found->front().id) return fails(delivery::ResolveFailure::ambiguous);
    if (const auto oldest = is_new ? pinned_in_order_.push_drop_oldest(name) : std::nullopt) pins_.erase(*oldest);
    return found;
}

delivery::Resolution MeshDelivery::candidates(std::string_view name, std::optional<std::string_view> service) const {
    if (wire::is_reserved_name(name))
        if (const auto gateway = base::EndpointId::parse(name.substr(0, name.find('#'))))
            return std::vector<delivery::Candidate>{{*gateway, delivery::Fitness::good}};
    if (name.find('.') == std::string_view::npos) {
        const auto id = base::EndpointId::parse(name);
        if (!id) return fails(delivery::ResolveFailure::no_such_node);
        return std::vector<delivery::Candidate>{{*id, standing(*id)}};
    }
    const auto parts = wire::split_name(name);
    if (!parts) return fails(delivery::ResolveFailure::no_such_node);
    std::vector<base::EndpointId> ids;
    if (parts->digits.empty()) {
        ids = directory_.of_type(parts->type);
        const auto lacks_it = [&, wanted = service](const auto& id) {
            const directory::Entry* entry = directory_.find(id);
            return entry == nullptr || !offers(entry->digest(), wanted);
        };
        // An advertisement takes up to a gossip interval to arrive. So if no node advertises the service, try a few.
        if (service && !std::ranges::all_of(ids, lacks_it)) {
            std::erase_if(ids, lacks_it);
        } else if (service) {
            std::ranges::stable_partition(ids,
                                          [this](const auto& id) { return standing(id) == delivery::Fitness::good; });
            ids.resize(std::min(ids.size(), kAskedWithoutOfferMax));
        }
    } else {
        const auto found = directory_.resolve(name);
        if (std::holds_alternative<directory::AmbiguousName>(found)) return fails(delivery::ResolveFailure::ambiguous);
        if (const auto* id = std::get_if<base::EndpointId>(&found)) ids.push_back(*id);
    }
    if (ids.empty()) return fails(delivery::ResolveFailure::no_such_node);
    std::vector<delivery::Candidate> candidates;
    candidates.reserve(ids.size());
    for (const auto& id : ids)
        candidates.push_back({id, standing(id)});
    return candidates;
}

}  // namespace grapevine::services
