#include "platform/files/lock_file.hpp"

#include <array>
#include <cerrno>
#include <charconv>

#include "platform/files/file_calls.hpp"
#include "platform/process/process.hpp"

namespace grapevine::io {

namespace {

// The text has a fixed length, so it can overwrite the previous pid even on a full disk, where a new file stays empty.
void write_pid(const Fd& file) {
    constexpr std::size_t kLength = 20;
    std::string text = std::to_string(process_id());
    text.resize(kLength - 1, ' ');
    text += '\n';
    if (write_at(file, 0, text) != 0 || truncate_file(file, kLength) != 0) truncate_file(file, 0);
}

}  // namespace

base::Result<Fd> take_lock(std::string_view subject, const std::filesystem::path& path,
                           std::optional<telemetry::Kind> counted_as) {
    Fd file = open_locked(path);
    if (!file.valid() && errno == EAGAIN) return base::fail(base::ErrorCode::busy, std::string(subject) + ": in use");
    if (!file.valid()) return tl::unexpected(system_error(subject, "its lock cannot be opened", errno));
    write_pid(file);
    return counted_as ? Fd(file.release(), *counted_as) : std::move(file);
}

std::optional<std::int64_t> lock_holder(const std::filesystem::path& path) {
    if (!is_locked(path)) return std::nullopt;
    std::array<char, 24> text{};
    const Transfer got = read_at(open_file(path, FileUse::read, Links::refuse), 0, text);
    std::int64_t pid = 0;
    std::from_chars(text.data(), text.data() + got.bytes, pid);
    return pid;
}

bool is_still_at(const Fd& file, const std::filesystem::path& path) {
    return file_id(file).is_same_file(file_id(path));
}

}  // namespace grapevine::io
