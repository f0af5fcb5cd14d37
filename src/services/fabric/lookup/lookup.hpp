#pragma once

// The lookup service: finds the nodes of other meshes by name. On gateways it also takes part in the fabric's backbone,
// and answers the lookups of others. It connects the two cores of mesh_fabric.hpp to the kernel: the backbone to its
// gossip swarm, and the resolver to the frames Resolve and Resolved.

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <variant>
#include <vector>

#include "kernel/node/kernel.hpp"
#include "kernel/node/known_relays.hpp"
#include "services/common/credentials.hpp"
#include "services/common/delivery_spans.hpp"
#include "services/common/lookups.hpp"
#include "services/fabric/lookup/lookup_events.hpp"
#include "services/fabric/lookup/mesh_fabric.hpp"

namespace grapevine::services {

class Lookup final : public node::Service, public Lookups {
public:
    Lookup(const node::Context& context, node::Overlay& overlay, Credentials& credentials, Locator& locator,
           DeliverySpans& spans, std::function<void(FabricReport)> report);

    // Looks up "mesh.type" or "mesh.type.digits" in any mesh, or an id in this mesh. By the deadline, and possibly at
    // once, it calls `done` if that is set, and otherwise reports one fabric::Done.
    fabric::QueryId ask(std::string_view name, base::TimePoint deadline, base::TimePoint now, OnDone done = nullptr,
                        Locator::Reuse reuse = Locator::Reuse::usual);

    void find(std::string_view name, Traced traced, OnDone done) override;
    // Like find(), but bypasses the cache, for a peer that stopped responding. Returns false if it is not cached.
    bool find_again(const base::EndpointId& peer, OnDone done);
    void forget(const base::EndpointId& peer) override {
        fabric_.resolver().forget(peer);
        locator_.forget(peer);
    }
    [[nodiscard]] Locator& locator() override { return locator_; }
    [[nodiscard]] const fabric::Backbone& backbone() const override { return fabric_.backbone(); }
    void on_backbone_change(std::function<void(const fabric::Effects&)> listener) override {
        listeners_.push_back(std::move(listener));
    }

    // The other known meshes, and the cached lookups of their members.
    [[nodiscard]] std::vector<fabric::MeshRow> meshes(base::TimePoint now) const { return backbone().snapshot(now); }
    [[nodiscard]] std::vector<fabric::CacheRow> cache(base::TimePoint now) const {
        return fabric_.resolver().cache(now);
    }
    // The gateways to contact after a restart.
    [[nodiscard]] std::vector<paths::KnownPeer> known_gateways(base::TimePoint now) const {
        return fabric_.known_gateways(now);
    }
    // On a gateway, returns the relays of other meshes' gateways, except closed meshes that it may not visit.
    [[nodiscard]] std::vector<node::KnownRelay> relays_of_others() const;
    // Returns the unresponsive fabric seeds, if this gateway is on duty and has no neighbour from another mesh.
    [[nodiscard]] std::vector<paths::SeedProgress> missed_seeds() const;

private:
    void on_start() override;
    void on_deadline(base::Now now, node::Work& work) override;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const override { return fabric_.next_deadline(); }
    void on_leave() override { fabric_.resolver().end_all(kernel_.now(), resolver_wants_); }
    void add_counters(std::vector<node::NamedCounter>& counters) const override;
    void on_refused(const base::EndpointId& peer, const wire::Refused& refusal) override;
    [[nodiscard]] directory::ValidationResult validate_gossip(base::ByteView content) override;
    [[nodiscard]] std::optional<node::Terms> terms(const wire::MeshFrame& frame) const override;
    void on_frame(const node::Peer& from, node::ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint now,
                  node::Work& work) override;
    void on_exchange_over(const base::EndpointId& peer, node::ExchangeId exchange, std::string_view error,
                          base::TimePoint now, node::Work& work) override;
    void on_directory_changed(const directory::Effects& changes) override;
    void on_gossip(const broadcast::Deliver& message) override;
    void on_swarm_neighbor(const base::EndpointId& peer, node::NeighborChange change) override;

    [[nodiscard]] fabric::QueryId next_query() { return fabric::QueryId{++last_query_}; }
    void refresh();
    // Calls `then` once the contacts have the nodes with this name, which is at once if no leaves are involved.
    void with_leaves(std::string_view name, Locator::Reuse reuse, std::optional<base::TimePoint> deadline,
                     const Locator::OnDone& then);
    void join_backbone(const std::vector<wire::EndpointAddr>& peers);
    void carry_out(fabric::Effects& effects);
    void carry_out(fabric::ResolverEffects& effects);
    void send(fabric::SendQuery& query);
    void send(fabric::Answer& answer);
    void drop(fabric::TryId query);
    void on_done(fabric::Done& done);

    node::Kernel& kernel_;
    node::Work& work_;
    const node::MeshConfig& config_;
    const directory::Directory& directory_;
    node::Overlay& overlay_;
    Credentials& credentials_;
    Locator& locator_;
    DeliverySpans& spans_;
    std::function<void(FabricReport)> report_;
    MeshFabric fabric_;
    node::Outputs<fabric::Effects> backbone_wants_;
    node::Outputs<fabric::ResolverEffects> resolver_wants_;
    std::vector<std::function<void(const fabric::Effects&)>> listeners_;
    std::map<fabric::QueryId, OnDone> waiting_;  // Bounded by the resolver's limit on open lookups.
    std::map<node::ExchangeId, fabric::TryId> ours_;
    std::map<fabric::TryId, node::ExchangeId> by_try_;
    std::map<node::ExchangeId, Locator::Completeness> theirs_;  // Peers' queries not yet answered.
    std::uint64_t last_query_ = 0;
    std::uint64_t served_ = 0;
};

}  // namespace grapevine::services
