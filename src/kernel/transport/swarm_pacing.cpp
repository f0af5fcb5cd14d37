#include "kernel/transport/swarm_pacing.hpp"

namespace grapevine::transport {

void SwarmPacing::on_written(const SwarmStream& stream, std::size_t taken, std::size_t waiting, base::TimePoint now) {
    if (waiting == 0) return forget(stream);
    if (behind_.contains(stream)) return;
    Full& full = full_.try_emplace(stream, Full{now}).first->second;
    full.taken += taken;
    if (full.taken >= kProgressBytes) full = {now};
}

// A queue overflow marks the stream as behind, even before kStallMax has passed.
void SwarmPacing::on_missed(const SwarmStream& stream) {
    fall_behind(stream);
    ++behind_[stream];
}

void SwarmPacing::fall_behind(const SwarmStream& stream) {
    full_.erase(stream);
    if (behind_.try_emplace(stream, 0).second) reports_.emplace_back(SwarmPeerBehind{stream.swarm, stream.peer});
}

SwarmPacing::Behind::iterator SwarmPacing::end(Behind::iterator stream) {
    reports_.emplace_back(SwarmPeerMissed{stream->first.swarm, stream->first.peer, stream->second});
    return behind_.erase(stream);
}

void SwarmPacing::forget(const SwarmStream& stream) {
    full_.erase(stream);
    if (const auto it = behind_.find(stream); it != behind_.end()) end(it);
}

void SwarmPacing::forget(quic::ConnectionRef connection) {
    std::erase_if(full_, [&](const auto& entry) { return entry.first.connection == connection; });
    for (auto it = behind_.begin(); it != behind_.end();)
        it = it->first.connection == connection ? end(it) : std::next(it);
}

bool SwarmPacing::has_room(const base::SwarmId& swarm) const {
    const auto first = full_.lower_bound(SwarmStream{swarm, {}, {}});
    return first == full_.end() || first->first.swarm != swarm;
}

bool SwarmPacing::has_room_for(const base::SwarmId& swarm, const base::EndpointId& sender) const {
    for (auto it = full_.lower_bound(SwarmStream{swarm, {}, {}}); it != full_.end() && it->first.swarm == swarm; ++it)
        if (it->first.peer != sender) return false;
    return true;
}

bool SwarmPacing::may_broadcast(const base::SwarmId& swarm, base::TimePoint now) const {
    const auto burst = bursts_.find(swarm);
    return burst == bursts_.end() || burst->second.until <= now ||
           (burst->second.bytes < kBurstBytes && burst->second.messages < kBurstMessages);
}

void SwarmPacing::on_broadcast(const base::SwarmId& swarm, std::size_t bytes, base::TimePoint now) {
    const auto known = bursts_.find(swarm);
    if (known == bursts_.end() || known->second.until <= now)
        std::erase_if(bursts_, [now](const auto& entry) { return entry.second.until <= now; });
    Burst& burst = bursts_.try_emplace(swarm, Burst{now + kBurstTime}).first->second;
    burst.bytes += bytes;
    ++burst.messages;
}

std::optional<base::TimePoint> SwarmPacing::burst_end(const base::SwarmId& swarm) const {
    const auto burst = bursts_.find(swarm);
    return burst == bursts_.end() ? std::nullopt : std::optional(burst->second.until);
}

void SwarmPacing::hold(const base::SwarmId& swarm, const base::EndpointId& sender, const Held& held) {
    held_[{swarm, sender}][{held.connection, held.stream}] += held.bytes;
}

std::vector<SwarmPacing::Held> SwarmPacing::release() {
    std::vector<Held> due;
    for (auto it = held_.begin(); it != held_.end();) {
        if (!has_room_for(it->first.first, it->first.second)) {
            ++it;
            continue;
        }
        for (const auto& [where, bytes] : it->second)
            due.push_back({where.first, where.second, bytes});
        it = held_.erase(it);
    }
    return due;
}

void SwarmPacing::on_deadline(base::TimePoint now) {
    std::vector<SwarmStream> due;
    for (const auto& [stream, full] : full_)
        if (full.since + kStallMax <= now) due.push_back(stream);
    for (const SwarmStream& stream : due)
        fall_behind(stream);
}

std::optional<base::TimePoint> SwarmPacing::next_deadline() const {
    std::optional<base::TimePoint> next;
    for (const auto& [stream, full] : full_)
        next = base::earliest(next, std::optional(full.since + kStallMax));
    return next;
}

std::optional<SwarmFlow> SwarmPacing::poll() {
    if (reports_.empty()) return std::nullopt;
    SwarmFlow report = reports_.front();
    reports_.pop_front();
    return report;
}

}  // namespace grapevine::transport
