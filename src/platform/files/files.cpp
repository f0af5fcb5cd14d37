#include "platform/files/files.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>

#include "base/encoding.hpp"
#include "base/legible.hpp"
#include "platform/files/privacy.hpp"
#include "platform/loop/clock.hpp"

namespace grapevine::io {

namespace {

tl::unexpected<base::Error> refuse(const std::string& subject, std::string_view rule, base::ErrorCode code) {
    return base::fail(code, subject + ": " + std::string(rule));
}

tl::unexpected<base::Error> too_long(const std::string& subject, std::size_t bytes_max) {
    return refuse(subject, "is too long, at most " + std::to_string(bytes_max) + " bytes", base::ErrorCode::invalid);
}

// A pipe that no writer has opened yet reads as an empty file, so wait first.
bool wait_for_pipe(const Fd& pipe, base::TimePoint until) {
    while (read_clock() < until)
        if (wait_for({pipe.get()}, std::chrono::ceil<std::chrono::milliseconds>(until - read_clock()))) return true;
    return false;
}

// Reads one byte beyond the limit, to detect a file that has grown. The size is only a hint, because files that are
// generated as they are read have none.
base::Result<std::string> read_all(const std::string& subject, const Fd& file, std::size_t bytes_max) {
    const auto size = file_size(file);
    if (size > bytes_max) return too_long(subject, bytes_max);
    const base::TimePoint until = read_clock() + kPipePatience;
    std::string content(size.value_or(0) + 1, '\0');
    std::size_t length = 0;
    while (length <= bytes_max) {
        if (!size && !wait_for_pipe(file, until))
            return refuse(subject, "is a pipe whose writer has not closed it", base::ErrorCode::failed);
        if (length == content.size()) content.resize(std::min(2 * length, bytes_max + 1));
        const Transfer got = read_some(file.get(), std::span(content).subspan(length));
        if (got.error != 0) return tl::unexpected(system_error(subject, "cannot be read", got.error));
        if (got.is_end()) break;
        length += got.bytes;
    }
    if (length > bytes_max) return too_long(subject, bytes_max);
    content.resize(length);
    return content;
}

base::Status write_new_file(const std::string& subject, const std::filesystem::path& path, std::string_view content,
                            FileMode mode, Durability durability) {
    const Fd file = open_file(path, FileUse::create_new);
    if (!file.valid()) return tl::unexpected(system_error(subject, "cannot be created", errno));
    int error = write_at(file, 0, content);
    if (error == 0 && mode != 0600) error = set_mode(path, mode);
    if (error == 0 && durability == Durability::synced) error = sync_file(file);
    return error == 0 ? base::Status() : tl::unexpected(system_error(subject, "cannot be written", error));
}

bool is_device_name(std::string_view name) {
    name = name.substr(0, name.find('.'));
    const bool is_port =
        name.size() == 4 && (name.starts_with("com") || name.starts_with("lpt")) && name[3] >= '0' && name[3] <= '9';
    return is_port || name == "con" || name == "prn" || name == "aux" || name == "nul";
}

}  // namespace

std::string portable_name(std::string_view name) {
    return (is_device_name(name) ? "_" : "") + std::string(name);
}

std::string original_name(std::string_view name) {
    return std::string(name.starts_with('_') && is_device_name(name.substr(1)) ? name.substr(1) : name);
}

std::string file_subject(std::string_view what, const std::filesystem::path& path) {
    return std::string(what) + " '" + base::legible(path.string(), 256) + '\'';
}

base::Result<std::string> read_file(std::string_view what, const std::filesystem::path& path, std::size_t bytes_max,
                                    Privacy privacy, Links links) {
    const std::string subject = file_subject(what, path);
    const Fd file = open_file(path, FileUse::peek, links);
    if (!file.valid()) {
        const int error = errno;
        if (error == ELOOP)
            return refuse(subject, "is a symbolic link, must be a regular file", base::ErrorCode::invalid);
        if (std::error_code ignored; error == ENOENT && std::filesystem::is_symlink(path, ignored))
            return refuse(subject, "is a symbolic link to a missing file", base::ErrorCode::failed);
        return tl::unexpected(system_error(subject, "cannot be opened", error));
    }
    if (const auto fault = fault_of_file(file, privacy)) return refuse(subject, fault->message, fault->code);
    return read_all(subject, file, bytes_max);
}

base::Status write_file_atomically(std::string_view what, const std::filesystem::path& path, std::string_view content,
                                   FileMode mode, Durability durability) {
    const std::string subject = file_subject(what, path);
    std::error_code ignored;
    if (std::filesystem::is_other(path, ignored))  // Otherwise root could replace /dev/null.
        return refuse(subject, "is a device, a pipe or a socket, and is not replaced", base::ErrorCode::invalid);
    std::array<std::uint8_t, 4> random{};
    fill_random(random.data(), random.size());
    const auto temporary = std::filesystem::path(path) += '.' + base::hex_encode(random);
    base::Status status = write_new_file(subject, temporary, content, mode, durability);
    if (const int error = status ? rename_file(temporary, path) : 0; error != 0)
        status = tl::unexpected(system_error(subject, "cannot be replaced", error));
    if (!status) {
        remove_file(temporary);
        return status;
    }
    const int error = durability == Durability::synced ? sync_folder(path.parent_path()) : 0;
    return error == 0 ? status : tl::unexpected(system_error(subject, "cannot sync its directory", error));
}

base::Status make_private_dir(std::string_view what, const std::filesystem::path& path) {
    const std::string subject = file_subject(what, path);
    std::error_code error;
    if (path.has_parent_path()) {
        std::filesystem::create_directories(path.parent_path(), error);
        if (error) return tl::unexpected(system_error(subject, "cannot create its parent directories", error.value()));
    }
    if (const int made = make_folder(path); made != 0 && made != EEXIST)
        return tl::unexpected(system_error(subject, "cannot be created", made));
    if (const auto fault = fault_of_folder(path)) return refuse(subject, fault->message, fault->code);
    return {};
}

base::Status make_folder_of(std::string_view what, const std::filesystem::path& file) {
    const std::filesystem::path folder = file.parent_path();
    std::error_code error;
    if (folder.empty() || std::filesystem::exists(folder, error)) return {};
    return make_private_dir("folder of " + std::string(what), folder);
}

base::Result<Fd> open_for_appending(std::string_view subject, const std::filesystem::path& path) {
    Fd file = open_file(path, FileUse::append);
    if (!file.valid()) return tl::unexpected(system_error(subject, "cannot be opened", errno));
    return file;
}

base::Status append_whole(const std::string& subject, const Fd& file, std::string_view record) {
    Transfer put{.would_block = true};
    while (put.would_block)
        put = write_some(file.get(), record);
    if (put.error != 0) return tl::unexpected(system_error(subject, "cannot be written", put.error));
    if (put.bytes == record.size()) return {};
    const auto size = file_size(file);
    const bool undone = size && truncate_file(file, *size - put.bytes) == 0;
    return base::fail(base::ErrorCode::exhausted,
                      subject + ": no room for a record" + (undone ? "" : ", and a part of it remains"));
}

base::Status make_private_file(std::string_view what, const std::filesystem::path& path) {
    const Fd file = open_file(path, FileUse::create, Links::refuse);
    if (!file.valid()) return tl::unexpected(system_error(file_subject(what, path), "open", errno));
    set_mode(path, 0600);
    return {};
}

FileEnd read_end(const std::filesystem::path& path, std::size_t bytes_max) {
    const Fd file = open_file(path, FileUse::peek, Links::refuse);
    const std::uint64_t size = file.valid() ? file_size(file).value_or(0) : 0;
    const std::uint64_t from = size > bytes_max ? size - bytes_max : 0;
    FileEnd out{std::string(static_cast<std::size_t>(size - from), '\0'), from == 0};
    if (size > 0) out.text.resize(read_at(file, from, out.text).bytes);
    return out;
}

}  // namespace grapevine::io
