#include "host/files/data_dir.hpp"

#include <array>
#include <cerrno>
#include <charconv>
#include <string>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/encoding.hpp"
#include "host/control/node_registry.hpp"
#include "platform/files/files.hpp"
#include "platform/files/key_file.hpp"

namespace grapevine::io {

namespace {

constexpr std::string_view kDataDirectory = "data directory";
constexpr std::size_t kFormatBytesMax = 64;
constexpr const char* kLockName = "lock";
constexpr const char* kRecordName = "node.json";

struct flock whole_file(short type) {
    struct flock lock{};
    lock.l_type = type;
    lock.l_whence = SEEK_SET;
    return lock;
}

std::int64_t read_pid(int fd) {
    std::array<char, 24> text{};
    const ssize_t got = ::pread(fd, text.data(), text.size(), 0);
    std::int64_t pid = 0;
    if (got > 0) std::from_chars(text.data(), text.data() + got, pid);
    return pid;
}

// The text has a fixed length, so it can overwrite the previous pid even on a full disk. A new file then stays empty.
void write_pid(int fd) {
    constexpr std::size_t kLength = 20;
    std::string text = std::to_string(::getpid());
    text.resize(kLength - 1, ' ');
    text += '\n';
    if (::pwrite(fd, text.data(), text.size(), 0) != static_cast<ssize_t>(text.size()) || ::ftruncate(fd, kLength) != 0)
        static_cast<void>(::ftruncate(fd, 0) == 0);
}

}  // namespace

base::Status check_data_format(const std::filesystem::path& path) {
    const auto format = read_file("format file", path / "format", kFormatBytesMax, Privacy::anyone);
    if (!format)
        return format.error().code == base::ErrorCode::not_found ? base::Status{} : tl::unexpected(format.error());
    if (base::trimmed(*format) == "1") return {};
    return base::invalid(
        file_subject(kDataDirectory, path) + ": has format '" + base::printable(base::trimmed(*format)) +
        "', which a newer release of grapevine has written; this one reads format 1, and has changed nothing");
}

base::Result<DataDir> DataDir::open(const std::filesystem::path& path, telemetry::Kind kind) {
    if (const auto status = make_private_dir(kDataDirectory, path); !status) return tl::unexpected(status.error());
    if (const auto status = check_data_format(path); !status) return tl::unexpected(status.error());
    const std::string subject = file_subject(kDataDirectory, path);
    Fd fd(::open((path / kLockName).c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600), kind);
    if (!fd.valid()) return tl::unexpected(system_error(subject, "its lock cannot be opened", errno));
    struct flock lock = whole_file(F_WRLCK);
    if (::fcntl(fd.get(), F_OFD_SETLK, &lock) != 0) {
        if (errno != EAGAIN && errno != EACCES) return tl::unexpected(system_error(subject, "cannot be locked", errno));
        const std::int64_t pid = read_pid(fd.get());
        return base::fail(base::ErrorCode::busy,
                          subject + ": in use by another node" + (pid == 0 ? "" : ", process " + std::to_string(pid)));
    }
    write_pid(fd.get());
    ::unlink((path / kRecordName).c_str());  // Left by a crashed node.
    return DataDir(path, std::move(fd));
}

DataDir::~DataDir() {
    if (lock_.valid() && is_ours()) ::unlink((path_ / kRecordName).c_str());
}

base::Result<base::SecretKey> DataDir::load_or_mint_key() const {
    return io::load_or_mint_key(path_ / "key");
}

base::Status DataDir::write_record(const NodeRecord& record) const {
    return write_file_atomically("state file", path_ / kRecordName, encode_record(record) + '\n', 0600,
                                 Durability::process);
}

bool DataDir::has_record() const {
    return ::access((path_ / kRecordName).c_str(), F_OK) == 0;
}

bool DataDir::is_ours() const {
    struct stat held{};
    struct stat there{};
    return ::fstat(lock_.get(), &held) == 0 && ::stat((path_ / kLockName).c_str(), &there) == 0 &&
           held.st_dev == there.st_dev && held.st_ino == there.st_ino;
}

std::optional<std::int64_t> data_dir_holder(const std::filesystem::path& path) {
    const Fd fd(::open((path / kLockName).c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
    if (!fd.valid()) return std::nullopt;
    struct flock lock = whole_file(F_RDLCK);
    if (::fcntl(fd.get(), F_OFD_GETLK, &lock) != 0 || lock.l_type == F_UNLCK) return std::nullopt;
    return read_pid(fd.get());
}

bool is_held_by(const std::filesystem::path& path, std::int64_t pid) {
    const auto holder = data_dir_holder(path);
    return holder && (*holder == pid || *holder == 0);
}

bool has_node_record(const std::filesystem::path& path) {
    return ::access((path / kRecordName).c_str(), F_OK) == 0;
}

}  // namespace grapevine::io
