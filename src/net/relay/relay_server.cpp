#include "net/relay/relay_server.hpp"

#include <algorithm>

#include "net/relay/relay_server_client.hpp"

namespace grapevine::relay {

namespace {

constexpr std::uint64_t kSlotMask = 0xffffffffU;
constexpr std::size_t kOwnBytesMax = 8U * 1024U;  // Extra queue room for the relay's own output; fits any HTTP answer.
// After a restart, clients reconnect gradually, so that the new process has time to verify their signatures.
constexpr base::Duration kComeBackPerClient = std::chrono::microseconds(500);
constexpr base::Duration kComeBackMax = std::chrono::seconds(10);
constexpr std::uint32_t kTryForMs = 5000;

}  // namespace

std::size_t RelayServer::Hash::operator()(const base::EndpointId& id) const {
    const std::uint64_t mixed = (base::IdHash{}(id) ^ seed) * 0x9e3779b97f4a7c15U;
    return static_cast<std::size_t>(mixed ^ (mixed >> 32U));
}

RelayServer::RelayServer(RelayServerConfig config, base::Rng rng)
    : config_(std::move(config)), rng_(rng), by_id_(0, Hash{rng_.next()}) {
    set_urls(config_.urls);
}

RelayServer::~RelayServer() = default;

void RelayServer::set_urls(const std::vector<wire::RelayUrl>& urls) {
    urls_.clear();
    for (const wire::RelayUrl& url : urls) {
        std::string canonical = wire::canonical_relay_url(url);
        std::string host = authority_of(wire::relay_place({canonical}));
        urls_.push_back({std::move(canonical), std::move(host)});
    }
}

RelayServer::Client* RelayServer::find(RelayClientRef ref) const {
    const std::size_t slot = ref.value & kSlotMask;
    Client* const client = slot < slots_.size() ? slots_[slot].get() : nullptr;
    return client != nullptr && client->ref == ref ? client : nullptr;
}

RelayServer::Client* RelayServer::active(const base::EndpointId& id) {
    const auto it = by_id_.find(id);
    return it == by_id_.end() ? nullptr : it->second;
}

void RelayServer::leave(Client& client) {
    if (client.line == nullptr) return;
    (client.before != nullptr ? client.before->after : client.line->first) = client.after;
    (client.after != nullptr ? client.after->before : client.line->last) = client.before;
    client.line = nullptr;
}

void RelayServer::enter(Line& line, Client& client, base::TimePoint now) {
    leave(client);
    client.line = &line;
    client.since = now;
    client.after = nullptr;
    client.before = line.last;
    (line.last != nullptr ? line.last->after : line.first) = &client;
    line.last = &client;
}

bool RelayServer::takes_what_waits(Client& client) {
    return std::exchange(client.moved, false) || !client.queue;
}

std::optional<RelayClientRef> RelayServer::connect(base::TimePoint now, const base::SocketAddr& from) {
    now_ = now;
    ++counters_.connections;
    if (connections_ >= config_.clients_max && !make_room(from)) {
        ++counters_.refused_full;
        return std::nullopt;
    }
    if (greetings_ >= config_.greeting_max && greeting_.first != nullptr) {
        ++counters_.greetings_dropped;
        end_now(*greeting_.first);
    }
    if (free_.empty()) {
        free_.push_back(static_cast<std::uint32_t>(slots_.size()));
        slots_.emplace_back();
    }
    auto client = std::make_unique<Client>();
    client->ref.value = (++serial_ << 32U) | free_.back();
    client->from = from;
    hosts_.add(from, client->ref);
    client->greeting = std::make_unique<Greeting>();
    enter(greeting_, *client, now);
    const RelayClientRef ref = client->ref;
    slots_[free_.back()] = std::move(client);
    free_.pop_back();
    ++connections_;
    ++greetings_;
    return ref;
}

bool RelayServer::make_room(const base::SocketAddr& from) {
    const auto client = hosts_.newest_of_largest(from);
    if (!client) return false;
    ++counters_.crowded_out;
    end_now(*find(*client));
    return true;
}

void RelayServer::disconnect(RelayClientRef ref, base::TimePoint now) {
    now_ = now;
    Client* const client = find(ref);
    if (client == nullptr) return;
    end_now(*client);
    drop_queue(*client);
    const std::size_t slot = ref.value & kSlotMask;
    slots_[slot].reset();
    free_.push_back(static_cast<std::uint32_t>(slot));
    --connections_;
}

void RelayServer::put(RelayClientRef ref, std::span<std::uint8_t> input, base::TimePoint now) {
    now_ = now;
    Client* const client = find(ref);
    if (client == nullptr) return;
    counters_.bytes_in += input.size();
    if (client->phase == Phase::request) return greet(*client, input);
    if (client->phase != Phase::proving && client->phase != Phase::member) return;
    reading_ = ref;
    if (client->phase == Phase::member) {
        if (takes_what_waits(*client)) enter(silent_, *client, now);
        limit(*client, input.size());
    }
    client->reader.put(input);
    take_messages(*client);
    if (client->phase != Phase::proving) return;
    client->greeting->bytes += input.size();
    if (client->greeting->bytes > wire::kHttpHeadMax) fail(*client, "too many bytes came before authentication");
}

void RelayServer::take_messages(Client& client) {
    while (client.phase == Phase::proving || client.phase == Phase::member) {
        const auto message = client.reader.next();
        if (!message) return fail(client, message.error().message);
        if (!*message || !take_message(client, **message)) return;
    }
}

bool RelayServer::take_message(Client& client, WebSocketMessage message) {
    if (message.opcode == WebSocketOpcode::binary) {
        client.got_message = true;
        if (client.phase == Phase::member) return take_frame(client, message);
        take_proof(client, message.payload);
        return true;
    }
    if (message.opcode == WebSocketOpcode::ping) {
        base::Bytes pong;
        append_unmasked(WebSocketOpcode::pong, message.payload, pong);
        write_raw(client, pong);
    }
    if (message.opcode != WebSocketOpcode::close) return true;
    end_now(client);
    return false;
}

bool RelayServer::take_frame(Client& client, WebSocketMessage message) {
    ++counters_.frames_in;
    const auto frame = wire::decode_relay_frame(message.payload, wire::RelaySide::client);
    if (!frame) {
        fail(client, frame.error().message);
        return false;
    }
    if (const auto* datagrams = std::get_if<wire::RelayDatagrams>(&*frame)) {
        forward(client, message, *datagrams);
    } else if (const auto* ping = std::get_if<wire::RelayPing>(&*frame)) {
        write(client, wire::RelayPong{ping->bytes});
    } else if (!std::holds_alternative<wire::RelayPong>(*frame)) {
        fail(client, "a second proof");
        return false;
    }
    return true;
}

void RelayServer::forward(Client& from, const WebSocketMessage& message, const wire::RelayDatagrams& datagrams) {
    Client* const to = active(datagrams.peer);
    if (to == nullptr || to->phase != Phase::member) {
        ++counters_.dropped_unknown;
        return;
    }
    if (to != &from && (from.recipients.empty() || from.recipients.back() != to->ref)) note_recipient(from, *to);
    wire::readdress_relay_frame(message.payload, from.id);
    const base::ByteView frame = frame_in_place(message);
    queue_of(*to).add(frame);
    if (!to->is_fresh) fresh_.push_back(to->ref);
    to->is_fresh = true;
    mark_waiting(*to);
    ++counters_.frames_forwarded;
    counters_.bytes_forwarded += frame.size();
    if (config_.owner != from.id && config_.owner != to->id) counters_.bytes_for_others += frame.size();
}

void RelayServer::note_recipient(Client& from, const Client& to) {
    const auto at = std::lower_bound(from.recipients.begin(), from.recipients.end(), to.ref);
    if (at != from.recipients.end() && *at == to.ref) return;
    if (from.recipients.size() < kRecipientsMax) {
        from.recipients.insert(at, to.ref);
        return;
    }
    // The list is full, so purge disconnected recipients. If there are none, count a dropped notice.
    if (std::erase_if(from.recipients, [this](RelayClientRef ref) { return find(ref) == nullptr; }) == 0)
        ++counters_.notices_dropped;
}

void RelayServer::tell_gone(Client& client) {
    for (const RelayClientRef ref : client.recipients)
        if (Client* const to = find(ref); to != nullptr && to->phase == Phase::member && to != &client)
            write(*to, wire::RelayPeerGone{client.id});
    client.recipients.clear();
}

void RelayServer::settle() {
    for (const RelayClientRef ref : fresh_) {
        Client* const client = find(ref);
        if (client == nullptr) continue;
        client->is_fresh = false;
        keep(*client, limit_of(*client));
    }
    fresh_.clear();
    Client* const client = find(std::exchange(reading_, {}));
    if (client == nullptr) return;
    client->reader.finish();
    count_unfinished(*client);
}

void RelayServer::mark_waiting(Client& client) {
    if (!client.waiting) waiting_.push_back(client.ref);
    client.waiting = true;
}

void RelayServer::write(Client& client, const wire::RelayFrame& frame) {
    base::Bytes body, message;
    wire::append_relay_frame(frame, wire::RelaySide::relay, body);
    append_unmasked(WebSocketOpcode::binary, body, message);
    write_raw(client, message);
}

// The relay's own frames may exceed the queue limit by kOwnBytesMax, and so may the frames queued ahead of them.
void RelayServer::write_raw(Client& client, base::ByteView bytes) {
    SendQueue& queue = queue_of(client);
    const std::size_t room = limit_of(client) + kOwnBytesMax;
    if (queue.fresh_bytes() > 0) keep(client, config_.queued_bytes_max > 0 ? room : 0);
    if (queue.bytes() > room) {
        ++counters_.notices_dropped;
        return;
    }
    queue.add_copy(bytes);
    count_queued(client);
    mark_waiting(client);
}

std::size_t RelayServer::waiting_bytes(RelayClientRef ref) const {
    const Client* const client = find(ref);
    return client != nullptr && client->queue ? client->queue->bytes() : 0;
}

std::size_t RelayServer::gather(RelayClientRef ref, std::span<base::ByteView> out) const {
    const Client* const client = find(ref);
    return client != nullptr && client->queue ? client->queue->gather(out) : 0;
}

void RelayServer::sent(RelayClientRef ref, std::size_t bytes) {
    Client* const client = find(ref);
    if (client == nullptr || !client->queue) return;
    client->queue->sent(bytes);
    client->moved = client->moved || bytes > 0;
    client->stuck = client->stuck && bytes == 0;
    count_queued(*client);
    if (!client->queue->empty()) return;
    client->waiting = false;
    drop_queue(*client);
    if (client->phase == Phase::ending) end_now(*client);
}

void RelayServer::end(Client& client) {
    if (client.phase == Phase::ended) return;
    if (!client.queue || client.queue->empty()) return end_now(client);
    client.phase = Phase::ending;
    enter(greeting_, client, now_);  // It gets greeting_timeout to drain its queue.
}

void RelayServer::end_now(Client& client) {
    if (client.phase == Phase::ended) return;
    if (client.greeting) --greetings_;
    client.greeting.reset();
    leave(client);
    forget_unfinished(client);
    hosts_.remove(client.from, client.ref);
    client.phase = Phase::ended;
    ended_.push_back(client.ref);
    leave_key(client);
}

// Unlinks the client from the list of connections with its key, if it is in it.
void RelayServer::leave_key(Client& client) {
    const auto it = by_id_.find(client.id);
    if (it == by_id_.end()) return;
    if (it->second != &client) {
        Client* newer = it->second;
        while (newer != nullptr && newer->older != &client)
            newer = newer->older;
        if (newer != nullptr) newer->older = client.older;
        return;
    }
    if (client.older == nullptr) {
        by_id_.erase(it);
        return tell_gone(client);
    }
    it->second = client.older;
    if (client.older->recipients.empty()) client.older->recipients = std::move(client.recipients);
    write(*client.older, wire::RelayStatus::healthy);
}

// Sends `why` to the client as the reason of the WebSocket close frame.
void RelayServer::fail(Client& client, const std::string& why) {
    ++(client.phase == Phase::member ? counters_.broken : counters_.greetings_failed);
    base::Bytes reason{0x03, 0xea};  // 1002: protocol error.
    const std::string_view text = std::string_view(why).substr(0, kWebSocketControlMax - reason.size());
    reason.insert(reason.end(), text.begin(), text.end());
    base::Bytes frame;
    append_unmasked(WebSocketOpcode::close, reason, frame);
    write_raw(client, frame);
    end(client);
}

bool RelayServer::is_paused(RelayClientRef ref) const {
    const Client* const client = find(ref);
    return client != nullptr && (client->paused || client->phase == Phase::ending);
}

void RelayServer::limit(Client& client, std::size_t bytes) {
    client.sent.take(config_.client_rate, bytes, now_);
    total_.take(config_.total_rate, bytes, now_);
    const base::TimePoint until =
        std::max(client.sent.clear_at(config_.client_rate), total_.clear_at(config_.total_rate));
    if (until <= now_ || client.paused) return;
    client.paused = true;
    ++counters_.pauses;
    paused_.emplace(until, client.ref);
}

void RelayServer::on_deadline(base::TimePoint now) {
    now_ = now;
    while (greeting_.first != nullptr && greeting_.first->since + config_.greeting_timeout <= now) {
        if (greeting_.first->phase != Phase::ending) ++counters_.greetings_failed;
        end_now(*greeting_.first);
    }
    while (pinged_.first != nullptr && pinged_.first->since + config_.pong_timeout <= now) {
        ++counters_.silent;
        end_now(*pinged_.first);
    }
    while (silent_.first != nullptr && silent_.first->since + config_.silent_for <= now) {
        Client& client = *silent_.first;
        if (client.paused && takes_what_waits(client)) {  // A paused client may have unread input.
            enter(silent_, client, now);
            continue;
        }
        wire::RelayPing ping;
        rng_.fill(ping.bytes);
        write(client, ping);
        enter(pinged_, client, now);
    }
    while (!unfinished_.empty() && unfinished_.begin()->first + config_.message_timeout <= now)
        on_unfinished(*find(unfinished_.begin()->second));
    if (sweep_at_ && *sweep_at_ <= now) sweep();
    while (!paused_.empty() && paused_.begin()->first <= now) {
        Client* const client = find(paused_.begin()->second);
        paused_.erase(paused_.begin());
        if (client == nullptr) continue;
        client->paused = false;
        resumed_.push_back(client->ref);
    }
}

std::optional<base::TimePoint> RelayServer::next_deadline() const {
    std::optional<base::TimePoint> next;
    if (greeting_.first != nullptr) next = greeting_.first->since + config_.greeting_timeout;
    if (silent_.first != nullptr) next = base::earliest(next, silent_.first->since + config_.silent_for);
    if (pinged_.first != nullptr) next = base::earliest(next, pinged_.first->since + config_.pong_timeout);
    if (!unfinished_.empty()) next = base::earliest(next, unfinished_.begin()->first + config_.message_timeout);
    next = base::earliest(next, sweep_at_);
    if (!paused_.empty()) next = base::earliest(next, paused_.begin()->first);
    return next;
}

void RelayServer::restart(base::TimePoint now) {
    now_ = now;
    const base::Duration spread =
        std::min<base::Duration>(kComeBackPerClient * static_cast<std::int64_t>(by_id_.size()), kComeBackMax);
    for (const auto& slot : slots_) {
        if (!slot) continue;
        Client& client = *slot;
        if (client.phase == Phase::member) {
            const base::Duration wait = rng_.between(base::Duration(0), spread + std::chrono::milliseconds(1));
            const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(wait).count();
            write(client, wire::RelayRestarting{static_cast<std::uint32_t>(ms), kTryForMs});
        }
        end(client);
    }
}

}  // namespace grapevine::relay
