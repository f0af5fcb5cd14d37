#include "services/topics/groups/dispatcher.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "base/units.hpp"
#include "services/topics/log.hpp"

namespace grapevine::services::topics {

namespace {

constexpr base::Duration kDeadLetterLookEvery = std::chrono::milliseconds(100);

bool names_dead_letters(std::string_view topic) {
    const std::string_view rest = topic.substr(std::min(wire::tenant_of(topic).size() + 1, topic.size()));
    return wire::tenant_of(rest) == kDeadLetters;
}

}  // namespace

Dispatcher::Dispatcher(const Parts& parts, std::string name) : parts_(parts), name_(std::move(name)) {}

bool Dispatcher::take(const wire::Batch& batch, base::Bytes&& bytes, base::ByteView /*ticket*/,
                      const wire::LogCursor& before) {
    const std::string& pattern = parts_.settled.pattern;
    const auto events = wire::read_events(batch, {&pattern, 1});
    if (!events) return false;
    const std::uint64_t number = last_order_;
    const auto elsewhere = was_reopened_ ? parts_.settled.logs.end() : parts_.settled.logs.find(batch.log);
    for (const wire::BatchEvent& event : *events) {
        const wire::Position position{batch.first.epoch, batch.first.offset + event.index};
        if (before.done.at(position) != nullptr || (names_dead_letters(event.topic) && !names_dead_letters(pattern)) ||
            (elsewhere != parts_.settled.logs.end() && elsewhere->second.done.at(position) != nullptr))
            continue;
        auto& [key, queue] = *queues_.try_emplace({batch.log, std::string(event.topic)}).first;
        queue.key = &key;
        queue.events.push_back({++last_order_, position, batch.unix_ms, event, number});
        if (queue.events.size() == queue.sent + 1)
            (queue.sent > 0 ? consumers_.at(queue.consumer).ready : unleased_).emplace(last_order_, &queue);
    }
    if (last_order_ == number) return true;
    const auto count = static_cast<std::size_t>(last_order_ - number);
    unsettled_ += count;
    bytes_ += bytes.size();
    batches_[number] = {std::move(bytes), count};
    return true;
}

void Dispatcher::take(const Gap& gap, const wire::LogCursor& /*before*/) {
    parts_.port.report(Warning{"group " + name_ + ": events of " + text_of(gap.log) + " from offset " +
                               std::to_string(gap.span.from.offset) + " up to " + std::to_string(gap.span.to.offset) +
                               " are gone: " + std::string(name(gap.reason))});
    gaps_.push_back({gap.log, gap.span, static_cast<std::uint64_t>(gap.reason)});
}

void Dispatcher::take(const Complaint& complaint) {
    warn("it may miss events: " + complaint.holder.short_hex() + ": " + complaint.text);
}

// Only its operator knows whether the group is new, or was lost with its keeper's disk and has missed these events.
void Dispatcher::on_expired_before_start() {
    if (!std::exchange(has_told_of_expired_, true))
        warn("it begins at the oldest event that is left; earlier ones have expired");
}

void Dispatcher::warn(const std::string& text) {
    parts_.port.report(Warning{"group " + name_ + ": " + text});
    for (const auto& [link, consumer] : consumers_)
        parts_.links.send(link, wire::GroupAnswer{wire::GroupVerdict::accepted, text.substr(0, wire::kGroupTextMax)});
}

void Dispatcher::take(const CaughtUp& /*caught_up*/) {
    for (auto& [link, consumer] : consumers_)
        consumer.owes_caught_up = true;
}

wire::RunSet Dispatcher::reopen(const wire::LogId& log, wire::Position end, const wire::RunSet& done) {
    was_reopened_ = true;
    return Sink::reopen(log, end, done);
}

void Dispatcher::add(LinkId link, const base::EndpointId& peer, const wire::JoinGroup& join) {
    const auto ack_wait_ms = std::min(join.ack_wait_ms, static_cast<std::uint64_t>(base::in_ms(kAckWaitMax)));
    consumers_[link] = {peer, std::max<base::Duration>(std::chrono::milliseconds(ack_wait_ms), kAckWaitMin),
                        std::clamp<std::uint64_t>(join.attempts_max, 1, kAttemptsMax)};
    consumers_[link].heard_at = parts_.port.now();
}

void Dispatcher::remove(LinkId link, Departure departure) {
    Consumer& consumer = consumers_.at(link);
    while (!consumer.leases.empty()) {
        Queue& queue = *consumer.leases.begin()->second;
        if (departure == Departure::left) queue.events.front().frames_before.reset();
        abandon(consumer, queue, "its consumer was lost");
    }
    consumers_.erase(link);
}

bool Dispatcher::on_frame(LinkId link, const wire::LogFrame& frame) {
    Consumer& consumer = consumers_.at(link);
    consumer.heard_at = parts_.port.now();
    consumer.is_probed = false;
    ++consumer.frames;
    if (const auto* slots = std::get_if<wire::GroupSlots>(&frame)) {
        consumer.slots = static_cast<std::size_t>(std::min<std::uint64_t>(slots->count, kConcurrencyMax));
        return true;
    }
    const auto* ack = std::get_if<wire::GroupAck>(&frame);
    const auto lease = ack != nullptr ? consumer.leases.find(ack->lease) : consumer.leases.end();
    if (lease == consumer.leases.end()) return ack != nullptr;  // It has crossed a GroupRevoke.
    Queue& queue = *lease->second;
    if (ack->outcome != wire::GroupOutcome::done) parts_.links.send(link, wire::GroupRevoke{ack->lease});
    switch (ack->outcome) {
        case wire::GroupOutcome::done: on_done(consumer, queue); break;
        case wire::GroupOutcome::failed:
            fail(consumer, queue, base::printable(ack->text, wire::kGroupTextMax / 4));
            break;
        case wire::GroupOutcome::returned:
            consumer.prefetch = 0;
            end_lease(consumer, queue);
            unleased_.emplace(queue.events.front().order, &queue);
    }
    return true;
}

void Dispatcher::on_done(Consumer& consumer, Queue& queue) {
    ++parts_.counters.group_acknowledged;
    const bool is_prompt = parts_.port.now() - queue.events.front().sent_at < kBacklog;
    consumer.prefetch = is_prompt ? std::min(consumer.prefetch + 1, kPrefetchMax) : consumer.prefetch / 2;
    if (queue.sent == 1) {
        end_lease(consumer, queue);
    } else {
        --consumer.sent, --queue.sent;
        queue.due_at = parts_.port.now() + consumer.time_allowed();
    }
    settle_first(queue);
}

// The queue must be leased, or else in neither `unleased_` nor `resting_`.
void Dispatcher::settle_first(Queue& queue) {
    if (held_up_ == &queue) clear_trouble();
    --unsettled_;
    const std::uint64_t batch = queue.events.front().batch;
    if (--batches_.at(batch).unsettled == 0) bytes_ -= batches_.extract(batch).mapped().bytes.size();
    queue.events.pop_front();
    queue.failures = 0;
    queue.needs_slot = false;
    queue.verdict.reset();
    queue.dead_letter.reset();
    if (queue.events.empty())
        queues_.erase(Key(*queue.key));
    else if (queue.sent == 0)
        unleased_.emplace(queue.events.front().order, &queue);
}

void Dispatcher::end_lease(Consumer& consumer, Queue& queue) {
    if (queue.sent < queue.events.size()) consumer.ready.erase(queue.events[queue.sent].order);
    consumer.sent -= std::exchange(queue.sent, 0);
    consumer.leases.erase(queue.lease);
}

void Dispatcher::fail(Consumer& consumer, Queue& queue, const std::string& why) {
    ++parts_.counters.group_failed;
    end_lease(consumer, queue);
    queue.needs_slot = true;
    if (++queue.failures < consumer.attempts_max)
        return rest(queue, std::min(kBackoffMin * (1 << std::min<std::uint64_t>(queue.failures - 1, 8)), kBackoffMax));
    queue.verdict = why;
    bury(queue);
}

void Dispatcher::abandon(Consumer& consumer, Queue& queue, const std::string& why) {
    if (queue.events.front().frames_before.value_or(consumer.frames) < consumer.frames)
        return fail(consumer, queue, why);
    end_lease(consumer, queue);
    queue.needs_slot = true;
    unleased_.emplace(queue.events.front().order, &queue);
}

void Dispatcher::rest(Queue& queue, base::Duration time) {
    wake_at(queue.due_at = parts_.port.now() + time);
    resting_.emplace(queue.due_at, *queue.key);
}

void Dispatcher::report_trouble(std::string text) {
    parts_.port.report(LogTrouble{"group " + name_ + " of " + parts_.settled.pattern, std::move(text)});
}

void Dispatcher::clear_trouble() {
    if (std::exchange(held_up_, nullptr) != nullptr) report_trouble("");
}

void Dispatcher::bury(Queue& queue) {
    const auto& [log, topic] = *queue.key;
    Pending& event = queue.events.front();
    const std::string to = dead_letter_topic(log.tenant, name_);
    if (!queue.dead_letter && !names_dead_letters(topic)) {
        const std::string source = log.publisher.hex() + '/' + log.tenant + '/' + std::to_string(event.position.epoch) +
                                   '/' + std::to_string(event.position.offset);
        wire::EventHeaders headers{{"dead-reason", *queue.verdict}, {"dead-topic", topic}, {"dead-source", source}};
        for (auto& [header, value] : wire::read_headers(event.content)) {
            const bool is_ours = header == wire::kEventIdHeader || header.starts_with("dead-");
            headers.emplace_back(is_ours ? "source-" + header : header, std::move(value));
            if (!wire::check_event(0, headers)) headers.pop_back();
        }
        const auto published = parts_.dead_letters.publish(to, headers, event.content.payload);
        if (published && held_up_ == &queue) clear_trouble();
        if (!published && held_up_ == nullptr) {
            held_up_ = &queue;
            report_trouble("group " + name_ +
                           ": an event that has failed holds up its topic, because it cannot go to " + to + ": " +
                           published.error().message);
        }
        if (!published) return rest(queue, kBackoffMin);
        queue.dead_letter = *published;
        event.sent_at = parts_.port.now();
    }
    if (queue.dead_letter && !parts_.dead_letters.is_safe(to, *queue.dead_letter, event.sent_at))
        return rest(queue, kDeadLetterLookEvery);
    if (!queue.dead_letter)
        parts_.port.report(Warning{"group " + name_ + ": a dead letter has failed again, and stays in " + topic + ": " +
                                   *queue.verdict});
    ++parts_.counters.group_dead_letters, ++dead_letters_;
    settle_first(queue);
}

Dispatcher::Queue* Dispatcher::next_for(LinkId link, Consumer& consumer, std::size_t leases_min) {
    const bool has_room = consumer.has_free_slot() || consumer.sent < consumer.slots + consumer.prefetch;
    if (consumer.slots == 0 || !has_room || !parts_.links.has_room(link)) return nullptr;
    Queue* fresh = unleased_.empty() ? nullptr : unleased_.begin()->second;
    if (fresh != nullptr && fresh->needs_slot && !consumer.has_free_slot()) return nullptr;
    const bool may_extend = !consumer.ready.empty() && consumer.leases.size() < leases_min + 2 &&
                            consumer.sent - consumer.leases.size() < consumer.prefetch;
    if (!may_extend || is_skipped(*consumer.ready.begin()->second) ||
        (fresh != nullptr && unleased_.begin()->first < consumer.ready.begin()->first))
        return fresh;
    return consumer.ready.begin()->second;
}

void Dispatcher::send(LinkId link, Consumer& consumer, Queue& queue) {
    const base::TimePoint now = parts_.port.now();
    Pending& event = queue.events[queue.sent];
    (queue.sent > 0 ? consumer.ready : unleased_).erase(event.order);
    event.sent_at = now;
    event.frames_before = queue.sent == 0 && consumer.has_free_slot() ? std::optional(consumer.frames) : std::nullopt;
    if (consumer.sent++ == 0) consumer.heard_at = now;
    if (queue.sent++ == 0) {
        consumer.leases.emplace(queue.lease = ++last_lease_, &queue);
        queue.consumer = link;
        queue.due_at = now + consumer.time_allowed();
        wake_at(std::min(queue.due_at, consumer.heard_at + kSilenceMax));
    }
    if (queue.sent < queue.events.size()) consumer.ready.emplace(queue.events[queue.sent].order, &queue);
    const base::ByteView payload = event.content.payload;
    parts_.links.send(link, wire::GroupEvent{queue.lease,
                                             queue.sent == 1 ? queue.failures + 1 : 1,
                                             queue.key->first,
                                             event.position,
                                             event.unix_ms,
                                             queue.key->second,
                                             wire::read_headers(event.content),
                                             {payload.begin(), payload.end()}});
}

void Dispatcher::run() {
    for (;;) {
        while (!unleased_.empty() && is_skipped(*unleased_.begin()->second))
            settle_first(*unleased_.extract(unleased_.begin()).mapped());
        std::size_t leases_min = std::numeric_limits<std::size_t>::max() / 2;
        for (const auto& [link, consumer] : consumers_)
            if (consumer.slots > 0) leases_min = std::min(leases_min, consumer.leases.size());
        // The least busy consumers take turns. An event that was lost goes to the one that is most surely alive.
        const bool is_retry = !unleased_.empty() && unleased_.begin()->second->needs_slot;
        const auto rank = [&](const Consumer& one) {
            return std::pair(one.sent, is_retry ? -one.heard_at.time_since_epoch() : one.heard_at.time_since_epoch());
        };
        std::pair<const LinkId, Consumer>* best = nullptr;
        Queue* queue = nullptr;
        for (auto& entry : consumers_) {
            if (best != nullptr && rank(best->second) <= rank(entry.second)) continue;
            if (Queue* next = next_for(entry.first, entry.second, leases_min)) best = &entry, queue = next;
        }
        if (best == nullptr) break;
        send(best->first, best->second, *queue);
    }
    for (; !gaps_.empty() && !consumers_.empty(); gaps_.pop_front())
        parts_.links.send(consumers_.begin()->first, gaps_.front());
}

// The subscription may have caught up long ago, and have fallen behind or lost a holder since.
void Dispatcher::tell_if_caught_up(const Subscription& reading) {
    const auto is_owed = [](const auto& entry) { return entry.second.owes_caught_up; };
    if (unsettled_ > 0 || std::ranges::none_of(consumers_, is_owed) || reading.has_work() || !reading.is_caught_up())
        return;
    const wire::GroupCaughtUp caught_up{reading.awaited().size()};
    for (auto& [link, consumer] : consumers_)
        if (std::exchange(consumer.owes_caught_up, false)) parts_.links.send(link, caught_up);
}

// A consumer answers any frame with GroupSlots.
void Dispatcher::probe_idle() {
    const base::TimePoint now = parts_.port.now();
    for (auto& [link, consumer] : consumers_) {
        if (consumer.sent > 0 || consumer.is_probed || now < consumer.heard_at + kSilenceMax) continue;
        consumer.is_probed = true;
        consumer.heard_at = now;
        wake_at(now + kSilenceMax);
        parts_.links.send(link, wire::GroupAnswer{});
    }
}

bool Dispatcher::is_probing() const {
    return std::ranges::any_of(consumers_, [](const auto& entry) { return entry.second.is_probed; });
}

std::vector<LinkId> Dispatcher::on_deadline() {
    const base::TimePoint now = parts_.port.now();
    if (!deadline_ || *deadline_ > now) return {};
    deadline_.reset();
    std::vector<LinkId> silent;
    for (auto& [link, consumer] : consumers_) {
        if ((consumer.sent > 0 || consumer.is_probed) && consumer.heard_at + kSilenceMax <= now) {
            silent.push_back(link);
            continue;
        }
        if (consumer.is_probed) wake_at(consumer.heard_at + kSilenceMax);
        for (const auto& [lease, queue] : std::map(consumer.leases)) {
            if (queue->due_at > now) {
                wake_at(std::min(queue->due_at, consumer.heard_at + kSilenceMax));
                continue;
            }
            consumer.slots = consumer.prefetch = 0;
            parts_.links.send(link, wire::GroupRevoke{lease, true});
            abandon(consumer, *queue, "it was not acknowledged within " + base::written(consumer.ack_wait));
        }
    }
    while (!resting_.empty() && resting_.begin()->first <= now) {
        Queue& queue = queues_.at(resting_.extract(resting_.begin()).value().second);
        queue.verdict ? bury(queue) : void(unleased_.emplace(queue.events.front().order, &queue));
    }
    if (!resting_.empty()) wake_at(resting_.begin()->first);
    return silent;
}

void Dispatcher::on_settled_elsewhere() {
    for (auto& [key, queue] : queues_)
        if (const auto log = parts_.settled.logs.find(key.first); log != parts_.settled.logs.end())
            for (Pending& event : queue.events)
                if (log->second.done.at(event.position) != nullptr) event.is_settled_elsewhere = true;
}

// A cursor has room for few holes, so each epoch gets one, from its first unsettled event to its last.
void Dispatcher::hold_back(wire::Cursor& cursor) const {
    for (const wire::GroupGap& gap : gaps_)
        if (const auto log = cursor.logs.find(gap.log); log != cursor.logs.end())
            for (wire::Position* told : {&log->second.gap_end, &log->second.branch_end})
                *told = std::min(*told, gap.span.from);
    std::map<wire::LogId, std::map<std::uint64_t, wire::Span>> holes;
    for (const auto& [key, queue] : queues_) {
        auto& of_log = holes[key.first];
        for (const Pending& event : queue.events) {
            if (event.is_settled_elsewhere) continue;
            const wire::Span span{event.position, {event.position.epoch, event.position.offset + 1}};
            wire::Span& hole = of_log.try_emplace(span.from.epoch, span).first->second;
            hole = {std::min(hole.from, span.from), std::max(hole.to, span.to)};
        }
    }
    constexpr std::size_t kHolesMax = wire::kCursorRunsMax / 2;
    for (const auto& [log, of_log] : holes) {
        wire::RunSet& done = cursor.logs[log].done;
        done.limit(wire::kCursorRunsMax - std::min(of_log.size(), kHolesMax));
        std::size_t count = 0;
        for (const auto& [epoch, hole] : of_log)
            done.remove({hole.from, ++count < kHolesMax ? hole.to : wire::kBeyondAll});
    }
}

bool Dispatcher::holds(const wire::LogId& log) const {
    const auto first = queues_.lower_bound({log, {}});
    return first != queues_.end() && first->first.first == log;
}

std::size_t Dispatcher::unacknowledged() const {
    std::size_t count = 0;
    for (const auto& [link, consumer] : consumers_)
        count += consumer.sent;
    return count;
}

}  // namespace grapevine::services::topics
