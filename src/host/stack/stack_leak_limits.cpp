// Leak limits: how many objects of each kind a stack may hold. Each check recomputes them from their owners' counts.

#include "host/stack/stack_impl.hpp"
#include "kernel/broadcast/message_store.hpp"
#include "kernel/directory/directory_types.hpp"
#include "kernel/membership/hyparview.hpp"
#include "kernel/node/directory_exchanges.hpp"
#include "kernel/node/gossip.hpp"
#include "net/paths/remembered.hpp"

namespace grapevine::stack {

namespace {

using telemetry::Kind;

// The allowance for incoming connections that this node does not need. A few are normal; many deserve an alarm.
constexpr std::uint64_t kUninvitedMax = 16;
constexpr std::uint64_t kStreamsEnding = 2;  // Per connection: finished, but not yet acknowledged or consumed.
constexpr base::Duration kLate = std::chrono::seconds(5);  // Slack, since deadlines are handled on wake-ups.
constexpr base::Duration kSuspicionAge = std::chrono::seconds(20);
constexpr base::Duration kMessageAge = std::chrono::seconds(30) + 2 * broadcast::kEvictionGrid;

std::uint64_t alive(const telemetry::Ledger& ledger, Kind kind) {
    return ledger[kind].alive();
}

void allow_gossip(telemetry::Allowances& out, std::uint64_t swarms) {
    const membership::Config views;
    out.set(Kind::gossip_swarm, node::kSwarmsMax);
    out.set(Kind::active_peer, swarms * views.active_view_max);
    out.set(Kind::passive_peer, swarms * views.passive_view_capacity);
    out.set(Kind::gossip_message, swarms * broadcast::kCachedMessagesMax, kMessageAge);
}

struct Watched {
    std::uint64_t meshes = 0;
    std::uint64_t members = 0;
};

void allow_mesh(telemetry::Allowances& out, std::uint64_t members, const Watched& watched) {
    const directory::Config bounds;
    out.set(Kind::directory_entry, members + watched.members);
    out.set(Kind::tombstone, bounds.tombstones_max * (1 + watched.meshes));
    out.set(Kind::suspicion, bounds.suspicions_max * (1 + watched.meshes), kSuspicionAge);
    out.set(Kind::remembered_peer, 2 * paths::RememberedConfig{}.peers_max);  // Members, and gateways.
    out.set(Kind::sync_session, node::kSyncsMax, transport::kMeshTurnsMax + kLate);
}

}  // namespace

telemetry::Allowances Stack::Impl::allowances() const {
    const std::uint64_t links = alive(ledger_, Kind::gossip_link);
    const std::uint64_t sessions = alive(ledger_, Kind::mesh_session);
    const std::uint64_t exchanges = alive(ledger_, Kind::mesh_exchange);
    const std::uint64_t asked = discovery_.connection ? 1 : 0;  // The address discovery connection.
    const std::uint64_t owned = links + sessions + app_.size() + asked;
    const base::Duration handshake = config_.quic.handshake_timeout + kLate;
    std::uint64_t streams = links_.streams() + exchanges + (streams_ ? streams_->size() : 0);
    streams += kStreamsEnding * alive(ledger_, Kind::connection);
    for (const auto& [ref, ledger_entry] : app_)
        if (const auto stats = endpoint_.stats(ref)) streams += stats->streams_open;
    // Allow for exchanges that are over here, but whose answers or resets the peer has not acknowledged.
    for (const quic::ConnectionRef ref : endpoint_.connections())
        if (endpoint_.unacknowledged_answers(ref) > 0 || endpoint_.last_received(ref).value_or(now_) + kLate < now_)
            streams += endpoint_.stats(ref)->streams_open;

    telemetry::Allowances out;
    out.set(Kind::connection, owned + alive(ledger_, Kind::handshake));
    out.set(Kind::handshake, config_.quic.limits.handshakes_max, handshake);
    out.set(Kind::dial, owned, handshake);
    out.set(Kind::stream, streams);
    out.set(Kind::send_queue, links_.peers());
    out.set(Kind::gossip_link, links_.links_to([this](const base::EndpointId& peer) { return node_.wants(peer); }) +
                                   links_.retiring() + kUninvitedMax);
    // Not based on the member count: visitors from other meshes and members just declared dead also have sessions.
    if (sessions_)
        out.set(Kind::mesh_session, 2 * sessions_->peers_in_touch(now_ - transport::kMeshIdle - kLate) + kUninvitedMax);
    out.set(Kind::app_connection, app_.size());
    out.set(Kind::mesh_exchange, sessions * config_.quic.limits.streams_bidi_max * 2, transport::kMeshTurnsMax + kLate);
    out.set(Kind::byte_stream, services_ ? services_->streams.own_streams() : 0);
    allow_gossip(out, alive(ledger_, Kind::gossip_swarm));
    if (config_.mesh)
        allow_mesh(out, node_.directory_size(),
                   {services_->watch.watches().size(), services_->watch.watches().entries()});
    return out;
}

void Stack::Impl::check_leaks(base::TimePoint now) {
    if (!leak_limits_.due(now)) return;
    // Skip the check if the process was stopped. The next on_deadline() removes the objects that expired meanwhile.
    const auto overdue = base::earliest(node_.next_deadline(), endpoint_.next_deadline());
    if (overdue && *overdue + kLate < now) return;
    telemetry::Census census;
    telemetry::add(census, ledger_);
    std::vector<telemetry::LimitChange> changes;
    leak_limits_.check(census, allowances(), now, changes);
    for (const auto& change : changes) {
        const auto* broken = std::get_if<LimitExceeded>(&change);
        if (broken != nullptr && config_.recorder != nullptr) telemetry::record(*config_.recorder, *broken);
        std::visit([this](const auto& event) { events_.emplace_back(event); }, change);
    }
}

}  // namespace grapevine::stack
