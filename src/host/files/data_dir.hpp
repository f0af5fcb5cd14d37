#pragma once

// The data directory of a node, locked by one process at a time.
//
//   key           the identity (platform/files/key_file.hpp)
//   network       its ports and known peers (host/stack/state/network_file.hpp)
//   events/       its event logs (services/topics/wire/event_files.hpp)
//   lock          held by the running node; contains its process id
//   node.json     describes the running node (host/control/node_registry.hpp); removed at a clean exit
//   control.sock  the control socket
//
// The lock is an open file description lock, so it ends with the process and children do not inherit it. A node needs
// only the lock to start; on a full disk, everything else is written later.
//
// If the directory or its lock was removed, another process may own it now. So a node removes only the files that are
// still its own.

#include <cstdint>
#include <filesystem>
#include <optional>

#include "base/ed25519.hpp"
#include "base/result.hpp"
#include "platform/files/fd.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::io {

struct NodeRecord;

class DataDir {
public:
    // Makes the directory 0700 if absent and takes its lock. Errors: not a directory, not ours, not writable, disk
    // full, or (busy) held by another node, with its process id. `kind` is what its lock counts as: one that is of no
    // node is any descriptor.
    static base::Result<DataDir> open(const std::filesystem::path& path,
                                      telemetry::Kind kind = telemetry::Kind::data_dir);

    DataDir(DataDir&&) = default;
    DataDir& operator=(DataDir&&) = default;
    ~DataDir();

    [[nodiscard]] const std::filesystem::path& path() const { return path_; }
    [[nodiscard]] base::Result<base::SecretKey> load_or_mint_key() const;
    [[nodiscard]] base::Status write_record(const NodeRecord& record) const;
    [[nodiscard]] bool has_record() const;
    // Whether the directory's lock is still the one that this process holds.
    [[nodiscard]] bool is_ours() const;

private:
    DataDir(std::filesystem::path path, Fd lock) : path_(std::move(path)), lock_(std::move(lock)) {}
    std::filesystem::path path_;
    Fd lock_;
};

// A release whose files an older one would misread writes a number from 2 on into the file "format". None has so far.
base::Status check_data_format(const std::filesystem::path& path);
// Whether a process holds the lock of the directory, without taking it; the holder's process id, 0 if it could not
// write that down.
std::optional<std::int64_t> data_dir_holder(const std::filesystem::path& path);
// Whether a node's record is there: of one that runs, or that has crashed.
bool has_node_record(const std::filesystem::path& path);
// Whether it may be this one.
bool is_held_by(const std::filesystem::path& path, std::int64_t pid);

}  // namespace grapevine::io
