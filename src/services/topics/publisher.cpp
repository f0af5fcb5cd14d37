#include "services/topics/publisher.hpp"

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>

#include "base/encoding.hpp"
#include "base/units.hpp"

namespace grapevine::services::topics {

namespace {

constexpr base::Duration kDuplicateToldEvery = std::chrono::minutes(1);
constexpr unsigned kEpochRandomBits = 20;
// The highest epoch to jump to. It stops a reader or a wrong clock from exhausting the epochs.
constexpr std::uint64_t kEpochJumpMax = std::uint64_t{1} << 63U;
constexpr std::size_t kBatchOverheadMax = 1024 + wire::kTopicBytesMax;

bool always(const auto& /*event*/) {
    return true;
}

std::string_view id_in(const wire::EventHeaders& headers) {
    const auto id = std::ranges::find(headers, wire::kEventIdHeader, &wire::EventHeaders::value_type::first);
    return id == headers.end() ? std::string_view() : id->second;
}

struct IdentifiedEvent {
    std::string_view id, topic;
    wire::Position position;
};

std::vector<IdentifiedEvent> ids_in(const wire::Batch& batch) {
    std::vector<IdentifiedEvent> found;
    for (const wire::BatchEvent& event : wire::read_events(batch, {{"**"}}).value_or(std::vector<wire::BatchEvent>()))
        if (const std::string_view id = wire::id_of(event); !id.empty())
            found.push_back({id, event.topic, {batch.first.epoch, batch.first.offset + event.index}});
    return found;
}

}  // namespace

Publisher::Publisher(const Parts& parts, SubmitOp submit)
    : config_(parts.config),
      port_(parts.port),
      store_(parts.store),
      state_(parts.state),
      key_(parts.key),
      rng_(parts.rng),
      counters_(parts.counters),
      submit_(std::move(submit)) {}

void Publisher::load() {
    for (const auto& [id, log] : store_.logs()) {
        if (id.publisher != key_.id() || !own_log(id.tenant)) continue;
        for (const auto& [serial, segment] : log.segments | std::views::reverse)
            if (segment.has_ids && std::cmp_less_equal(state_.age_ms(segment.stored_ms), base::in_ms(kIdWindow)))
                id_files_.emplace_back(id.tenant, serial);
    }
    read_id_file();
}

void Publisher::read_id_file() {
    for (; !id_files_.empty(); id_files_.pop_front()) {
        Log& log = *logs_.at(id_files_.front().first).log;
        const Segment* segment = log.segment(id_files_.front().second);
        if (segment == nullptr) continue;
        const std::uint64_t size = std::min(segment->written, kSegmentBytesMax + wire::kBatchBytesMax);
        id_read_ = submit_({.kind = DiskOp::Kind::read, .path = wire::segment_path(log.id, *segment), .size = size});
        return;
    }
}

bool Publisher::on_disk(const DiskResult& result) {
    if (result.number != id_read_) return false;
    const auto [tenant, serial] = id_files_.front();
    id_files_.pop_front();
    OwnLog& own = logs_.at(tenant);
    const Segment* segment = own.log->segment(serial);
    std::vector<std::tuple<std::string_view, std::string_view, wire::Position, std::uint64_t>> found;
    for (base::ByteView rest = result.data; !rest.empty();) {
        const wire::ScannedRecord record = wire::scan_record(own.log->id, rest, rest.size());
        rest = rest.subspan(record.bytes);
        const auto batch = wire::read_batch(own.log->id, record.content);
        if (!batch || (segment != nullptr && batch->end() > segment->end())) continue;  // Left by a failed write.
        for (const auto& [id, topic, position] : ids_in(*batch))
            found.emplace_back(id, topic, position, state_.own_time(record.stored_ms));
    }
    for (const auto& [id, topic, position, stored_ms] : found | std::views::reverse)
        if (!own.ids.add_oldest(id, topic, position, stored_ms)) {
            std::erase_if(id_files_, [&](const auto& file) { return file.first == own.log->id.tenant; });
            break;
        }
    read_id_file();
    return true;
}

base::Result<Publisher::OwnLog*> Publisher::own_log(std::string_view tenant) {
    if (const auto own = logs_.find(tenant); own != logs_.end()) return &own->second;
    const auto log = store_.find_or_add({key_.id(), std::string(tenant)});
    if (!log) return tl::unexpected(log.error());
    return &logs_.emplace(tenant, OwnLog{*log, Copies(**log, state_)}).first->second;
}

const Copies* Publisher::copies(const wire::LogId& log) const {
    const auto own = log.publisher == key_.id() ? logs_.find(log.tenant) : logs_.end();
    return own == logs_.end() ? nullptr : &own->second.copies;
}

bool Publisher::uses_ids(const wire::LogId& own) const {
    const auto found = logs_.find(own.tenant);
    return found != logs_.end() && found->second.uses_ids;
}

void Publisher::each_log(const std::function<void(const Log&, const Copies&)>& visit) const {
    for (const auto& [tenant, own] : logs_)
        visit(*own.log, own.copies);
}

base::Result<Publisher::OwnLog*> Publisher::admit(std::string_view topic, const wire::EventHeaders& headers,
                                                  std::size_t bytes, std::uint32_t copies) {
    if (const auto valid = wire::check_topic(topic); !valid) return tl::unexpected(valid.error());
    if (const auto valid = wire::check_event(bytes, headers); !valid) return tl::unexpected(valid.error());
    if (copies > kCopiesMax) return base::invalid("copies: at most " + std::to_string(kCopiesMax));
    if (const auto may = port_.may(key_.id(), wire::TopicRight::publish, topic); !may)
        return tl::unexpected(may.error());
    if (!is_ready()) {
        owes_room_ = true;
        if (!store_.loaded()) return tl::unexpected(store_.loaded().error());
        return base::fail(base::ErrorCode::busy, "the event logs are being opened");
    }
    if (bytes + kBatchOverheadMax > config_.retention_bytes && !config_.quotas.contains(wire::tenant_of(topic)))
        return base::invalid("event: " + std::to_string(bytes) + " bytes are more than this node retains of a tenant");
    auto found = own_log(wire::tenant_of(topic));
    if (!found) return found;
    OwnLog& own = **found;
    const auto room = store_.has_room(*own.log, own.batch.bytes() + bytes + kBatchOverheadMax);
    if (!room && !original_of(own, id_in(headers))) return tl::unexpected(room.error());
    if (own.log->unwritten_bytes >= kUnwrittenBytesMax || own.for_disk.size() >= kAwaitedMax)
        own.owes_room = true;
    else if (copies > 0 && own.for_copies.size() >= kAwaitedMax)
        own.owes_room_for_copies = true;
    else
        return found;
    return base::fail(base::ErrorCode::busy, "too many events wait for the disk or for keepers");
}

void Publisher::begin_epoch(OwnLog& own) {
    if (own.epoch != 0) return;
    const std::uint64_t last = own.log->highest_epoch;
    const std::uint64_t by_clock =
        (port_.unix_ms() << kEpochRandomBits | rng_.below(1U << kEpochRandomBits)) % kEpochJumpMax;
    own.log->highest_epoch = own.epoch = by_clock > last ? by_clock : last + 1 + rng_.below(std::uint64_t{1} << 32U);
}

// Returns the position of the earlier event with this id. That event does not count if it was lost to damage, was
// purged, or was dropped before a keeper had it.
std::optional<wire::Position> Publisher::original_of(OwnLog& own, std::string_view id) {
    const auto position = id.empty() ? std::nullopt : own.ids.find(id, state_.now_ms());
    if (position && (*position < own.log->purge_until || own.dropped.at(*position) != nullptr)) return std::nullopt;
    if (!position || *position < own.log->floor || *position >= own.log->end) return position;
    const Extent* extent = own.log->extent_after(*position);
    return extent != nullptr && extent->from <= *position ? position : std::nullopt;
}

// Payloads are not compared, so warn in case the id was reused by mistake.
void Publisher::note_duplicate(OwnLog& own, std::string_view id) {
    ++counters_.duplicates;
    if (own.told_of_duplicate && port_.now() - *own.told_of_duplicate < kDuplicateToldEvery) return;
    own.told_of_duplicate = port_.now();
    port_.report(Warning{"tenant " + own.log->id.tenant + ": the event with the id '" +
                         base::printable(id, wire::kEventIdBytesMax) +
                         "' is not stored again, because an earlier one had that id"});
}

wire::Position Publisher::add(OwnLog& own, std::string_view topic, const wire::EventHeaders& headers,
                              base::ByteView payload) {
    if (own.owes_marker || own.batch.count() == wire::kBatchEventsMax ||
        own.batch.bytes() + payload.size() > kBatchBytesWanted)
        seal(own);
    begin_epoch(own);
    if (own.batch.count() == 0) {
        own.unix_ms = port_.unix_ms();
        unsealed_.insert(own.log->id.tenant);
    }
    const wire::Position position{own.epoch, own.log->end.offset + own.batch.count()};
    own.batch.add(topic, headers, payload);
    if (const std::string_view id = id_in(headers); !id.empty()) {
        own.ids.add_newest(id, topic, position, state_.now_ms());
        own.has_ids = own.uses_ids = true;
    }
    ++counters_.published;
    return position;
}

base::Result<wire::Position> Publisher::publish(std::string_view topic, const wire::EventHeaders& headers,
                                                base::ByteView payload, std::optional<AckRequest> ack) {
    const auto admitted = admit(topic, headers, payload.size(), ack ? ack->copies : 0);
    if (!admitted) {
        counters_.refused += admitted.error().code == base::ErrorCode::busy ? 0U : 1U;
        return tl::unexpected(admitted.error());
    }
    OwnLog& own = **admitted;
    const auto original = original_of(own, id_in(headers));
    const wire::Position position = original ? *original : add(own, topic, headers, payload);
    if (original) note_duplicate(own, id_in(headers));
    if (!ack) return position;
    if (original) unsealed_.insert(own.log->id.tenant);  // The original may already be durable.
    own.copies.want(ack->copies);
    std::string kept(ack->copies == 0 ? std::string_view() : topic);
    if (original && !own.ids.was_of(id_in(headers), topic)) kept = own.log->id.tenant + "/**";  // Its topic is unknown.
    std::deque<Unacknowledged>& awaited = ack->copies == 0 ? own.for_disk : own.for_copies;
    awaited.insert(
        original ? std::ranges::upper_bound(awaited, position, {}, &Unacknowledged::position) : awaited.end(),
        {position, *ack, std::move(kept)});
    return position;
}

void Publisher::append(OwnLog& own, std::uint32_t count) {
    const wire::Position end = own.log->end;
    base::Bytes bytes = own.batch.seal(key_, {own.log->id, {own.epoch, end.offset}, count, end.epoch, own.unix_ms});
    const wire::Batch batch = *wire::read_batch(own.log->id, bytes);
    own.copies.on_appended(batch);
    store_.append(*own.log, batch, std::move(bytes), {.has_ids = std::exchange(own.has_ids, false)});
}

void Publisher::seal(OwnLog& own) {
    if (own.batch.count() > 0) append(own, own.batch.count());
    if (!std::exchange(own.owes_marker, false)) return;
    own.epoch = 0;
    begin_epoch(own);
    own.unix_ms = port_.unix_ms();
    append(own, 1);
}

// New events must stay at the end of the log, so a batch beyond that end needs a restore marker first.
bool Publisher::prepare_restore(const wire::Batch& batch, wire::Position listed_end) {
    const auto is_servable = [&](const wire::BatchSection& section) {
        return !section.body.empty() && port_.may(key_.id(), wire::TopicRight::publish, section.topic);
    };
    if (!std::ranges::all_of(batch.sections, is_servable) || !own_log(batch.log.tenant)) return false;
    OwnLog& own = logs_.at(batch.log.tenant);
    const std::uint64_t epoch = std::max(batch.first.epoch, listed_end.epoch < kEpochJumpMax ? listed_end.epoch : 0);
    if (own.log->highest_epoch == 0) own.log->highest_epoch = epoch;
    go_on_above(own, epoch);
    seal(own);
    // If the clock is behind, new events sort before the lost ones, and would be the first to be evicted.
    const Extent* uncopied = own.log->extent_after(own.copies.after_restored(own.copies.copied_whole()));
    if (uncopied != nullptr && uncopied->from < batch.first && store_.would_evict(batch)) return false;
    return own.epoch == 0 ? batch.first.epoch <= own.log->highest_epoch : batch.end() <= own.log->end;
}

void Publisher::restore(const wire::Batch& batch, base::Bytes bytes) {
    OwnLog& own = logs_.at(batch.log.tenant);
    own.copies.on_restored(batch.run());
    // The batch's running-clock age is lost, so use the wall clock. If that is wrong, a retry may be stored twice.
    const std::uint64_t age_ms = std::max(port_.unix_ms(), batch.unix_ms) - std::min(port_.unix_ms(), batch.unix_ms);
    const auto ids = std::cmp_less(age_ms, base::in_ms(kIdWindow)) ? ids_in(batch) : std::vector<IdentifiedEvent>();
    for (const auto& [id, topic, position] : ids)
        if (!own.ids.find(id, state_.now_ms())) own.ids.add_newest(id, topic, position, state_.now_ms());
    store_.append(*own.log, batch, std::move(bytes), {.has_ids = !ids.empty()});
}

void Publisher::run() {
    for (const std::string& tenant : std::exchange(unsealed_, {})) {
        OwnLog& own = logs_.at(tenant);
        seal(own);
        acknowledge(own);
        if (own.log->segments.size() > kOwnSegmentsMax) store_.limit_files(*own.log, own.copies.copied_whole());
    }
    if (is_ready() && std::exchange(owes_room_, false)) port_.report(PublishRoom{});
}

void Publisher::fail_if(std::deque<Unacknowledged>& awaited, const std::function<bool(const Unacknowledged&)>& fails,
                        const base::Error& error) {
    Acknowledged failed{{}, error};
    std::erase_if(awaited, [&](const Unacknowledged& event) {
        if (!fails(event)) return false;
        failed.tokens.push_back(event.ack.token);
        return true;
    });
    if (!failed.tokens.empty()) port_.report(std::move(failed));
}

// Fails the events that can no longer get enough copies. They are at either end of the queue: keepers refuse old events
// that have expired there, and new ones that follow a skipped event.
void Publisher::fail_refused(OwnLog& own) {
    const Copies& copies = own.copies;
    const auto is_hopeless = [&](const Unacknowledged& event) {
        return copies.is_refused(event.position) &&
               copies.count_possible(event.position, event.topic) < event.ack.copies;
    };
    if (own.for_copies.empty() || (!is_hopeless(own.for_copies.front()) && !is_hopeless(own.for_copies.back()))) return;
    const auto skipped = copies.first_skipped();
    fail_if(own.for_copies, is_hopeless,
            {base::ErrorCode::failed,
             skipped ? "a keeper never stored the event at offset " + std::to_string(skipped->offset) +
                           ", which is now older than all that it retains. It copies later events, but they do not "
                           "count until that one expires here or is purged. Read it from this node, or add a keeper"
                     : "the event has already expired on a keeper, or was purged there; see its --retention-size"});
}

void Publisher::acknowledge(OwnLog& own) {
    Acknowledged done;
    const wire::Position written = std::min(own.log->end, own.log->first_unwritten());
    for (; !own.for_disk.empty() && own.for_disk.front().position < written; own.for_disk.pop_front())
        done.tokens.push_back(own.for_disk.front().ack.token);
    if (!own.for_copies.empty()) {
        const wire::Position kept = std::min(own.copies.reached_by(1), written);
        const auto end = std::ranges::lower_bound(own.for_copies, kept, {}, &Unacknowledged::position);
        std::array<std::optional<wire::Position>, kCopiesMax + 1> reached;
        const auto is_safe = [&](const Unacknowledged& event) {
            auto& until = reached.at(event.ack.copies);
            if (!until) until = own.copies.reached_by(event.ack.copies);
            if (event.position >= *until || own.copies.count(event.position, event.topic) < event.ack.copies)
                return false;
            done.tokens.push_back(event.ack.token);
            return true;
        };
        own.for_copies.erase(std::remove_if(own.for_copies.begin(), end, is_safe), end);
    }
    if (!done.tokens.empty()) port_.report(std::move(done));
    fail_refused(own);
    const auto pay = [&](bool& owes, bool has_room) {
        if ((has_room || own.log->error) && std::exchange(owes, false)) port_.report(PublishRoom{});
    };
    pay(own.owes_room, own.log->unwritten_bytes <= kUnwrittenBytesMax / 2 && own.for_disk.size() <= kAwaitedMax / 2);
    pay(own.owes_room_for_copies, own.for_copies.size() <= kAwaitedMax / 2);
}

// Keepers confirm whatever this node still has, so an event that it has lost must stop waiting for confirmation.
void Publisher::on_changed(const Log& log, Store::Change change) {
    if (change == Store::Change::appended || log.id.publisher != key_.id()) return;
    const auto found = logs_.find(log.id.tenant);
    if (found == logs_.end()) return;
    OwnLog& own = found->second;
    acknowledge(own);
    if (change == Store::Change::written || change == Store::Change::cleared) return;
    if (change == Store::Change::failed) {
        fail_if(own.for_disk, always<Unacknowledged>, *log.error);
        fail_if(own.for_copies, always<Unacknowledged>, *log.error);
    }
    if (change == Store::Change::expired && own.copies.wanted() > 0) {
        own.dropped.add({log.inventory.copied, log.floor});
        own.dropped.limit(wire::kListedSpansMax);
    }
    const auto is_gone = [&](const Unacknowledged& event) {
        const Extent* extent = log.extent_after(event.position);
        return event.position < log.end && (extent == nullptr || extent->from > event.position);
    };
    const std::string fate = change == Store::Change::expired ? "has expired" : "was damaged";
    fail_if(own.for_copies, is_gone, {base::ErrorCode::failed, "the event " + fate + " before enough keepers had it"});
    acknowledge(own);
}

// Persists the confirmed position. Keepers reconfirm after a restart, but may be absent when a publish is retried.
void Publisher::on_copies_changed(OwnLog& own) {
    if (const wire::Position copied = own.copies.reached_by(1); copied > own.log->inventory.copied) {
        own.copies.on_copied(copied);
        own.log->inventory.copied = copied;
        store_.journal(*own.log);
    }
    acknowledge(own);
}

void Publisher::on_kept(const base::EndpointId& keeper, const wire::Patterns& patterns, const wire::LogKept& kept) {
    const auto found = logs_.find(kept.tenant);
    if (found == logs_.end()) return;
    found->second.copies.on_kept(keeper, patterns, kept);
    on_copies_changed(found->second);
    if (found->second.log->segments.size() > kOwnSegmentsMax) unsealed_.insert(kept.tenant);  // For run().
    store_.review_expiry();
}

void Publisher::forget_keeper(const base::EndpointId& keeper) {
    for (auto& [tenant, own] : logs_) {
        own.copies.forget(keeper);
        on_copies_changed(own);
    }
    store_.review_expiry();
}

void Publisher::withdraw(std::uint64_t client) {
    for (auto& [tenant, own] : logs_) {
        fail_if(own.for_copies, [&](const Unacknowledged& event) { return event.ack.client == client; },
                {base::ErrorCode::failed, "the publishing client disconnected"});
        acknowledge(own);
    }
}

void Publisher::limit_to(const wire::Patterns& granted) {
    for (auto& [tenant, own] : logs_) {
        fail_if(
            own.for_copies, [&](const Unacknowledged& event) { return !wire::covers(granted, event.topic); },
            {base::ErrorCode::denied, "this node has lost its --publish for the event before enough keepers had it"});
        acknowledge(own);
    }
}

bool Publisher::on_read(const std::string& tenant, wire::Position position) {
    const auto found = logs_.find(tenant);
    if (found == logs_.end()) return true;
    OwnLog& own = found->second;
    own.was_read = true;
    if (own.epoch != 0 && position.epoch == own.epoch) return position.offset <= own.log->end.offset;
    go_on_above(own, position.epoch);
    return true;
}

void Publisher::go_on_above(OwnLog& own, std::uint64_t epoch) {
    if (epoch <= own.log->highest_epoch || epoch >= kEpochJumpMax || own.jumps++ >= kEpochJumpsMax) return;
    own.log->highest_epoch = epoch;
    own.owes_marker = true;
    unsealed_.insert(own.log->id.tenant);
    port_.report(Warning{"log " + text_of(own.log->id) +
                         ": a reader has seen a later epoch, so this log was restored, was cloned or has lost its end; "
                         "it continues in a higher epoch"});
}

void Publisher::abandon(const base::Error& error) {
    for (auto& [tenant, own] : logs_) {
        fail_if(own.for_disk, always<Unacknowledged>, error);
        fail_if(own.for_copies, always<Unacknowledged>, error);
    }
}

}  // namespace grapevine::services::topics
