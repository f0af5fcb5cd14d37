#pragma once

// The state that a node saves beside its event logs: its running clock, the keepers that it knows, the patterns that it
// has kept, and the extent of each log.
//
// Rules
//  1. The *running clock* advances only while the node runs. Retention uses it, so a wrong wall clock cannot expire
//     events. It is saved every kClockSavedEvery while the node holds events, and at shutdown. After a crash it resumes
//     from the last save.
//  2. The clock starts at a random value. So times in files that were copied from another node are out of range, and
//     count as the time of this start.
//  3. An offline keeper stays known until it is removed from the mesh, is purged, or has handed over all its events.
//     At most wire::kKnownKeepersMax are saved; further ones are used only while they are online.
//  4. Logs have no index besides their file names, so a deleted file could go unnoticed. Each save therefore contains
//     an *inventory* of the logs, about 90 bytes for each. The state file lies outside the logs' folder, so it also
//     reveals that the whole folder was deleted or is not mounted. Between saves, each write to a log appends a record
//     to the *journal*, which is not synced. A save empties the journal.
//  5. Between saves, kNewStateFile is filled with zeros. This reserves room for the next save on a full disk.
//  6. A pattern that the node no longer keeps is *retired*. The node serves its copies until they have expired.

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>

#include "base/rng.hpp"
#include "services/topics/port.hpp"
#include "services/topics/wire/event_files.hpp"

namespace grapevine::services::topics {

inline constexpr std::string_view kStateFile = "events.state";
inline constexpr std::string_view kNewStateFile = "events.state.new";
inline constexpr std::string_view kJournalFile = "events.state.journal";
// The limit is this or the state's size, whichever is more.
inline constexpr std::uint64_t kJournalBytesMax = 256U << 10U;
inline constexpr base::Duration kClockSavedEvery = std::chrono::hours(1);
// Average write rate allowed for saves, excluding those for the clock and the journal. Our own choice: 22 MB a day.
inline constexpr std::uint64_t kSavedBytesPerSecond = 256;

class StateFile {
public:
    using Inventory = std::map<wire::LogId, wire::LogInventory>;
    // `port` must outlive this object.
    StateFile(Port& port, base::Rng& rng, SubmitOp submit, std::function<Inventory()> inventory);

    // Loads the state from the two files' contents and all segment timestamps. Nothing is saved before this call.
    // Returns the logs' inventory from the previous run.
    [[nodiscard]] Inventory load(std::optional<base::ByteView> content, base::ByteView journal,
                                 std::span<const std::uint64_t> stored_ms);

    [[nodiscard]] std::uint64_t now_ms() const;
    // Returns `stored_ms` if it came from this node's running clock, otherwise the time of this start.
    [[nodiscard]] std::uint64_t own_time(std::uint64_t stored_ms) const;
    [[nodiscard]] std::uint64_t age_ms(std::uint64_t stored_ms) const { return now_ms() - own_time(stored_ms); }

    [[nodiscard]] const std::map<base::EndpointId, wire::KnownKeeper>& keepers() const { return state_.keepers; }
    // A keeper with no tenants is removed. Returns false if nothing changed.
    bool set_keeper(const base::EndpointId& id, const wire::KnownKeeper& keeper);

    // Sets the patterns to keep, and retires the others. `oldest_ms` has the storage time of each tenant's oldest copy.
    void set_keep(const wire::Patterns& keep, const std::map<std::string, std::uint64_t>& oldest_ms);
    [[nodiscard]] bool has_kept(std::string_view tenant) const;
    [[nodiscard]] const wire::Patterns& keep() const { return state_.keep; }
    [[nodiscard]] const wire::Patterns& retired() const { return state_.retired; }
    [[nodiscard]] std::uint64_t retired_ms() const { return state_.retired_ms; }

    [[nodiscard]] bool may_publish(std::string_view tenant) const {
        return !wire::within_tenant(state_.publish_grants, tenant).empty();
    }
    // A caller that modifies these must request a save.
    [[nodiscard]] wire::Patterns& publish_grants() { return state_.publish_grants; }
    [[nodiscard]] std::map<base::EndpointId, wire::KeeperGaps>& peer_gaps() { return state_.peer_gaps; }

    // Journals a change of the inventory. `stored` holds the newly stored events, if any, all of one epoch.
    void journal(const wire::LogId& log, const wire::LogInventory& inventory, const wire::Span& stored);
    // Schedules a save of the clock. Call while the node holds events.
    void keep_time();
    // Saves as soon as kSavedBytesPerSecond allows.
    void save_paced();
    void save();
    void save_soon() { save_at_ = port_.now(); }
    // Returns false if the operation is not the state file's.
    bool on_disk(const DiskResult& result);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const { return save_at_; }

private:
    void write_journal(base::Bytes records);

    Port& port_;
    SubmitOp submit_;
    std::function<Inventory()> inventory_;
    wire::EventState state_;
    base::TimePoint loaded_at_, saved_at_;
    bool is_loaded_ = false, has_file_ = false, has_failed_ = false;
    std::optional<std::uint64_t> write_;  // The save in progress.
    std::size_t written_bytes_ = 0;
    std::uint64_t journal_bytes_ = 0;
    std::uint64_t journal_write_ = 0;  // The latest journal write.
    base::Bytes journal_tail_;         // The records since the save under way began.
    bool is_outdated_ = false;         // The state changed after the current save began.
    std::optional<base::TimePoint> save_at_;
};

}  // namespace grapevine::services::topics
