#include "services/topics/state_file.hpp"

#include <algorithm>
#include <utility>

#include "base/units.hpp"

namespace grapevine::services::topics {

namespace {

// The range of the clock's random start: 2,000 years.
constexpr std::uint64_t kFirstTimeSpread = std::uint64_t{1} << 46U;
constexpr base::Duration kSaveRetry = std::chrono::minutes(1);

// Returns the latest time that our running clock can have reached. It was saved shortly before the node stopped.
std::uint64_t latest_time(const wire::EventState& saved) {
    return saved.running_ms + static_cast<std::uint64_t>(base::in_ms(2 * kClockSavedEvery));
}

// Returns the time of the last entry.
std::uint64_t replay(base::ByteView journal, wire::EventState& saved) {
    std::uint64_t time_ms = saved.running_ms;
    for (wire::JournalEntry& entry : wire::read_journal(journal)) {
        if (entry.time_ms < time_ms || entry.time_ms > latest_time(saved)) continue;
        time_ms = entry.time_ms;
        wire::LogInventory& log = saved.logs[entry.log];
        for (const wire::Run& run : entry.change.events.runs())
            log.events.add(run);
        entry.change.events = std::move(log.events);
        log = std::move(entry.change);
    }
    return time_ms;
}

}  // namespace

StateFile::StateFile(Port& port, base::Rng& rng, SubmitOp submit, std::function<Inventory()> inventory)
    : port_(port), submit_(std::move(submit)), inventory_(std::move(inventory)) {
    state_.first_ms = state_.running_ms = kFirstTimeSpread + rng.below(kFirstTimeSpread);
}

StateFile::Inventory StateFile::load(std::optional<base::ByteView> content, base::ByteView journal,
                                     std::span<const std::uint64_t> stored_ms) {
    auto saved = wire::decode_event_state(content.value_or(base::ByteView()));
    if (content && !saved)
        port_.report(
            Warning{saved.error().message + "; this node has lost its list of absent keepers and of its log files"});
    const bool has_news = !state_.keepers.empty();
    if (saved) {
        state_.keepers.insert(saved->keepers.begin(), saved->keepers.end());
        while (state_.keepers.size() > wire::kKnownKeepersMax)
            state_.keepers.erase(state_.keepers.begin());
        state_.keep = saved->keep;
        state_.retired = saved->retired;
        state_.retired_ms = saved->retired_ms;
        state_.first_ms = saved->first_ms;
        state_.publish_grants = saved->publish_grants;
        state_.peer_gaps = std::move(saved->peer_gaps);
        state_.running_ms = replay(journal, *saved);
        journal_bytes_ = journal.size();
        for (const std::uint64_t time : stored_ms)
            if (time <= latest_time(*saved)) state_.running_ms = std::max(state_.running_ms, time);
    }
    loaded_at_ = port_.now();
    is_loaded_ = true;
    has_file_ = saved.has_value();
    if (has_news || (saved && saved->running_ms != state_.running_ms)) save_soon();
    return saved ? std::move(saved->logs) : Inventory();
}

std::uint64_t StateFile::now_ms() const {
    return state_.running_ms + static_cast<std::uint64_t>(base::in_ms(port_.now() - loaded_at_));
}

std::uint64_t StateFile::own_time(std::uint64_t stored_ms) const {
    return stored_ms < state_.first_ms || stored_ms > now_ms() ? state_.running_ms : stored_ms;
}

bool StateFile::set_keeper(const base::EndpointId& id, const wire::KnownKeeper& keeper) {
    const auto known = state_.keepers.find(id);
    const bool is_known = known != state_.keepers.end();
    if (is_known ? known->second == keeper
                 : keeper.awaited().empty() || state_.keepers.size() >= wire::kKnownKeepersMax)
        return false;
    state_.keepers[id] = keeper;
    if (keeper.awaited().empty()) state_.keepers.erase(id);
    save();
    return true;
}

void StateFile::set_keep(const wire::Patterns& keep, const std::map<std::string, std::uint64_t>& oldest_ms) {
    const auto has_unkept = [&](const std::string& pattern, std::uint64_t until_ms) {
        return !wire::covers(keep, pattern) && std::ranges::any_of(oldest_ms, [&](const auto& tenant) {
            return tenant.second <= until_ms && wire::covers(wire::tenant_of(pattern), tenant.first);
        });
    };
    const auto retire = [&](const std::string& pattern) {
        if (!wire::covers(state_.retired, pattern)) state_.retired.push_back(pattern);
        state_.retired_ms = now_ms();
    };
    std::erase_if(state_.retired, [&](const std::string& pattern) { return !has_unkept(pattern, state_.retired_ms); });
    if (has_file_ && state_.keep != keep) save_soon();
    for (const std::string& pattern : std::exchange(state_.keep, keep))
        if (has_unkept(pattern, now_ms())) retire(pattern);
    // Copies that match no pattern were placed here manually, or the state file was lost.
    for (const auto& [tenant, time] : oldest_ms)
        if (!(has_file_ && has_kept(tenant)) && !wire::covers(keep, tenant + "/**")) retire(tenant + "/**");
    if (state_.retired.size() > wire::kPatternsMax) state_.retired = {"**"};
}

bool StateFile::has_kept(std::string_view tenant) const {
    return !wire::within_tenant(state_.keep, tenant).empty() || !wire::within_tenant(state_.retired, tenant).empty();
}

void StateFile::keep_time() {
    if (!has_file_ && !write_ && !save_at_) save();
    if (!save_at_) save_at_ = port_.now() + kClockSavedEvery;
}

void StateFile::journal(const wire::LogId& log, const wire::LogInventory& inventory, const wire::Span& stored) {
    const wire::LogInventory change{wire::RunSet({stored.from, stored.to, stored.from.epoch}),
                                    inventory.floor,
                                    inventory.oldest_ms,
                                    inventory.newest_ms,
                                    inventory.denied,
                                    inventory.copied,
                                    inventory.skipped,
                                    inventory.former_floor,
                                    inventory.retained};
    base::Bytes record = wire::encode(wire::JournalEntry{now_ms(), log, change});
    if (write_) journal_tail_.insert(journal_tail_.end(), record.begin(), record.end());
    const bool is_full = journal_bytes_ >= std::max<std::uint64_t>(kJournalBytesMax, written_bytes_);
    if (is_full && has_failed_) return;
    write_journal(std::move(record));
    if (is_full && !write_) save_soon();
}

void StateFile::write_journal(base::Bytes records) {
    const std::uint64_t at = std::exchange(journal_bytes_, journal_bytes_ + records.size());
    journal_write_ = submit_({.kind = DiskOp::Kind::write,
                              .path = std::string(kJournalFile),
                              .at = at,
                              .data = std::move(records),
                              .is_synced = false});
}

void StateFile::save_paced() {
    const base::Duration by_size = std::chrono::milliseconds(1000 * written_bytes_ / kSavedBytesPerSecond);
    save_at_ = base::earliest(save_at_, std::max(port_.now(), saved_at_ + by_size));
}

void StateFile::save() {
    save_at_.reset();
    is_outdated_ = write_.has_value();
    if (!is_loaded_ || write_) return;
    wire::EventState present = state_;
    present.running_ms = now_ms();
    present.logs = inventory_();
    DiskOp op{.kind = DiskOp::Kind::write, .path = std::string(kNewStateFile), .data = wire::encode(present)};
    saved_at_ = port_.now();
    const auto has_events = [](const auto& entry) { return !entry.second.events.empty(); };
    if (std::ranges::any_of(present.logs, has_events)) save_at_ = saved_at_ + kClockSavedEvery;
    written_bytes_ = op.data.size();
    write_ = submit_(std::move(op));
}

bool StateFile::on_disk(const DiskResult& result) {
    if (result.number == journal_write_ && result.error) {
        // A save replaces the lost record, or else reports the fault.
        save_at_ = base::earliest(save_at_, port_.now() + kSaveRetry);
        if (!has_failed_) save_paced();
    }
    if (write_ != result.number) return result.number == journal_write_;
    write_.reset();
    base::Bytes tail = std::exchange(journal_tail_, {});
    if (std::exchange(has_failed_, result.error.has_value()) != result.error.has_value())
        port_.report(LogTrouble{std::string(kStateFile), result.error ? result.error->message : ""});
    if (result.error) {
        save_at_ = port_.now() + kSaveRetry;
        return true;
    }
    has_file_ = true;
    submit_({.kind = DiskOp::Kind::rename, .path = std::string(kNewStateFile), .to = std::string(kStateFile)});
    submit_({.kind = DiskOp::Kind::write, .path = std::string(kNewStateFile), .data = base::Bytes(written_bytes_)});
    if (std::exchange(journal_bytes_, 0) > 0) write_journal(std::move(tail));
    if (is_outdated_) save();
    return true;
}

}  // namespace grapevine::services::topics
