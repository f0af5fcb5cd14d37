#include "platform/files/log_files.hpp"

#include <cerrno>
#include <span>

namespace grapevine::io {

namespace {

namespace fs = std::filesystem;

// Makes the folders that lead from `folder` to `file`.
base::Status make_log_folders(fs::path folder, const fs::path& file) {
    for (const fs::path& part : file.parent_path()) {
        folder /= part;
        if (const int error = make_folder(folder); error != 0 && error != EEXIST)
            return log_file_error(folder, "make", error);
    }
    return {};
}

// A new file survives a power cut only if the folders that lead to it are synced, too.
base::Status sync_log_folders(fs::path folder, const fs::path& file) {
    for (const fs::path& part : file) {
        if (const int error = sync_folder(folder); error != 0) return log_file_error(folder, "sync", error);
        folder /= part;
    }
    return {};
}

}  // namespace

base::Status log_file_error(const fs::path& path, std::string_view action, int error) {
    return tl::unexpected(system_error(file_subject("event log", path), action, error));
}

base::Status read_log_file(const fs::path& path, std::uint64_t at, std::size_t size, base::Bytes& data) {
    const Fd file = open_file(path, FileUse::read);
    if (!file.valid()) return log_file_error(path, "open", errno);
    data.resize(size);
    std::size_t done = 0;
    Transfer got{1};
    for (; done < size && got.bytes > 0; done += got.bytes)
        got = read_at(file, at + done, std::span(reinterpret_cast<char*>(data.data()), size).subspan(done));
    data.resize(done);
    return got.error != 0 ? log_file_error(path, "read", got.error) : base::Status();
}

base::Status write_log_file(const fs::path& home, const fs::path& name, std::uint64_t at, base::ByteView data,
                            Durability durability) {
    const fs::path path = home / name;
    const bool is_new = at == 0;
    if (auto made = is_new ? make_log_folders(home, name) : base::Status(); !made) return made;
    const Fd file = open_file(path, is_new ? FileUse::create : FileUse::update);
    if (!file.valid()) return log_file_error(path, "open", errno);
    const std::uint64_t size = file_size(file).value_or(0);
    if (size < at)
        return base::fail(base::ErrorCode::not_found, file_subject("event log", path) + ": is shorter than it was");
    if (const int error = write_at(file, at, base::as_text(data)); error != 0)
        return log_file_error(path, "write", error);
    // Truncate only after writing: on a full disk, another file could take the freed blocks before the write.
    if (const int error = is_new && size > data.size() ? truncate_file(file, data.size()) : 0; error != 0)
        return log_file_error(path, "truncate", error);
    if (durability != Durability::synced) return {};
    if (const int error = sync_file(file); error != 0) return log_file_error(path, "sync", error);
    return is_new ? sync_log_folders(home, name) : base::Status();
}

// Syncs first, because after a process crash a complete file may exist only in the page cache.
base::Status rename_log_file(const fs::path& home, const fs::path& name, const fs::path& to) {
    const fs::path path = home / name;
    if (const Fd file = open_file(path, FileUse::update); file.valid()) sync_file(file);
    if (to.parent_path() != name.parent_path())
        if (auto made = make_log_folders(home, to); !made) return made;
    const int error = rename_file(path, home / to);
    return error == 0 ? base::Status() : log_file_error(path, "rename", error);
}

base::Status remove_log_file(const fs::path& path) {
    if (const int error = remove_file(path); error != 0) return log_file_error(path, "remove", error);
    if (remove_empty_folder(path.parent_path()) == 0) remove_empty_folder(path.parent_path().parent_path());
    return {};
}

}  // namespace grapevine::io
