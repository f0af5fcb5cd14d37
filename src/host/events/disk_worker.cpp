#include "host/events/disk_worker.hpp"

#include <cerrno>
#include <csignal>
#include <utility>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "kernel/wire/digest.hpp"
#include "platform/files/fd.hpp"
#include "platform/files/files.hpp"
#include "services/topics/state_file.hpp"

namespace grapevine::io {

namespace {

namespace fs = std::filesystem;
using services::topics::DiskOp;
using services::topics::DiskResult;

constexpr int kLogFolderDepth = 2;  // The tenant, the publisher.

base::Status log_file_error(const fs::path& path, std::string_view action, int error = errno) {
    return tl::unexpected(system_error(file_subject("event log", path), action, error));
}

// Relative to the folder that contains the root.
fs::path place_of(const fs::path& root, const std::string& path) {
    return path.find('/') == std::string::npos ? fs::path(path) : root.filename() / path;
}

// Ignores anything that is not a tenant's folder, such as lost+found.
base::Status list_log_files(const fs::path& root, const std::string& folder, int depth, DiskResult& result) {
    std::error_code error, ignored;
    for (fs::directory_iterator it(root / folder, error), end; !error && it != end; it.increment(error)) {
        const std::string name = it->path().filename().string();
        if (depth > 0 && it->is_regular_file(ignored)) {
            result.files[folder + name] = it->file_size(ignored);
        } else if (depth < kLogFolderDepth && it->is_directory(ignored) &&
                   (depth > 0 || wire::parse_name("tenant", name))) {
            const base::Status listed = list_log_files(root, folder + name + '/', depth + 1, result);
            if (!listed && listed.error().code == base::ErrorCode::exhausted) return listed;
            if (!listed) result.files[folder + name + '/'] = 0;
        }
    }
    return !error || error == std::errc::no_such_file_or_directory
               ? base::Status()
               : log_file_error(root / folder, "list", error.value());
}

base::Status list_event_files(const fs::path& root, DiskResult& result) {
    for (const std::string_view name : {services::topics::kStateFile, services::topics::kJournalFile}) {
        std::error_code error;
        if (const auto size = fs::file_size(root.parent_path() / name, error); !error) result.files.emplace(name, size);
    }
    return list_log_files(root, "", 0, result);
}

base::Status read_log_file(const fs::path& path, const DiskOp& op, DiskResult& result) {
    const Fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!file.valid()) return log_file_error(path, "open");
    result.data.resize(op.size);
    std::size_t done = 0;
    ssize_t got = 1;
    for (; done < op.size && got > 0; done += static_cast<std::size_t>(std::max<ssize_t>(got, 0)))
        got = ::pread(file.get(), result.data.data() + done, op.size - done, static_cast<off_t>(op.at + done));
    const int error = errno;
    result.data.resize(done);
    return got < 0 ? log_file_error(path, "read", error) : base::Status();
}

// Makes the folders that lead from `folder` to `file`.
base::Status make_log_folders(fs::path folder, const fs::path& file) {
    for (const fs::path& part : file.parent_path()) {
        folder /= part;
        if (::mkdir(folder.c_str(), 0700) != 0 && errno != EEXIST) return log_file_error(folder, "make");
    }
    return {};
}

// A new file survives a power cut only if the folders that lead to it are synced, too.
base::Status sync_log_folders(fs::path folder, const fs::path& file) {
    for (const fs::path& part : file) {
        const Fd opened(::open(folder.empty() ? "." : folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
        if (!opened.valid() || ::fsync(opened.get()) != 0) return log_file_error(folder, "sync");
        folder /= part;
    }
    return {};
}

base::Status write_log_file(const fs::path& home, const fs::path& name, const DiskOp& op) {
    const fs::path path = home / name;
    const bool is_new = op.at == 0;
    if (auto made = is_new ? make_log_folders(home, name) : base::Status(); !made) return made;
    const Fd file(::open(path.c_str(), O_WRONLY | O_CLOEXEC | (is_new ? O_CREAT : 0), 0600));
    const off_t size = file.valid() ? ::lseek(file.get(), 0, SEEK_END) : -1;
    if (size < 0) return log_file_error(path, "open");
    if (std::cmp_less(size, op.at))
        return base::fail(base::ErrorCode::not_found, file_subject("event log", path) + ": is shorter than it was");
    if (std::cmp_greater(size, op.at) && ::lseek(file.get(), static_cast<off_t>(op.at), SEEK_SET) < 0)
        return log_file_error(path, "seek");
    if (const int error = write_fully(file.get(), base::as_text(op.data)); error != 0)
        return log_file_error(path, "write", error);
    // Truncate only after writing: on a full disk, another file could take the freed blocks.
    if (is_new && std::cmp_greater(size, op.data.size()) &&
        ::ftruncate(file.get(), static_cast<off_t>(op.data.size())) != 0)
        return log_file_error(path, "truncate");
    if (!op.is_synced) return {};
    if (::fdatasync(file.get()) != 0) return log_file_error(path, "sync");
    return is_new ? sync_log_folders(home, name) : base::Status();
}

// Syncs first, because after a process crash a complete file may exist only in the page cache.
base::Status rename_log_file(const fs::path& home, const fs::path& name, const fs::path& to) {
    const fs::path path = home / name;
    if (const Fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC)); file.valid()) ::fdatasync(file.get());
    if (to.parent_path() != name.parent_path())
        if (auto made = make_log_folders(home, to); !made) return made;
    return ::rename(path.c_str(), (home / to).c_str()) == 0 ? base::Status() : log_file_error(path, "rename");
}

base::Status remove_log_file(const fs::path& path) {
    if (::unlink(path.c_str()) != 0) return log_file_error(path, "remove");
    if (::rmdir(path.parent_path().c_str()) == 0) ::rmdir(path.parent_path().parent_path().c_str());
    return {};
}

}  // namespace

DiskResult execute(const fs::path& root, const DiskOp& op) {
    DiskResult result{op.number};
    const fs::path home = root.parent_path(), name = place_of(root, op.path);
    base::Status done;
    switch (op.kind) {
        case DiskOp::Kind::list: done = list_event_files(root, result); break;
        case DiskOp::Kind::read: done = read_log_file(home / name, op, result); break;
        case DiskOp::Kind::write: done = write_log_file(home, name, op); break;
        case DiskOp::Kind::rename: done = rename_log_file(home, name, place_of(root, op.to)); break;
        case DiskOp::Kind::remove: done = remove_log_file(home / name); break;
    }
    if (!done) result.error = done.error();
    return result;
}

// The new thread inherits the mask.
DiskWorker::DiskWorker(Runtime& runtime) : runtime_(runtime) {
    sigset_t all, before;
    ::sigfillset(&all);
    ::pthread_sigmask(SIG_SETMASK, &all, &before);
    try {
        thread_ = std::thread([this] { work(); });
    } catch (const std::system_error& error) {
        runtime.log().write(LogLevel::warn, "delivery.events", "no thread (%s): the loop waits for the disk",
                            error.what());
    }
    ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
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

}  // namespace grapevine::io
