#pragma once

// The records of a keeper's groups, and their file. Each change gets a *version*, by which GroupPeers knows what
// another keeper lacks. A crash takes only the progress since the last save, which is then done again.

#include <map>
#include <optional>

#include "services/topics/port.hpp"
#include "services/topics/wire/group_records.hpp"

namespace grapevine::services::topics {

inline constexpr std::string_view kGroupsFile = "events.state.groups";
inline constexpr std::size_t kGroupsOfTenantMax = 64;
// Progress is saved this often, or as fast as the second limit allows. Our own choice.
inline constexpr base::Duration kGroupsSavedEvery = std::chrono::seconds(1);
inline constexpr std::uint64_t kGroupBytesSavedPerSecond = 100'000;

struct StoredGroup {
    wire::GroupRecord record;
    wire::GroupRole role = wire::GroupRole::none;
    std::uint64_t version = 0;
    std::uint64_t whole_version = 0;  // A keeper that lacks this version needs the whole record.
    std::map<wire::LogId, std::uint64_t> log_versions{};

    [[nodiscard]] bool is_in_use() const { return record.exists() || role != wire::GroupRole::none; }
};

class GroupTable {
public:
    // `port` must outlive this object.
    GroupTable(Port& port, SubmitOp submit) : port_(port), submit_(std::move(submit)) {}

    // `file_bytes` is 0 if there is no file.
    void load(std::uint64_t file_bytes);
    [[nodiscard]] bool is_loaded() const { return is_loaded_; }
    // Says once why the file could not be used.
    [[nodiscard]] std::optional<std::string> take_damage() { return std::exchange(damage_, std::nullopt); }

    [[nodiscard]] const std::map<wire::GroupId, StoredGroup>& all() const { return groups_; }
    [[nodiscard]] StoredGroup* find(const wire::GroupId& id);
    // Whether its tenant may have this group in use. Deleted groups do not count.
    [[nodiscard]] bool has_room_for(const wire::GroupId& id) const;
    // A new group has generation 0. When the table is full, the oldest deletion of the tenant with the most is
    // forgotten. Returns null if there is none.
    [[nodiscard]] StoredGroup* find_or_add(const wire::GroupId& id);
    // No session may use the group.
    void forget(const wire::GroupId& id);
    // announce() has the other keepers told of the group's role, and announce_whole() of all its record.
    void announce(StoredGroup& group) { group.version = ++version_; }
    void announce_whole(StoredGroup& group);
    void set_progress(StoredGroup& group, wire::Cursor cursor);
    [[nodiscard]] std::uint64_t version() const { return version_; }

    void save_paced();
    // The records are on disk once saves() has reached the returned number.
    std::uint64_t save();
    [[nodiscard]] std::uint64_t saves() const { return saves_done_; }
    [[nodiscard]] bool has_failed() const { return has_failed_; }  // The last read or save.
    // Returns false if the operation is not the table's.
    bool on_disk(const DiskResult& result);
    void on_deadline();
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const { return operation_ ? std::nullopt : due_at_; }

private:
    void on_read(const DiskResult& result);
    [[nodiscard]] bool forget_a_deletion();

    Port& port_;
    SubmitOp submit_;
    std::optional<std::string> damage_;
    std::map<wire::GroupId, StoredGroup> groups_;
    std::uint64_t version_ = 0, file_bytes_ = 0, saves_begun_ = 0, saves_done_ = 0;
    std::optional<std::uint64_t> operation_;
    std::optional<base::TimePoint> due_at_;  // Of the next read or save.
    bool is_loaded_ = false, is_renaming_ = false, has_failed_ = false;
};

}  // namespace grapevine::services::topics
