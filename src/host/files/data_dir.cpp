#include "host/files/data_dir.hpp"

#include <string>

#include "base/encoding.hpp"
#include "host/control/node_registry.hpp"
#include "platform/files/files.hpp"
#include "platform/files/key_file.hpp"
#include "platform/files/lock_file.hpp"

namespace grapevine::host {

namespace {

constexpr std::string_view kDataDirectory = "data directory";
constexpr std::size_t kFormatBytesMax = 64;
constexpr const char* kLockName = "lock";
constexpr const char* kRecordName = "node.json";

}  // namespace

base::Status check_data_format(const std::filesystem::path& path) {
    const auto format = io::read_file("format file", path / "format", kFormatBytesMax, io::Privacy::anyone);
    if (!format)
        return format.error().code == base::ErrorCode::not_found ? base::Status{} : tl::unexpected(format.error());
    if (base::trimmed(*format) == "1") return {};
    return base::invalid(
        io::file_subject(kDataDirectory, path) + ": has format '" + base::printable(base::trimmed(*format)) +
        "', which a newer release of grapevine has written; this one reads format 1, and has changed nothing");
}

base::Result<DataDir> DataDir::open(const std::filesystem::path& path, telemetry::Kind kind) {
    if (const auto status = io::make_private_dir(kDataDirectory, path); !status) return tl::unexpected(status.error());
    if (const auto status = check_data_format(path); !status) return tl::unexpected(status.error());
    const std::string subject = io::file_subject(kDataDirectory, path);
    auto lock = io::take_lock(subject, path / kLockName, kind);
    if (!lock && lock.error().code == base::ErrorCode::busy) {
        const std::int64_t pid = data_dir_holder(path).value_or(0);
        lock.error().message += pid == 0 ? " by another process" : " by process " + std::to_string(pid);
    }
    if (!lock) return tl::unexpected(lock.error());
    io::remove_file(path / kRecordName);  // Left by a crashed node.
    return DataDir(path, std::move(*lock));
}

DataDir::~DataDir() {
    if (lock_.valid() && is_ours()) io::remove_file(path_ / kRecordName);
}

base::Result<base::SecretKey> DataDir::load_or_mint_key() const {
    return io::load_or_mint_key(path_ / "key");
}

base::Status DataDir::write_record(const NodeRecord& record) const {
    return io::write_file_atomically("state file", path_ / kRecordName, encode_record(record) + '\n',
                                     is_open_to_group_ ? 0640 : 0600, io::Durability::process);
}

void DataDir::open_to_group() {
    is_open_to_group_ = true;
    io::set_mode(path_, 0710);
    io::set_mode(path_ / kLockName, 0640);
}

bool DataDir::has_record() const {
    return has_node_record(path_);
}

bool DataDir::is_ours() const {
    return io::is_still_at(lock_, path_ / kLockName);
}

std::optional<std::int64_t> data_dir_holder(const std::filesystem::path& path) {
    return io::lock_holder(path / kLockName);
}

bool is_held_by(const std::filesystem::path& path, std::int64_t pid) {
    const auto holder = data_dir_holder(path);
    return holder && (*holder == pid || *holder == 0);
}

bool has_node_record(const std::filesystem::path& path) {
    std::error_code ignored;
    return std::filesystem::exists(path / kRecordName, ignored);
}

}  // namespace grapevine::host
