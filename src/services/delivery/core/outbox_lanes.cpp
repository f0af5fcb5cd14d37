// Retries of rejected messages, and ordering within lanes.

#include <algorithm>
#include <vector>

#include "services/delivery/core/outbox.hpp"

namespace grapevine::delivery {

void Outbox::blame(Message& message, const EndpointId& peer, Ending cause) {
    auto& list = cause == Ending::refused ? message.refused_by : message.avoid;
    if (std::find(list.begin(), list.end(), peer) == list.end()) list.push_back(peer);
    message.cause = cause;
}

void Outbox::try_again(MessageSequence sequence, Message& message, const EndpointId& peer, Ending cause,
                       base::TimePoint now, OutboxEffects& out) {
    blame(message, peer, cause);
    const bool ordered = message.options.ordering == Ordering::lane;
    if (leaving_) {
        if (ordered) put_back(sequence, message);
        message.stage = Stage::held;
        return finish(sequence, message, Ending::cancelled, {}, now, out);
    }
    if (!ordered) return resolve(sequence, message, out);
    put_back(sequence, message);
    Name& name = *message.name;
    // Only the first held message backs off; the rest wait behind it.
    if (*name.held.begin() == sequence && name.at_instance > 0) back_off(sequence, message, now);
    advance_lane(name, now, out);
}

// Moves an ordered message back to `held`, along with the unwritten messages behind it.
void Outbox::put_back(MessageSequence sequence, Message& message) {
    Name& name = *message.name;
    message.stage = Stage::held;
    --name.at_instance;
    name.held.insert(sequence);
    hold_back_after(sequence, name);
}

void Outbox::hold_back_after(MessageSequence sequence, Name& name) {
    for (auto it = name.lane.upper_bound(sequence); name.queued > 0 && it != name.lane.end(); ++it) {
        Message& message = messages_.at(*it);
        if (message.stage != Stage::queued) continue;
        peer_of(message.peer).queue.erase(name.flow, *it);
        touched_peers_.push_back(message.peer);
        message.stage = Stage::held;
        --name.at_instance;
        --name.queued;
        name.held.insert(*it);
    }
}

// Queues held messages in order at the lane's current instance. If there is none, the first one starts a lookup.
void Outbox::advance_lane(Name& name, base::TimePoint now, OutboxEffects& out) {
    while (!leaving_ && !name.held.empty()) {
        const MessageSequence sequence = *name.held.begin();
        Message& message = messages_.at(sequence);
        if (message.stage != Stage::held) return;
        if (name.at_instance == 0) {
            resolve(sequence, message, out);
            return;
        }
        // A small message could overtake the preceding large one, which has its own stream, and would be refused.
        const auto is_large = [this](const Message& each) { return each.payload.size() > config_.large_above; };
        const auto own = name.lane.find(sequence);
        if (!is_large(message) && own != name.lane.begin() && is_large(messages_.at(*std::prev(own)))) return;
        if (!has_room_at(name.instance, message)) {
            ++counters_.peer_queue_full;
            message.cause = Ending::peer_busy;
            back_off(sequence, message, now);
            return;
        }
        enqueue(sequence, message, name.instance, now, out);
    }
}

std::vector<MessageSequence> Outbox::sequences() const {
    std::vector<MessageSequence> all;
    all.reserve(messages_.size());
    for (const auto& [sequence, message] : messages_)
        all.push_back(sequence);
    return all;
}

void Outbox::leave(base::TimePoint now, OutboxEffects& out) {
    expire(now, out);
    leaving_ = true;
    for (const MessageSequence sequence : sequences()) {
        Message& message = messages_.at(sequence);
        const bool written = message.stage == Stage::written || message.stage == Stage::stranded;
        if (!written) finish(sequence, message, Ending::cancelled, {}, now, out);
    }
    settle(now, out);
}

void Outbox::abandon(base::TimePoint now, OutboxEffects& out) {
    leave(now, out);
    for (const MessageSequence sequence : sequences())
        finish(sequence, messages_.at(sequence), Ending::in_doubt, {}, now, out);
    settle(now, out);
}

}  // namespace grapevine::delivery
