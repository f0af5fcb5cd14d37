#include "services/topics/groups/group_table.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "services/topics/store.hpp"

namespace grapevine::services::topics {

namespace {

constexpr std::string_view kNewGroupsFile = "events.state.groups.new";
constexpr std::uint64_t kGroupsFileBytesMax = 1U << 30U;

}  // namespace

void GroupTable::load(std::uint64_t file_bytes) {
    file_bytes_ = std::min(file_bytes, kGroupsFileBytesMax);
    is_loaded_ = file_bytes == 0;
    if (!is_loaded_)
        operation_ = submit_({.kind = DiskOp::Kind::read, .path = std::string(kGroupsFile), .size = file_bytes_});
}

void GroupTable::on_read(const DiskResult& result) {
    is_loaded_ = true;
    auto records = wire::decode_group_file(result.data);
    if (!records) return void(damage_ = records.error().message + "; groups that no other keeper has will begin anew");
    for (wire::GroupRecord& record : *records) {
        StoredGroup& group = groups_[record.id()];
        group.record = std::move(record);
        announce_whole(group);
    }
}

StoredGroup* GroupTable::find(const wire::GroupId& id) {
    const auto group = groups_.find(id);
    return group == groups_.end() ? nullptr : &group->second;
}

bool GroupTable::has_room_for(const wire::GroupId& id) const {
    if (const auto group = groups_.find(id); group != groups_.end() && group->second.is_in_use()) return true;
    const auto counts = [&](const auto& entry) {
        return entry.second.is_in_use() && entry.first.tenant() == id.tenant();
    };
    return std::cmp_less(std::ranges::count_if(groups_, counts), kGroupsOfTenantMax);
}

bool GroupTable::forget_a_deletion() {
    std::map<std::string_view, std::vector<const wire::GroupRecord*>> unused;
    for (const auto& [id, group] : groups_)
        if (!group.is_in_use()) unused[id.tenant()].push_back(&group.record);
    const auto most = std::ranges::max_element(unused, {}, [](const auto& entry) { return entry.second.size(); });
    if (most == unused.end()) return false;
    groups_.erase(std::ranges::min(most->second, {}, &wire::GroupRecord::generation)->id());
    return true;
}

StoredGroup* GroupTable::find_or_add(const wire::GroupId& id) {
    if (StoredGroup* group = find(id)) return group;
    if (groups_.size() >= wire::kGroupsMax && !forget_a_deletion()) return nullptr;
    return &groups_.emplace(id, StoredGroup{{id.name, {id.pattern}}}).first->second;
}

void GroupTable::forget(const wire::GroupId& id) {
    groups_.erase(id);
    save();
}

void GroupTable::announce_whole(StoredGroup& group) {
    announce(group);
    group.whole_version = group.version;
    group.log_versions.clear();
}

void GroupTable::set_progress(StoredGroup& group, wire::Cursor cursor) {
    const wire::Cursor before = std::exchange(group.record.cursor, std::move(cursor));
    const auto essence = [](const wire::LogCursor& log) { return std::tie(log.done, log.gap_end, log.branch_end); };
    bool has_changed = before.is_new != group.record.cursor.is_new;
    std::size_t kept = 0;
    for (const auto& [id, log] : group.record.cursor.logs) {
        const auto earlier = before.logs.find(id);
        kept += earlier != before.logs.end() ? 1U : 0U;
        if (earlier != before.logs.end() && essence(earlier->second) == essence(log)) continue;
        group.log_versions[id] = version_ + 1;
        has_changed = true;
    }
    if (!has_changed && kept == before.logs.size()) return;
    kept == before.logs.size() ? announce(group) : announce_whole(group);
    save_paced();
}

void GroupTable::save_paced() {
    const base::Duration by_size = std::chrono::milliseconds(1000 * file_bytes_ / kGroupBytesSavedPerSecond);
    due_at_ = base::earliest(due_at_, port_.now() + std::max(kGroupsSavedEvery, by_size));
}

std::uint64_t GroupTable::save() {
    due_at_ = port_.now();
    if (operation_) return saves_begun_ + 1;
    due_at_.reset();
    std::vector<const wire::GroupRecord*> records;
    for (const auto& [id, group] : groups_)
        if (group.record.generation > 0) records.push_back(&group.record);
    DiskOp op{
        .kind = DiskOp::Kind::write, .path = std::string(kNewGroupsFile), .data = wire::encode_group_file(records)};
    file_bytes_ = op.data.size();
    operation_ = submit_(std::move(op));
    return ++saves_begun_;
}

bool GroupTable::on_disk(const DiskResult& result) {
    if (operation_ != result.number) return false;
    operation_.reset();
    const bool was_renaming = std::exchange(is_renaming_, false);
    const bool has_failed = result.error && (is_loaded_ || result.error->code != base::ErrorCode::not_found);
    if (std::exchange(has_failed_, has_failed) != has_failed)
        port_.report(LogTrouble{std::string(kGroupsFile), has_failed ? result.error->message : ""});
    if (has_failed) {
        due_at_ = port_.now() + kDiskRetry;
    } else if (!is_loaded_) {
        on_read(result);
    } else if (was_renaming) {
        saves_done_ = saves_begun_;
        on_deadline();
    } else {
        is_renaming_ = true;
        operation_ = submit_(
            {.kind = DiskOp::Kind::rename, .path = std::string(kNewGroupsFile), .to = std::string(kGroupsFile)});
    }
    return true;
}

void GroupTable::on_deadline() {
    if (operation_ || !due_at_ || *due_at_ > port_.now()) return;
    due_at_.reset();
    is_loaded_ ? void(save()) : load(file_bytes_);
}

}  // namespace grapevine::services::topics
