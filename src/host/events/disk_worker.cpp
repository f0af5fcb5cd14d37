#include "host/events/disk_worker.hpp"

#include <cerrno>
#include <utility>
#include <vector>

#include "base/parsing.hpp"
#include "kernel/wire/digest.hpp"
#include "platform/files/fd.hpp"
#include "platform/files/files.hpp"
#include "platform/files/list_folder.hpp"
#include "platform/files/log_files.hpp"
#include "platform/process/process.hpp"
#include "services/topics/groups/group_table.hpp"
#include "services/topics/state_file.hpp"

namespace grapevine::host {

namespace {

namespace fs = std::filesystem;
using services::topics::DiskOp;
using services::topics::DiskResult;

constexpr int kLogFolderDepth = 2;  // Logs are in <tenant>/<publisher>.

// Relative to the folder that contains the root.
fs::path place_of(const fs::path& root, const std::string& path) {
    if (path.find('/') == std::string::npos) return path;
    fs::path place = root.filename();
    for (std::string_view rest = path; !rest.empty();)
        place /= io::portable_name(base::take_until(rest, '/'));
    return place;
}

// Ignores anything that is not a tenant's folder, such as lost+found.
base::Status list_log_files(const fs::path& place, const std::string& folder, int depth, DiskResult& result) {
    std::vector<io::FolderEntry> entries;
    const int error = io::list_folder(place, entries);
    for (const io::FolderEntry& entry : entries) {
        const std::string name = io::original_name(entry.name);
        if (depth > 0 && !entry.is_folder) {
            result.files[folder + name] = entry.bytes;
        } else if (depth < kLogFolderDepth && entry.is_folder && (depth > 0 || wire::parse_name("tenant", name))) {
            const base::Status listed = list_log_files(place / entry.name, folder + name + '/', depth + 1, result);
            if (!listed && listed.error().code == base::ErrorCode::exhausted) return listed;
            if (!listed) result.files[folder + name + '/'] = 0;
        }
    }
    return error == 0 || error == ENOENT ? base::Status() : io::log_file_error(place, "list", error);
}

base::Status list_event_files(const fs::path& root, DiskResult& result) {
    for (const std::string_view name :
         {services::topics::kStateFile, services::topics::kJournalFile, services::topics::kGroupsFile}) {
        std::error_code error;
        if (const auto size = fs::file_size(root.parent_path() / name, error); !error) result.files.emplace(name, size);
    }
    return list_log_files(root, "", 0, result);
}

}  // namespace

DiskResult execute(const fs::path& root, const DiskOp& op) {
    DiskResult result{op.number};
    const fs::path home = root.parent_path(), name = place_of(root, op.path);
    base::Status done;
    switch (op.kind) {
        case DiskOp::Kind::list: done = list_event_files(root, result); break;
        case DiskOp::Kind::read: done = io::read_log_file(home / name, op.at, op.size, result.data); break;
        case DiskOp::Kind::write:
            done = io::write_log_file(home, name, op.at, op.data,
                                      op.is_synced ? io::Durability::synced : io::Durability::process);
            break;
        case DiskOp::Kind::rename: done = io::rename_log_file(home, name, place_of(root, op.to)); break;
        case DiskOp::Kind::remove: done = io::remove_log_file(home / name); break;
    }
    if (!done) result.error = done.error();
    return result;
}

DiskWorker::DiskWorker(io::Runtime& runtime) : runtime_(runtime) {
    try {
        io::with_signals_blocked([this] { thread_ = std::thread([this] { work(); }); });
    } catch (const std::system_error& error) {
        runtime.log().write(io::LogLevel::warn, "delivery.events",
                            "cannot start the disk thread (%s); disk I/O will block the loop", error.what());
    }
}

DiskWorker::~DiskWorker() {
    {
        const std::lock_guard lock(mutex_);
        is_ending_ = true;
    }
    changed_.notify_all();
    if (thread_.joinable()) thread_.join();
}

void DiskWorker::submit(fs::path root, DiskOp op, Done done) {
    if (!thread_.joinable())
        return runtime_.post([done = std::move(done), result = execute(root, op)] { done(result); });
    {
        const std::lock_guard lock(mutex_);
        jobs_.push_back({std::move(root), std::move(op), std::move(done)});
    }
    changed_.notify_all();
}

void DiskWorker::wait() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return jobs_.empty(); });
}

void DiskWorker::work() {
    std::unique_lock lock(mutex_);
    for (;;) {
        changed_.wait(lock, [this] { return is_ending_ || !jobs_.empty(); });
        if (jobs_.empty()) return;
        {
            Job job = std::move(jobs_.front());
            lock.unlock();
            runtime_.post([done = std::move(job.done), result = execute(job.root, job.op)]() mutable {
                done(std::move(result));
            });
        }
        lock.lock();
        jobs_.pop_front();
        if (jobs_.empty()) changed_.notify_all();
    }
}

}  // namespace grapevine::host
