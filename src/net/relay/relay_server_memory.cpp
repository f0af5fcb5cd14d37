// RelayServer: memory limits for send queues and partial messages.

#include <algorithm>

#include "net/relay/relay_server_client.hpp"

namespace grapevine::relay {

namespace {

constexpr base::Duration kStuckFor = std::chrono::seconds(2);
constexpr std::size_t kSpareQueuesMax = 64;
constexpr std::size_t kSpareBytesMax = 64U * 1024U;

}  // namespace

std::size_t RelayServer::limit_of(const Client& client) const {
    const std::size_t others = queued_bytes_ - client.counted_bytes + unfinished_bytes_;
    const std::size_t left = config_.queued_bytes_max - std::min(others, config_.queued_bytes_max);
    return std::min(config_.queue_bytes_max, left / 2);
}

bool RelayServer::lacks_room(RelayClientRef ref) const {
    const Client* const client = find(ref);
    return config_.queued_bytes_max > 0 && client != nullptr && client->queue &&
           client->queue->bytes() > limit_of(*client);
}

void RelayServer::keep(Client& client, std::size_t bytes_max) {
    if (!client.queue) return;
    counters_.dropped_full += client.queue->keep(bytes_max);
    count_queued(client);
}

void RelayServer::count_queued(Client& client) {
    const std::size_t bytes = client.queue ? client.queue->bytes() - client.queue->fresh_bytes() : 0;
    queued_bytes_ += bytes - client.counted_bytes;  // Unsigned wraparound handles a decrease.
    client.counted_bytes = bytes;
    if (queued_bytes_ > config_.queued_bytes_max && !sweep_at_) sweep_at_ = now_ + kStuckFor;
}

// If memory is still exhausted, closes the clients that have read nothing since the last sweep.
void RelayServer::sweep() {
    sweep_at_.reset();
    if (queued_bytes_ <= config_.queued_bytes_max) return;
    sweep_at_ = now_ + kStuckFor;
    for (const auto& client : slots_) {
        if (!client || !client->queue || client->phase == Phase::ended) continue;
        if (!std::exchange(client->stuck, true)) continue;
        ++counters_.stuck;
        end_now(*client);
    }
}

SendQueue& RelayServer::queue_of(Client& client) {
    if (!client.queue && !spare_queues_.empty()) {
        client.queue = std::move(spare_queues_.back());
        spare_queues_.pop_back();
    }
    if (!client.queue) client.queue = std::make_unique<SendQueue>();
    return *client.queue;
}

void RelayServer::drop_queue(Client& client) {
    if (client.queue) client.queue->keep(0);
    const bool spare = client.queue && client.queue->empty() && client.queue->capacity() <= kSpareBytesMax;
    if (spare && spare_queues_.size() < kSpareQueuesMax) spare_queues_.push_back(std::move(client.queue));
    client.queue.reset();
    count_queued(client);
}

// Control frames between the fragments of a message do not reset its timeout.
void RelayServer::count_unfinished(Client& client) {
    if (client.phase == Phase::ended) return;
    const std::size_t bytes = client.reader.held_bytes();
    const bool same = !std::exchange(client.got_message, false) && client.unfinished_bytes > 0 && bytes > 0;
    if (!same) {
        forget_unfinished(client);
        if (bytes == 0) return;
        client.message_since = now_;
        unfinished_.emplace(now_, client.ref);
    }
    unfinished_bytes_ += bytes - client.unfinished_bytes;  // Unsigned wraparound handles a decrease.
    client.unfinished_bytes = bytes;
    while (unfinished_bytes_ > config_.queued_bytes_max / 2 && unfinished_.size() > 1)
        end_oldest_unfinished();
}

void RelayServer::forget_unfinished(Client& client) {
    if (client.unfinished_bytes == 0) return;
    unfinished_.erase({client.message_since, client.ref});
    unfinished_bytes_ -= std::exchange(client.unfinished_bytes, 0);
}

// Called when the client's partial message times out.
void RelayServer::on_unfinished(Client& client) {
    if (!client.paused) return end_oldest_unfinished();
    unfinished_.erase({client.message_since, client.ref});  // The client is paused, so the rest may be unread.
    client.message_since = now_;
    unfinished_.emplace(now_, client.ref);
}

void RelayServer::end_oldest_unfinished() {
    ++counters_.unfinished;
    end_now(*find(unfinished_.begin()->second));
}

}  // namespace grapevine::relay
