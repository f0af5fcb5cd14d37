#include "services/topics/publisher.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace grapevine::services::topics {

namespace {

constexpr unsigned kEpochRandomBits = 20;
constexpr std::uint64_t kEpochJumpMax = std::uint64_t{1} << 63U;  // No reader can use up the epochs.
constexpr wire::Position kBeyondAll{std::numeric_limits<std::uint64_t>::max(), 0};
constexpr std::size_t kBatchOverheadMax = 1024 + wire::kTopicBytesMax;

}  // namespace

base::Result<Publisher::OwnLog*> Publisher::own_log(std::string_view tenant) {
    if (const auto own = logs_.find(tenant); own != logs_.end()) return &own->second;
    const auto log = store_.find_or_add({key_.id(), std::string(tenant)});
    if (!log) return tl::unexpected(log.error());
    return &logs_.emplace(tenant, OwnLog{*log}).first->second;
}

base::Result<Publisher::OwnLog*> Publisher::admit(std::string_view topic, const wire::EventHeaders& headers,
                                                  std::size_t bytes, std::uint32_t copies) {
    if (const auto valid = wire::check_topic(topic); !valid) return tl::unexpected(valid.error());
    if (const auto valid = wire::check_event(bytes, headers); !valid) return tl::unexpected(valid.error());
    if (copies > kCopiesMax) return base::invalid("copies: at most " + std::to_string(kCopiesMax));
    if (const auto may = port_.may(key_.id(), wire::TopicRight::publish, topic); !may)
        return tl::unexpected(may.error());
    if (!store_.loaded()) {
        owes_room_ = true;
        return tl::unexpected(store_.loaded().error());
    }
    if (bytes + kBatchOverheadMax > config_.retention_bytes && !config_.quotas.contains(wire::tenant_of(topic)))
        return base::invalid("event: " + std::to_string(bytes) + " bytes are more than this node retains of a tenant");
    const auto found = own_log(wire::tenant_of(topic));
    if (!found) return found;
    OwnLog& own = **found;
    if (const auto room = store_.has_room(*own.log, own.batch.bytes() + bytes + kBatchOverheadMax); !room)
        return tl::unexpected(room.error());
    if (own.log->unwritten_bytes >= kUnwrittenBytesMax || own.for_disk.size() >= kAwaitedMax)
        own.owes_room = true;
    else if (copies > 0 && own.for_copies.size() >= kAwaitedMax)
        own.owes_room_for_copies = true;
    else
        return found;
    return base::fail(base::ErrorCode::busy, "too many events wait for the disk or for keepers");
}

std::uint64_t Publisher::next_epoch(std::uint64_t last) {
    const std::uint64_t by_clock = port_.unix_ms() << kEpochRandomBits | rng_.below(1U << kEpochRandomBits);
    return by_clock > last ? by_clock : last + 1 + rng_.below(std::uint64_t{1} << 32U);
}

base::Result<wire::Position> Publisher::publish(std::string_view topic, const wire::EventHeaders& headers,
                                                base::ByteView payload, std::optional<AckRequest> ack) {
    const auto admitted = admit(topic, headers, payload.size(), ack ? ack->copies : 0);
    if (!admitted) {
        counters_.refused += admitted.error().code == base::ErrorCode::busy ? 0U : 1U;
        return tl::unexpected(admitted.error());
    }
    OwnLog& own = **admitted;
    if (own.epoch == 0) own.epoch = next_epoch(own.log->highest_epoch);
    if (own.batch.count() == wire::kBatchEventsMax || own.batch.bytes() + payload.size() > kBatchBytesWanted) seal(own);
    if (own.batch.count() == 0) {
        own.unix_ms = port_.unix_ms();
        unsealed_.insert(own.log->id.tenant);
    }
    const wire::Position position{own.epoch, own.log->end().offset + own.batch.count()};
    own.batch.add(topic, headers, payload);
    if (ack && ack->copies == 0) own.for_disk.push_back({position, *ack});
    if (ack && ack->copies > 0) own.for_copies.push_back({position, *ack, std::string(topic)});
    ++counters_.published;
    return position;
}

void Publisher::seal(OwnLog& own) {
    if (own.batch.count() == 0) return;
    const wire::Position end = own.log->end();
    const wire::BatchHead head{own.log->id, {own.epoch, end.offset}, own.batch.count(), end.epoch, own.unix_ms};
    base::Bytes bytes = own.batch.seal(key_, head, port_.own_ticket());
    const wire::Batch batch = *wire::read_batch(bytes);
    store_.append(*own.log, batch, std::move(bytes));
}

void Publisher::run() {
    for (const std::string& tenant : std::exchange(unsealed_, {}))
        seal(logs_.at(tenant));
    if (store_.loaded() && std::exchange(owes_room_, false)) port_.report(PublishRoom{});
}

void Publisher::fail_before(std::deque<Unacknowledged>& awaited, wire::Position end, const base::Error& error) {
    Acknowledged failed{{}, error};
    for (; !awaited.empty() && awaited.front().position < end; awaited.pop_front())
        failed.tokens.push_back(awaited.front().ack.token);
    if (!failed.tokens.empty()) port_.report(std::move(failed));
}

void Publisher::acknowledge(OwnLog& own) {
    Acknowledged done;
    for (; !own.for_disk.empty() && own.for_disk.front().position < own.log->written_end; own.for_disk.pop_front())
        done.tokens.push_back(own.for_disk.front().ack.token);
    wire::Position kept;
    for (const auto& [keeper, copy] : own.copies)
        kept = std::max(kept, copy.span.to);
    const auto end =
        std::ranges::lower_bound(own.for_copies, std::min(kept, own.log->written_end), {}, &Unacknowledged::position);
    const auto is_safe = [&](const Unacknowledged& event) {
        const auto copies = std::ranges::count_if(own.copies, [&](const auto& entry) {
            const Copy& copy = entry.second;
            return std::max(copy.span.from, copy.since) <= event.position && event.position < copy.span.to &&
                   wire::covers(copy.patterns, event.topic);
        });
        if (copies >= event.ack.copies) done.tokens.push_back(event.ack.token);
        return copies >= event.ack.copies;
    };
    own.for_copies.erase(std::remove_if(own.for_copies.begin(), end, is_safe), end);
    if (!done.tokens.empty()) port_.report(std::move(done));
    const auto pay = [&](bool& owes, bool has_room) {
        if ((has_room || own.log->error) && std::exchange(owes, false)) port_.report(PublishRoom{});
    };
    pay(own.owes_room, own.log->unwritten_bytes <= kUnwrittenBytesMax / 2 && own.for_disk.size() <= kAwaitedMax / 2);
    pay(own.owes_room_for_copies, own.for_copies.size() <= kAwaitedMax / 2);
}

void Publisher::on_changed(const Log& log, Store::Change change) {
    if (change == Store::Change::appended || log.id.publisher != key_.id()) return;
    const auto found = logs_.find(log.id.tenant);
    if (found == logs_.end()) return;
    OwnLog& own = found->second;
    acknowledge(own);
    if (change == Store::Change::failed) {
        fail_before(own.for_disk, kBeyondAll, *log.error);
        fail_before(own.for_copies, kBeyondAll, *log.error);
    } else if (change == Store::Change::expired) {
        fail_before(own.for_copies, log.segments.front().end(),
                    {base::ErrorCode::failed, "the event has expired before enough keepers had it"});
        acknowledge(own);
    }
}

void Publisher::on_kept(const base::EndpointId& keeper, const wire::Patterns& patterns, const wire::LogKept& kept) {
    const auto found = logs_.find(kept.tenant);
    if (found == logs_.end()) return;
    auto& copies = found->second.copies;
    if (!copies.contains(keeper) && copies.size() >= 2 * kCopiesMax)
        copies.erase(std::ranges::min_element(copies, {}, [](const auto& entry) { return entry.second.span.to; }));
    Copy& copy = copies.try_emplace(keeper, Copy{patterns}).first->second;
    if (std::exchange(copy.patterns, patterns) != patterns) copy.since = kept.span.to;
    if (kept.span.from < kept.span.to) copy.span = kept.span;
    acknowledge(found->second);
}

void Publisher::withdraw(std::uint64_t client) {
    Acknowledged failed{{}, base::Error{base::ErrorCode::failed, "its client has gone"}};
    for (auto& [tenant, own] : logs_) {
        const auto erased = std::erase_if(own.for_copies, [&](const Unacknowledged& event) {
            if (event.ack.client == client) failed.tokens.push_back(event.ack.token);
            return event.ack.client == client;
        });
        if (erased > 0) acknowledge(own);
    }
    if (!failed.tokens.empty()) port_.report(std::move(failed));
}

bool Publisher::on_read(const std::string& tenant, wire::Position position) {
    if (store_.find({key_.id(), tenant}) == nullptr) return true;
    OwnLog& own = **own_log(tenant);
    if (own.epoch != 0 && position.epoch == own.epoch) return position.offset <= own.log->end().offset;
    if (position.epoch <= std::max(own.epoch, own.log->highest_epoch) || position.epoch >= kEpochJumpMax) return true;
    if (own.epoch != 0 && own.jumps++ >= kEpochJumpsMax) return true;
    own.log->highest_epoch = position.epoch;
    if (own.epoch == 0) return true;
    seal(own);
    own.epoch = 0;
    const std::string text = "a reader has seen a later epoch, so this log was restored while the clock was behind";
    port_.report(Warning{"log " + text_of(own.log->id) + ": " + text + "; it begins a new epoch"});
    fail_before(own.for_copies, kBeyondAll, {base::ErrorCode::failed, text});
    acknowledge(own);
    return true;
}

void Publisher::abandon(const base::Error& error) {
    for (auto& [tenant, own] : logs_) {
        fail_before(own.for_disk, kBeyondAll, error);
        fail_before(own.for_copies, kBeyondAll, error);
    }
}

}  // namespace grapevine::services::topics
