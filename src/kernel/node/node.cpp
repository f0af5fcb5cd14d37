#include "kernel/node/node.hpp"

#include <algorithm>
#include <exception>
#include <utility>

#include "base/assert.hpp"
#include "base/overloaded.hpp"

namespace grapevine::node {

using base::Overloaded;

namespace {

// Histogram buckets for hop counts. A HyParView overlay of a thousand nodes has a diameter of about five.
constexpr double kHopBounds[] = {0, 1, 2, 3, 4, 5, 6, 8, 10, 15};

GossipConfig gossip_config(const Config& config) {
    GossipConfig gossip;
    gossip.swarm.membership.source_of = config.source_of;
    if (!config.mesh) return gossip;
    gossip.mesh_swarm = Node::swarm_of_mesh(config.mesh->mesh);
    gossip.swarm.membership.shuffle_interval = kProbesPerRandomProbe * config.mesh->probe_interval;
    return gossip;
}

paths::LinkMonitorConfig monitor_config(const Config& config) {
    paths::LinkMonitorConfig monitor{.rtt_of = config.rtt_of};
    if (config.mesh) monitor.period = config.mesh->probe_interval;
    return monitor;
}

}  // namespace

Node::Node(const Config& config, const base::SecretKey& key, base::Rng& rng, telemetry::Ledger& ledger, Effects& out)
    : self_(key.id()),
      tracer_(
          config.recorder, self_, [this](const base::EndpointId& id) { return label_of(id); }, config.rtt_of),
      delivery_hops_(kHopBounds),
      recorder_(config.recorder),
      rng_(rng),
      ledger_(ledger),
      limits_(RateConfig{.peers_max = RateConfig{}.peers_max + kLeavesMax}),
      gossip_(key.id(), gossip_config(config), rng, ledger),
      book_(paths::AddressBookConfig{}),
      monitor_(monitor_config(config)),
      ports_for_(config.ports_for),
      work_(out) {
    if (config.mesh) mesh_ = std::make_unique<MeshPart>(*config.mesh, key, *this);
}

Node::~Node() = default;

// Timer lag is measured on every input, because after a stall packets may be handled before the timer.
void Node::begin_input(base::TimePoint now) {
    if (inputs_++ > 0) return;
    if (is_deadline_known_ && deadline_) health_.on_timer_lag(now - std::max(*deadline_, now_.time()), now);
    is_deadline_known_ = false;
    now_ = health_.at(now);
    ledger_.set_now(now);
    moment_.emplace(tracer_);
}

void Node::end_input() {
    if (inputs_ == 1 && std::uncaught_exceptions() == 0) run(Bound::at_once);
    if (--inputs_ > 0) return;
    moment_.reset();
    is_deadline_known_ = false;
}

void Node::run(Bound bound) {
    work_.post(tracer_.cause());
    for (std::size_t done = 0; !work_.empty() && (bound == Bound::none || done < kWorkAtOnce); ++done) {
        work_.run_first([this](auto& wanted, const Tracer::Cause& cause) {
            const auto step = tracer_.resume(cause);
            carry_out(wanted);
            work_.post(tracer_.cause());
        });
    }
    work_at_ = work_.empty() ? std::nullopt : std::optional(now_ + kWorkPause);
}

void Node::run_pending(base::TimePoint now) {
    if (inputs_ > 0) return;
    work_.post(tracer_.cause());
    if (!work_.empty()) const Input input(*this, now);
}

void Node::on_new_address(base::TimePoint now) {
    if (left_) return;
    const Input input(*this, now);
    paths::SeedEffects effects;
    for (auto& [swarm, seeds] : swarm_seeds_) {
        seeds.on_new_address(now_, effects);
        post_seeds(swarm, effects);
    }
    if (!mesh_) return;
    mesh_->remembered.on_new_address(now_);
    mesh_->seeds.on_new_address(now_, effects);
    post_seeds(mesh_->swarm, effects);
}

void Node::on_link_lost(const base::EndpointId& peer, LinkEnd end, std::string_view reason, base::TimePoint now) {
    dialled_.erase(peer);
    if (left_) return;
    const Input input(*this, now);
    if (end == LinkEnd::lost && is_neighbor(peer)) accuse(peer, wire::AccusationReason::connection_lost);
    let_go(peer);
    gossip_.on_peer_disconnected(peer, now_, work_.gossip);
    work_.post(tracer_.cause());  // Queue the gossip effects before the seed retries, which depend on them.
    for (const base::SwarmId& swarm : gossip_.swarms())
        retry_seed(swarm, peer, std::string(reason));
}

void Node::let_go(const base::EndpointId& peer) {
    if (gate_ != nullptr) gate_->on_link_gone(peer);
}

void Node::carry_out(paths::LinkEffects& effects) {
    for (const auto& effect : effects)
        std::visit(Overloaded{
                       [&](const paths::Probe& e) { work_.tell(ProbePeer{e.peer}); },
                       [&](const paths::Silent& e) { on_silent(e); },
                       [&](const paths::Recovered& e) { silent_until_.erase(e.peer); },
                   },
                   effect);
}

void Node::on_silent(const paths::Silent& silent) {
    if (silent.hears_nobody) health_.on_isolated(now_);
    silent_until_[silent.peer] = now_ + kSilenceMax;
    const auto reason = silent.cause == paths::SilenceCause::unreachable ? wire::AccusationReason::unreachable
                                                                         : wire::AccusationReason::silent;
    accuse(silent.peer, reason);
    const auto neighbors = mesh_neighbors();
    const bool of_mesh = std::find(neighbors.begin(), neighbors.end(), silent.peer) != neighbors.end();
    if (mesh_ && of_mesh) replace_neighbor(silent.peer);
}

// Closes the peer's link, and reports it as disconnected to every swarm.
void Node::abandon(const base::EndpointId& peer) {
    monitor_.link_down(peer);
    silent_until_.erase(peer);
    let_go(peer);
    work_.tell(AbandonPeer{peer});
    gossip_.on_peer_disconnected(peer, now_, work_.gossip);
}

void Node::on_deadline(base::TimePoint now) {
    if (left_) return;
    const Input input(*this, now);
    monitor_.on_deadline(now_, work_.links);
    gossip_.on_deadline(now_, work_.gossip);
    std::vector<base::EndpointId> given_up;
    for (const auto& [peer, until] : silent_until_)
        if (until <= now_) given_up.push_back(peer);
    for (const auto& peer : given_up)
        abandon(peer);
    for (auto& [swarm, seeds] : swarm_seeds_) {
        paths::SeedEffects effects;
        seeds.on_deadline(now_, effects);
        post_seeds(swarm, effects);
    }
    if (mesh_) mesh_deadline();
}

std::optional<base::TimePoint> Node::find_deadline() const {
    if (left_) return std::nullopt;
    auto deadline = base::earliest(gossip_.next_deadline(), monitor_.next_deadline());
    deadline = base::earliest(deadline, work_at_);
    for (const auto& [peer, until] : silent_until_)
        deadline = base::earliest(deadline, until);
    for (const auto& [swarm, seeds] : swarm_seeds_)
        deadline = base::earliest(deadline, seeds.next_deadline());
    if (!mesh_) return deadline;
    deadline = base::earliest(deadline, mesh_->refill.next_deadline());
    deadline = base::earliest(deadline, mesh_->directory.next_deadline());
    deadline = base::earliest(deadline, mesh_->seeds.next_deadline());
    for (const Service* service : mesh_->services)
        deadline = base::earliest(deadline, service->next_deadline());
    return mesh_->parent.empty() ? base::earliest(deadline, mesh_->remembered.next_deadline()) : deadline;
}

std::optional<base::TimePoint> Node::next_deadline() const {
    if (!std::exchange(is_deadline_known_, true)) deadline_ = find_deadline();
#ifndef NDEBUG
    GRAPEVINE_ASSERT(deadline_ == find_deadline(), "only inputs move the deadline");
#endif
    return deadline_;
}

void Node::start(const std::vector<base::SocketAddr>& addrs, base::TimePoint now) {
    const Input input(*this, now);
    set_addrs(addrs, now);
    if (mesh_) start_mesh();
}

void Node::drain(base::TimePoint now) {
    if (!mesh_) return;
    const Input input(*this, now);
    for (auto service = mesh_->services.rbegin(); service != mesh_->services.rend(); ++service) {
        (*service)->on_drain();
        run_queued();
    }
}

bool Node::is_busy() const {
    return mesh_ && std::ranges::any_of(mesh_->services, &Service::is_busy);
}

bool Node::is_handing_over() const {
    return mesh_ && std::ranges::any_of(mesh_->services, &Service::is_handing_over);
}

// Sends the leaving digest first, while this node is still in its swarms.
void Node::leave(base::TimePoint now) {
    if (left_) return;
    const Input input(*this, now);
    if (mesh_) {
        for (auto service = mesh_->services.rbegin(); service != mesh_->services.rend(); ++service) {
            (*service)->on_leave();
            run_queued();
        }
        directory::Effects last;
        mesh_->directory.leave(now_, last);
        say_to_lazy(last);
        work_.post(DirectoryWork{std::move(last), {}}, tracer_.cause());
        run_queued();
    }
    for (const auto& swarm : gossip_.swarms())
        gossip_.leave(swarm, now_, work_.gossip);
    run_queued();
    left_ = true;
    tracer_.end_all("the node left");
}

void Node::on_link_up(const base::EndpointId& peer, std::optional<base::SocketAddr> remote, base::TimePoint now) {
    if (mesh_ && !left_ && !is_leaf() && is_mesh_neighbor(peer)) {
        const Input input(*this, now);
        mesh_->exchanges.on_link_changed(peer, now_);
    }
    if (remote)
        dialled_.insert(peer);
    else
        dialled_.erase(peer);
    const auto known = remote ? book_.relays().transport_addr(*remote) : std::nullopt;
    if (!known) return;
    const wire::TransportAddr& addr = *known;
    book_.learn(peer, std::span(&addr, 1), paths::AddressSource::observed, now);
    book_.succeeded(peer, addr, now);
}

void Node::on_peer_elsewhere(const base::EndpointId& peer, base::TimePoint now) {
    if (!mesh_ || left_) return;
    const Input input(*this, now);
    mesh_->exchanges.on_sends_elsewhere(peer, now);
}

void Node::on_link_went_back(const base::EndpointId& peer, base::TimePoint now) {
    if (!mesh_ || left_ || !is_neighbor(peer)) return;
    const Input input(*this, now);
    echo_digest(peer);
    mesh_->exchanges.on_link_changed(peer, now_);
}

void Node::on_unreachable(const base::EndpointId& peer, base::TimePoint now) {
    if (left_) return;
    const Input input(*this, now);
    monitor_.unreachable(peer, now_, work_.links);
}

void Node::heard(const base::EndpointId& peer, base::TimePoint at, base::TimePoint now) {
    const Input input(*this, now);
    monitor_.heard(peer, at);
    if (mesh_ && !left_) mesh_->directory.on_neighbor_heard(peer, at, work_.directory);
}

std::vector<base::EndpointId> Node::monitored() const {
    std::vector<base::EndpointId> peers;
    monitor_.for_each([&](const base::EndpointId& peer) { peers.push_back(peer); });
    return peers;
}

}  // namespace grapevine::node
