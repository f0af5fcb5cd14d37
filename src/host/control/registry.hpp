#pragma once

// A registry of this user's running processes of one kind: nodes, supervisors or collectors. Each has a small JSON file
// in a private directory, io::runtime_dir().
//
// A process counts as alive while it holds the lock of its own directory, so a reused process id misleads nobody.
// Readers remove the files of dead processes. A file that cannot be decoded is kept, because it may belong to a later
// release.
//
// A record type has `pid` and these members:
//   kSubject                   its name in errors, such as "node record"
//   kFolder                    the subfolder of its files, or empty
//   members()                  the content of its file
//   file_name()                the name of its file, without ".json"
//   locked()                   the directory whose lock it holds
//   is_before(other)           its order in lists

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/result.hpp"
#include "host/files/data_dir.hpp"
#include "platform/files/files.hpp"

namespace grapevine::host {

struct RecordMember {
    const char* name;
    std::variant<std::string*, std::int64_t*, std::uint64_t*, std::vector<std::string>*> value;
    bool required = true;
};
using RecordMembers = std::vector<RecordMember>;

inline constexpr std::size_t kRecordBytesMax = 64U * 1024U;
inline constexpr std::size_t kRecordsMax = 65536;  // Limit on the registry files that are examined.

std::string encode_members(const RecordMembers& members);
// Ignores unknown members. Numbers must not be negative.
base::Status decode_members(std::string_view subject, std::string_view text, const RecordMembers& members);

template <typename Record>
std::string encode_record(Record record) {
    return encode_members(record.members());
}

template <typename Record>
base::Result<Record> decode_record(std::string_view text) {
    Record record;
    const auto status = decode_members(Record::kSubject, text, record.members());
    return status ? base::Result<Record>(std::move(record)) : tl::unexpected(status.error());
}

inline constexpr std::chrono::hours kRecordAgeMax{24};

// Returns the registry's directory or a subfolder, created with mode 0700 if absent. Fails unless it is private.
base::Result<std::filesystem::path> registry_dir(std::string_view folder = {});

template <typename Record>
class Registry {
public:
    // Opens the current user's registry.
    static base::Result<Registry> open() {
        auto dir = registry_dir(Record::kFolder);
        return dir ? base::Result<Registry>(Registry(std::move(*dir))) : tl::unexpected(dir.error());
    }
    // `dir` must exist.
    explicit Registry(std::filesystem::path dir) : dir_(std::move(dir)) {}

    base::Status add(const Record& record) const {
        return io::write_file_atomically("registry file", place_of(record), encode_record(record) + '\n', 0600,
                                         io::Durability::process);
    }
    // Recreates the record if it is missing, for example after a temporary-file cleaner ran. Also rewrites it daily,
    // because such cleaners delete by age.
    base::Status keep(const Record& record) const {
        std::error_code error;
        const auto written = std::filesystem::last_write_time(place_of(record), error);
        const bool is_fresh = !error && std::filesystem::file_time_type::clock::now() - written < kRecordAgeMax;
        return is_fresh ? base::Status{} : add(record);
    }
    // Does nothing if the entry now belongs to another process.
    void remove(const Record& record) const {
        const std::filesystem::path path = place_of(record);
        const auto there = read_alive(path);
        if (there && is_same(*there, record)) io::remove_file(path);
    }
    // Returns the records of live processes, and removes the others' files.
    [[nodiscard]] std::vector<Record> list() const {
        std::vector<Record> records;
        std::error_code error;
        std::filesystem::directory_iterator it(dir_, error);
        for (std::size_t seen = 0; !error && it != std::filesystem::directory_iterator() && seen < kRecordsMax;
             it.increment(error)) {
            if (it->path().extension() != ".json") continue;
            ++seen;
            if (auto record = read_alive(it->path())) records.push_back(std::move(*record));
        }
        std::sort(records.begin(), records.end(), [](const Record& a, const Record& b) { return a.is_before(b); });
        return records;
    }

private:
    static std::optional<Record> read_alive(const std::filesystem::path& path) {
        const auto text = io::read_file("registry file", path, kRecordBytesMax, io::Privacy::owner_only);
        auto record = text ? decode_record<Record>(*text) : tl::unexpected(text.error());
        if (!record) return std::nullopt;
        if (is_held_by(record->locked(), record->pid)) return std::move(*record);
        io::remove_file(path);
        return std::nullopt;
    }
    static bool is_same(const Record& one, const Record& other) {
        return one.pid == other.pid && one.locked() == other.locked();
    }
    // If another process, such as a node with the same key, uses the usual file name, the process id is added to it.
    [[nodiscard]] std::filesystem::path place_of(const Record& record) const {
        std::filesystem::path usual = dir_ / (record.file_name() + ".json");
        std::filesystem::path other = dir_ / (record.file_name() + '-' + std::to_string(record.pid) + ".json");
        const auto there = read_alive(usual);
        if (there && !is_same(*there, record)) return other;
        io::remove_file(other);  // Left over from an earlier name collision.
        return usual;
    }

    std::filesystem::path dir_;
};

}  // namespace grapevine::host
