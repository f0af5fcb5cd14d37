#pragma once

// What keepers store about a consumer group, and how two copies of it are merged.
//
//   record  name · generation u64 · origin u64 · is deleted · created u64 · is restored · cursor (event_cursor.hpp)
//   update  record · role · is whole · is answer
//   file    checksum (8 bytes) · version u8 · list of records
//
// Within one generation and origin, progress only grows, so copies merge by union. A rewind or a deletion raises the
// generation. The *origin* is 0 for a generation that began at the oldest event, and random otherwise. Two origins
// in one generation have begun at different places without knowing of each other. Their union could skip events that
// one of them wants, so they merge by intersection, into the next generation.
//
// A rewind or a deletion raises the generation to at least the Unix time in milliseconds, as in a hybrid logical clock
// (Kulkarni et al. 2014). So of two changes that did not know of each other, the later holds. One that knew of the
// other holds whatever the clocks say. A deletion does not apply to a group that was created after it.
//
// After a change with a clock that was far ahead, the time would order nothing until it has come. So the next change
// begins a new *era*, which is in the bits above the time.

#include <cstdint>
#include <string>
#include <vector>

#include "services/topics/wire/event_cursor.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kGroupsMax = 1024;
inline constexpr std::size_t kGroupUpdateMax = kCursorTextMax;
inline constexpr std::uint64_t kGenerationMax = std::uint64_t{1} << 62U;

// The pattern is part of a group's identity, because grants are for patterns. So a group of the same name that somebody
// has made in a partition, or at a keeper of few topics, cannot replace this one.
struct GroupId {
    std::string pattern, name;
    // A pattern that begins with a wildcard counts as a tenant of that name.
    [[nodiscard]] std::string_view tenant() const { return tenant_of(pattern); }
    friend auto operator<=>(const GroupId&, const GroupId&) = default;
};

struct GroupRecord {
    std::string name;
    Cursor cursor;                 // Has the events that are acknowledged, dead-lettered, or before the start.
    std::uint64_t generation = 0;  // 0: no such group is known.
    std::uint64_t origin = 0;
    bool is_deleted = false;
    // Unix time, and not 0. It tells a group from an earlier one of its name, which the keepers have lost or deleted.
    std::uint64_t created_ms = 0;
    bool is_restored = false;  // It is from a backup, no keeper has a better copy, and no consumer was told yet.

    [[nodiscard]] GroupId id() const { return {cursor.pattern, name}; }
    [[nodiscard]] bool exists() const { return generation > 0 && !is_deleted; }
    friend bool operator==(const GroupRecord&, const GroupRecord&) = default;
};

// What the sender of an update does for the group.
enum class GroupRole : std::uint8_t { none, asking, serving };
struct GroupUpdate {
    GroupRecord record;
    GroupRole role = GroupRole::none;
    bool is_whole = true;    // Otherwise it has only the logs that have changed since the last update on this stream.
    bool is_answer = false;  // To AskGroup.
    friend bool operator==(const GroupUpdate&, const GroupUpdate&) = default;
};

// The generation that a rewind or a deletion at this time gives a group that has `generation`.
[[nodiscard]] std::uint64_t generation_of_change(std::uint64_t generation, std::uint64_t unix_ms);
// Whether the record is a deletion that applies to the group of its name that was created at this time.
[[nodiscard]] bool deletes(const GroupRecord& record, std::uint64_t created_ms);
// Adds the progress of `other` to `log`.
void unite(LogCursor& log, const LogCursor& other);
enum class Merged : std::uint8_t {
    progress,  // Only the cursor may have changed, by union.
    replaced,  // `record` is now `other`.
    resolved,  // `record` is a new generation, which the sender of `other` lacks.
    outdated   // `other` is of an earlier generation. Its sender needs `record`.
};
// Both must have the same id.
Merged merge(GroupRecord& record, const GroupRecord& other);

[[nodiscard]] base::Bytes encode(const GroupUpdate& update);
base::Result<GroupUpdate> decode_group_update(base::ByteView bytes);
[[nodiscard]] base::Bytes encode_group_file(const std::vector<const GroupRecord*>& records);
base::Result<std::vector<GroupRecord>> decode_group_file(base::ByteView bytes);
// Returns the file with each record marked as restored. A damaged file is returned unchanged.
[[nodiscard]] base::Bytes restored_group_file(base::ByteView bytes);

}  // namespace grapevine::wire
