#include "kernel/transport/topic_pacing.hpp"

namespace grapevine::transport {

void TopicPacing::on_written(const TopicStream& stream, std::size_t taken, std::size_t waiting, base::TimePoint now) {
    if (waiting == 0) return forget(stream);
    if (behind_.contains(stream)) return;
    Full& full = full_.try_emplace(stream, Full{now}).first->second;
    full.taken += taken;
    if (full.taken >= kProgressBytes) full = {now};
}

// A queue overflow marks the stream as behind, even before kStallMax has passed.
void TopicPacing::on_missed(const TopicStream& stream) {
    fall_behind(stream);
    ++behind_[stream];
}

void TopicPacing::fall_behind(const TopicStream& stream) {
    full_.erase(stream);
    if (behind_.try_emplace(stream, 0).second) reports_.emplace_back(TopicPeerBehind{stream.topic, stream.peer});
}

TopicPacing::Behind::iterator TopicPacing::end(Behind::iterator stream) {
    reports_.emplace_back(TopicPeerMissed{stream->first.topic, stream->first.peer, stream->second});
    return behind_.erase(stream);
}

void TopicPacing::forget(const TopicStream& stream) {
    full_.erase(stream);
    if (const auto it = behind_.find(stream); it != behind_.end()) end(it);
}

void TopicPacing::forget(quic::ConnectionRef connection) {
    std::erase_if(full_, [&](const auto& entry) { return entry.first.connection == connection; });
    for (auto it = behind_.begin(); it != behind_.end();)
        it = it->first.connection == connection ? end(it) : std::next(it);
}

bool TopicPacing::has_room(const base::TopicId& topic) const {
    const auto first = full_.lower_bound(TopicStream{topic, {}, {}});
    return first == full_.end() || first->first.topic != topic;
}

bool TopicPacing::has_room_for(const base::TopicId& topic, const base::EndpointId& sender) const {
    for (auto it = full_.lower_bound(TopicStream{topic, {}, {}}); it != full_.end() && it->first.topic == topic; ++it)
        if (it->first.peer != sender) return false;
    return true;
}

bool TopicPacing::may_broadcast(const base::TopicId& topic, base::TimePoint now) const {
    const auto burst = bursts_.find(topic);
    return burst == bursts_.end() || burst->second.until <= now ||
           (burst->second.bytes < kBurstBytes && burst->second.messages < kBurstMessages);
}

void TopicPacing::on_broadcast(const base::TopicId& topic, std::size_t bytes, base::TimePoint now) {
    const auto known = bursts_.find(topic);
    if (known == bursts_.end() || known->second.until <= now)
        std::erase_if(bursts_, [now](const auto& entry) { return entry.second.until <= now; });
    Burst& burst = bursts_.try_emplace(topic, Burst{now + kBurstTime}).first->second;
    burst.bytes += bytes;
    ++burst.messages;
}

std::optional<base::TimePoint> TopicPacing::burst_end(const base::TopicId& topic) const {
    const auto burst = bursts_.find(topic);
    return burst == bursts_.end() ? std::nullopt : std::optional(burst->second.until);
}

void TopicPacing::hold(const base::TopicId& topic, const base::EndpointId& sender, const Held& held) {
    held_[{topic, sender}][{held.connection, held.stream}] += held.bytes;
}

std::vector<TopicPacing::Held> TopicPacing::release() {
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

void TopicPacing::on_deadline(base::TimePoint now) {
    std::vector<TopicStream> due;
    for (const auto& [stream, full] : full_)
        if (full.since + kStallMax <= now) due.push_back(stream);
    for (const TopicStream& stream : due)
        fall_behind(stream);
}

std::optional<base::TimePoint> TopicPacing::next_deadline() const {
    std::optional<base::TimePoint> next;
    for (const auto& [stream, full] : full_)
        next = base::earliest(next, std::optional(full.since + kStallMax));
    return next;
}

std::optional<TopicFlow> TopicPacing::poll() {
    if (reports_.empty()) return std::nullopt;
    TopicFlow report = reports_.front();
    reports_.pop_front();
    return report;
}

}  // namespace grapevine::transport
