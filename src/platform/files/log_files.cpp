#include "platform/files/log_files.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <algorithm>
#include <utility>
#include "platform/files/fd.hpp"

namespace grapevine::io {

namespace {

namespace fs = std::filesystem;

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

}  // namespace

base::Status log_file_error(const fs::path& path, std::string_view action, int error) {
    return tl::unexpected(system_error(file_subject("event log", path), action, error));
}

base::Status read_log_file(const fs::path& path, std::uint64_t at, std::size_t size, base::Bytes& data) {
    const Fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!file.valid()) return log_file_error(path, "open");
    data.resize(size);
    std::size_t done = 0;
    ssize_t got = 1;
    for (; done < size && got > 0; done += static_cast<std::size_t>(std::max<ssize_t>(got, 0)))
        got = ::pread(file.get(), data.data() + done, size - done, static_cast<off_t>(at + done));
    const int error = errno;
    data.resize(done);
    return got < 0 ? log_file_error(path, "read", error) : base::Status();
}

base::Status write_log_file(const fs::path& home, const fs::path& name, std::uint64_t at, base::ByteView data,
                            Durability durability) {
    const fs::path path = home / name;
    const bool is_new = at == 0;
    if (auto made = is_new ? make_log_folders(home, name) : base::Status(); !made) return made;
    const Fd file(::open(path.c_str(), O_WRONLY | O_CLOEXEC | (is_new ? O_CREAT : 0), 0600));
    const off_t size = file.valid() ? ::lseek(file.get(), 0, SEEK_END) : -1;
    if (size < 0) return log_file_error(path, "open");
    if (std::cmp_less(size, at))
        return base::fail(base::ErrorCode::not_found, file_subject("event log", path) + ": is shorter than it was");
    if (std::cmp_greater(size, at) && ::lseek(file.get(), static_cast<off_t>(at), SEEK_SET) < 0)
        return log_file_error(path, "seek");
    if (const int error = write_fully(file.get(), base::as_text(data)); error != 0)
        return log_file_error(path, "write", error);
    // Truncate only after writing: on a full disk, another file could take the freed blocks before the write.
    if (is_new && std::cmp_greater(size, data.size()) && ::ftruncate(file.get(), static_cast<off_t>(data.size())) != 0)
        return log_file_error(path, "truncate");
    if (durability != Durability::synced) return {};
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

}  // namespace grapevine::io
