// The lifecycle of a node's process in a StackWorld. It follows the same order as NodeStart and host::Host.

#include <utility>

#include "base/overloaded.hpp"
#include "host/stack/services.hpp"
#include "tools/sim/stack_world.hpp"

namespace grapevine::sim {

namespace {

using services::topics::DiskOp;

constexpr base::Duration kDiskTime = std::chrono::milliseconds(3);  // A sync on a solid-state disk.

}  // namespace

base::Result<stack::NetworkState> StackWorld::load_config(std::size_t node, stack::Config& config) {
    Installation& own = installed(node);
    config.mesh = mesh_config(node);
    config.recorder = recorder(node);
    if (!config.mesh) return {};
    stack::MeshConfig& mesh = *config.mesh;
    std::ranges::copy(own.seeds, std::back_inserter(mesh.seeds));
    mesh.fabric_seeds = own.fabric_seeds;
    config.topics = own.topics;
    config.topics.has_disk = own.disk.has_value();
    own.admission.mesh = mesh.mesh;
    own.admission.type = mesh.type;
    base::Result<stack::NetworkState> loaded = stack::NetworkState{id(node), mesh.mesh, mesh.fabric, {}, {}};
    if (!own.application.empty() && !(own.disk && stack::read_saved_ticket(*own.disk))) {
        mesh.admission.authority = *base::EndpointId::parse(own.admission.authority);
        mesh.admission.application = own.application;
    } else {
        const auto warn = [&](const std::string& line) { note("node " + std::to_string(node) + ": " + line); };
        loaded = stack::load_state(id(node), own.admission, own.disk ? &*own.disk : nullptr, mesh, warn);
    }
    mesh.admission.wall = [this, node](base::TimePoint) { return wall(node); };
    if (own.disk)
        mesh.admission.keep = [&own](std::string_view name, base::ByteView value) {
            return stack::write_stored(*own.disk, name, value);
        };
    return loaded;
}

void StackWorld::boot(std::size_t node) {
    processes_.resize(size());
    Machine& m = machine(node);
    if (const auto one = hostiles_.find(node); one != hostiles_.end()) {
        one->second.process = std::make_unique<HostilePeer>(*one->second.campaign, m.key, m.addr, *m.ledger);
        return;
    }
    Installation& own = installed(node);
    stack::Config config;
    const auto loaded = load_config(node, config);
    own.start_error = loaded ? "" : loaded.error().message;
    if (!loaded) return crash(node, Host::answers);
    if (configure_) configure_(node, config);
    if (own.serves_relay) config.quic.alpns.emplace_back(quic::kAddressDiscoveryAlpn);

    processes_[node] =
        std::make_unique<HostProcess>(config, m.key, *m.rng, *m.ledger, named_relays(node), [this] { return now(); });
    HostProcess& process = *processes_[node];
    if (own.serves_relay) process.plan.serve(base::SocketAddr::v4(0, 0, 0, 0, m.addr.port));
    const std::vector<base::SocketAddr> announced = own.advertise.empty() ? sockets(node) : own.advertise;
    process.stack.set_local_addrs(sockets(node), now());
    process.stack.start(announced, now());
    while (auto event = process.stack.poll_event())
        if (const auto* op = stack::report_in<DiskOp, stack::EventReport>(*event))
            process.stack.services()->topics.on_disk(own.disk->execute(*op), now());
        else
            process.early_events.push_back(std::move(*event));
    process.plan.set_addrs(announced);
    if (own.disk)
        process.state.emplace(
            stack::StateWriter::Parts{*own.disk, process.stack, process.health, [this, node] { return sockets(node); }},
            own.admission, *loaded, now());
    if (m.spec.swarm) {
        const auto status = process.stack.join_swarm(*m.spec.swarm, seed_addrs(node), now());
        if (!status) fault("node " + std::to_string(node) + " cannot join its swarm: " + status.error().message);
    }
    settle(node);
}

// After a graceful leave, pending disk writes complete. A crash tears the write in progress.
void StackWorld::destroy(std::size_t node) {
    if (hostiles_.contains(node)) hostiles_[node].process.reset();
    const std::unique_ptr<HostProcess> process = std::move(processes_[node]);
    if (!process) return;
    for (DiskOp& op : process->disk_queue) {
        if (!process->has_left) op.data.resize(rng().index(op.data.size() + 1));
        (void)installed(node).disk->execute(op);
        if (!process->has_left) break;
    }
    for (const auto& [url, connection] : process->relays)
        if (connection.host) relay_clients_[{*connection.host, id(node)}].erase(connection.number);
    if (installed(node).serves_relay) tell_clients_of(node);
}

void StackWorld::say_goodbye(std::size_t node) {
    if (auto& state = processes_[node]->state) state->close(now());
    *machine(node).ends_at += services::topics::kHandOverMax;
    stack(node).leave(now());
    settle(node);
}

void StackWorld::tell_address(std::size_t node) {
    stack(node).set_local_addrs(sockets(node), now());
    stack(node).set_addrs(sockets(node), now());
    processes_[node]->plan.set_addrs(sockets(node));
    settle(node);
}

void StackWorld::settle(std::size_t node) {
    const auto send = [&](const quic::Transmit& batch) { send_batch(node, batch); };
    if (HostilePeer* peer = hostile(node)) return peer->flush(now(), send);
    HostProcess& process = *processes_[node];
    const std::uint64_t sent = machine(node).counters.sent;
    if (process.state) process.state->on_deadline(now());
    if (process.admission_health) process.admission_health->forget_old_refusal();
    if (spec(node).mesh) process.mesh_health.check(process.stack, process.health, now());
    for (; !process.early_events.empty(); process.early_events.pop_front())
        on_stack_event(node, process.early_events.front());
    std::size_t events = 0;
    for (bool has_news = true; std::exchange(has_news, false);) {
        follow_relay_plan(node);
        process.stack.flush(now(), send);
        while (auto event = process.stack.poll_event()) {
            has_news = ++events <= kEffortMax.events;
            on_stack_event(node, *event);
        }
    }
    weigh(node, events, static_cast<std::size_t>(machine(node).counters.sent - sent));
    if (process.has_left) machine(node).ends_at = now();
}

void StackWorld::run_disk(std::size_t node) {
    for (const DiskOp& op : std::exchange(processes_[node]->disk_queue, {}))
        stack(node).services()->topics.on_disk(installed(node).disk->execute(op), now());
}

void StackWorld::on_stack_event(std::size_t node, stack::Event& event) {
    HostProcess& process = *processes_[node];
    if (auto* op = stack::report_in<DiskOp, stack::EventReport>(event)) {
        if (process.disk_queue.empty()) later(kDiskTime, node, [this, node] { run_disk(node); });
        return process.disk_queue.push_back(std::move(*op));
    }
    if (const auto* trouble = stack::report_in<services::topics::LogTrouble, stack::EventReport>(event))
        stack::note_trouble(*trouble, process.health, now());
    if (process.state) process.state->on_event(event, now());
    if (process.admission_health) process.admission_health->on_event(event);
    if (std::holds_alternative<stack::DirectoryChanged>(event) && process.plan.candidate_links().empty())
        process.refresh_at = now();
    if (listen_) listen_(node, event);
    std::visit(base::Overloaded{
                   [&](stack::Left&) { process.has_left = true; },
                   [&](stack::LimitExceeded& e) {
                       const bool of_peers =
                           e.kind == telemetry::Kind::gossip_link || e.kind == telemetry::Kind::mesh_session;
                       if (of_peers && !hostiles_.empty()) return;
                       fault("node " + std::to_string(node) + " exceeded a leak limit: " + telemetry::describe(e));
                   },
                   [&](auto& e) {
                       if constexpr (std::is_constructible_v<Report, decltype(std::move(e))>)
                           report(node, std::move(e));
                   },
               },
               event);
}

}  // namespace grapevine::sim
