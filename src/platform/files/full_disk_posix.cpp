#include "platform/files/full_disk.hpp"

#include <cerrno>
#include <csignal>
#include <mutex>

#include <sys/resource.h>

#include "platform/files/fd.hpp"

namespace grapevine::io {

namespace {

// Process-wide, like RLIMIT_FSIZE itself.
struct FileLimit {
    std::mutex mutex;
    int users = 0;
    rlim_t former = RLIM_INFINITY;
};

FileLimit& file_limit() {
    static FileLimit limit;
    return limit;
}

bool set_soft_limit(rlim_t bytes) {
    rlimit limit{};
    if (::getrlimit(RLIMIT_FSIZE, &limit) != 0) return false;
    limit.rlim_cur = bytes;
    return ::setrlimit(RLIMIT_FSIZE, &limit) == 0;
}

}  // namespace

// SIGXFSZ would kill the process. It stays ignored afterwards, because another thread may be mid-write when the limit
// is lifted.
base::Result<FullDisk> FullDisk::begin() {
    FileLimit& shared = file_limit();
    const std::lock_guard lock(shared.mutex);
    if (shared.users == 0) {
        rlimit limit{};
        std::signal(SIGXFSZ, SIG_IGN);
        if (::getrlimit(RLIMIT_FSIZE, &limit) != 0 || !set_soft_limit(0))
            return tl::unexpected(system_error("size of files", "cannot be limited", errno));
        shared.former = limit.rlim_cur;
    }
    ++shared.users;
    return FullDisk();
}

bool FullDisk::is_active() {
    const std::lock_guard lock(file_limit().mutex);
    return file_limit().users > 0;
}

FullDisk::~FullDisk() {
    if (!lives_) return;
    FileLimit& shared = file_limit();
    const std::lock_guard lock(shared.mutex);
    if (--shared.users == 0) static_cast<void>(set_soft_limit(shared.former));
}

}  // namespace grapevine::io
