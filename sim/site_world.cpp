#include "sim/site_world.hpp"

#include <algorithm>

#include "paths/relay_addrs.hpp"
#include "sim/sites.hpp"
#include "stack/services.hpp"
#include "wire/admission.hpp"

namespace grapevine::sim {

namespace {

constexpr base::Duration kRefreshEvery = std::chrono::milliseconds(1800);  // As a Host samples its load.

std::size_t mesh_number(const ReachCase& reach, Role role) {
    return reach.meshes == Meshes::two && (role == kWorkerB || role == kGatewayB) ? 1 : 0;
}

std::string mesh_name(std::size_t number) {
    return "mesh" + std::to_string(number + 1);
}

}  // namespace

SiteWorld::Process::Process(const stack::Config& config, const base::SecretKey& key, base::Rng seeded,
                            std::vector<wire::RelayUrl> named, base::TimePoint now)
    : rng(seeded), stack(config, key, rng, ledger), plan(stack, std::move(named), now) {}

SiteWorld::SiteWorld(const ReachCase& reach, std::uint64_t seed, Listener listener)
    : reach_(reach), rng_(~seed), network_(reach, rng_), listener_(std::move(listener)) {
    while (keys_.size() < kRoles + 2U) {
        base::Bytes bytes(base::kIdBytes);
        rng_.fill(bytes);
        keys_.push_back(*base::SecretKey::from_seed(bytes));
    }
}

wire::EndpointAddr SiteWorld::seed_for(Role role) const {
    const Role seed = seed_of(reach_, role);
    if (reach_.seed != SeedForm::address) return *tickets_[seed];
    const bool is_near = site_of(reach_, seed) == site_of(reach_, role);
    const std::vector<base::SocketAddr> all = is_near ? network_.addrs(seed) : network_.outer_addrs(seed);
    wire::EndpointAddr addr{keys_[seed].id(), {}};
    addr.addrs.assign(all.begin(), all.end());
    return addr;
}

stack::Config SiteWorld::config_of(Role role) const {
    stack::Config config;
    node::MeshConfig& mesh = config.mesh.emplace();
    const std::size_t own = mesh_number(reach_, role);
    mesh.mesh = mesh_name(own);
    mesh.type = role == kWorkerA ? "a" : role == kWorkerB ? "b" : node::kGatewayType;
    mesh.started_unix_ms =
        kEpochMs + static_cast<std::uint64_t>(now_.time_since_epoch() / std::chrono::milliseconds(1));
    if (seed_of(reach_, role) != kRoles) (role == kGatewayB ? mesh.fabric_seeds : mesh.seeds).push_back(seed_for(role));
    if (reach_.access == Access::open) return config;
    const auto ticket = [&](std::size_t number, wire::AdmissionUse use) {
        const wire::AdmissionTicket fields{wire::kAdmissionVersion,   mesh_name(number), keys_[role].id(), use, {},
                                           kEpochMs / 1000 + 864'000, role + 1U};
        return wire::sign_ticket(keys_[kRoles + number], fields).envelope;
    };
    mesh.admission.authority = keys_[kRoles + own].id();
    mesh.admission.ticket = ticket(own, wire::AdmissionUse::member);
    if (reach_.meshes == Meshes::two)
        mesh.admission.visits[mesh_name(1 - own)] = ticket(1 - own, wire::AdmissionUse::visitor);
    return config;
}

void SiteWorld::start(Role role) {
    ++starts_[role];
    std::vector<wire::RelayUrl> named;
    if (names_relay(reach_, role)) named.push_back(kRelayApart);
    nodes_[role] = std::make_unique<Process>(config_of(role), keys_[role], rng_.fork(), std::move(named), now_);
    Process& node = *nodes_[role];
    const bool advertises = reach_.seed == SeedForm::advertised && role >= kGatewayA &&
                            spec_of(reach_, site_of(reach_, role), Phase::before).lets_in();
    std::vector<base::SocketAddr> announced = network_.addrs(role);
    node.stack.set_local_addrs(announced, now_);
    if (advertises) {
        const std::vector<base::SocketAddr> own = std::exchange(announced, network_.outer_addrs(role));
        // For the worker beside it, which no router would lead to the public address.
        if (reach_.gateway == GatewayPlace::inside && own.front() != announced.front())
            announced.push_back(own.front());
    }
    if (relay_server_of(reach_) == role) node.plan.serve(base::SocketAddr::v4(0, 0, 0, 0, SiteNetwork::kPort));
    node.stack.start(announced, now_);
    node.plan.set_addrs(announced);
    (void)node.stack.services()->delivery.serve("", {}, now_);
    turn(role);
    if (!tickets_[role]) tickets_[role] = node.stack.addr();
}

void SiteWorld::leave(Role role) {
    stack(role).leave(now_);
    turn(role);
}

void SiteWorld::crash(Role role) {
    ++starts_[role];
    nodes_[role].reset();
    break_links([&](Role, const Link& link) { return link.server == role; }, std::chrono::milliseconds(20));
}

void SiteWorld::at(base::TimePoint when, Role role, std::function<void()> action) {
    queue_.push(when, [this, role, start = starts_[role], action = std::move(action)] {
        if (starts_[role] != start || !runs(role)) return;
        action();
        turn(role);
    });
}

void SiteWorld::run_for(base::Duration time) {
    const base::TimePoint end = now_ + time;
    while (!queue_.empty() && queue_.next_at() <= end) {
        const auto event = queue_.pop();
        now_ = event.at;
        event.payload();
    }
    now_ = end;
}

void SiteWorld::turn(Role role) {
    Process& node = *nodes_[role];
    bool has_left = false;
    for (bool has_events = true; std::exchange(has_events, false);) {
        follow_plan(role);
        node.stack.flush(now_, [&](const quic::Transmit& batch) { send(role, batch); });
        while (auto event = node.stack.poll_event()) {
            has_events = true;
            has_left = has_left || std::holds_alternative<stack::Left>(*event);
            const bool is_news = std::holds_alternative<stack::DirectoryChanged>(*event);
            if (is_news && node.plan.candidate_links().empty()) node.refresh_at = now_;
            listener_(role, *event);
        }
    }
    if (has_left) return crash(role);
    node.health.check(node.stack, node.board, now_);
    const base::TimePoint due =
        std::max(now_, std::min(node.refresh_at, node.stack.next_deadline().value_or(node.refresh_at)));
    if (node.wake_at && *node.wake_at <= due) return;
    node.wake_at = due;
    at(due, role, [this, &node, due] {
        if (node.wake_at != due) return;
        node.wake_at.reset();
        if (const auto next = node.stack.next_deadline(); next && *next <= now_) node.stack.on_deadline(now_);
    });
}

void SiteWorld::follow_plan(Role role) {
    Process& node = *nodes_[role];
    if (node.refresh_at <= now_) {
        node.plan.refresh(now_);
        node.refresh_at = now_ + kRefreshEvery;
    }
    std::vector<wire::RelayUrl> reached_at;
    for (const wire::RelayUrl& url : node.plan.candidate_links())
        if (link_to(role, url).server && reached_at.size() < paths::kRelaysDialled) reached_at.push_back(url);
    if (std::exchange(node.reached_at, reached_at) != reached_at) node.plan.on_reached_at(reached_at, now_);
}

void SiteWorld::send(Role role, const quic::Transmit& batch) {
    const std::size_t piece = batch.segment_bytes == 0 ? batch.payload.size() : batch.segment_bytes;
    for (std::size_t at = 0; at < batch.payload.size(); at += piece) {
        const base::ByteView bytes = batch.payload.subspan(at, std::min(piece, batch.payload.size() - at));
        if (!paths::is_relayed(batch.remote))
            send_directly(role, batch, {bytes.begin(), bytes.end()});
        else if (const paths::RelayedPeer* peer = stack(role).relayed_peer(batch.remote))
            send_relayed(role, nodes_[role]->plan.link_of(peer->relay), peer->peer, {bytes.begin(), bytes.end()});
    }
}

void SiteWorld::send_directly(Role role, const quic::Transmit& batch, base::Bytes payload) {
    const std::uint16_t port =
        stack(role).side_ports().contains(batch.local.port) ? batch.local.port : SiteNetwork::kPort;
    const auto sent = network_.send(role, port, batch.remote, payload.size(), now_);
    if (!sent || batch.hop_limit != 0) return;
    queue_.push(sent->arrives_at, [this, left = *sent, payload = std::move(payload)] {
        SiteNetwork::Datagram datagram = left;
        const auto host = network_.arrive(datagram, payload.size(), now_);
        if (!host || !runs(*host)) return;
        if (datagram.to.port != SiteNetwork::kPort && !stack(*host).side_ports().contains(datagram.to.port)) return;
        stack(*host).on_datagram({datagram.to, datagram.from, quic::Ecn::not_ect, payload}, now_);
        turn(*host);
    });
}

}  // namespace grapevine::sim
