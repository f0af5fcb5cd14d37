#pragma once

// The data directory of a node, locked by one process at a time.
//
//   key           the identity (platform/files/key_file.hpp)
//   network       its ports and known peers (host/stack/state/network_file.hpp)
//   events/       its event logs (services/topics/wire/event_files.hpp)
//   forwarding    the rules that commands have set (services/forward/saved_rules.hpp)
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

namespace grapevine::host {

struct NodeRecord;

class DataDir {
public:
    // Creates the directory with mode 0700 if needed, and locks it. Errors: not a directory, wrong owner, not writable,
    // disk full, or busy (held by another process, whose pid is given). `kind` is how the ledger counts the lock; a
    // lock that does not belong to a node counts as a plain descriptor.
    static base::Result<DataDir> open(const std::filesystem::path& path,
                                      telemetry::Kind kind = telemetry::Kind::data_dir);

    DataDir(DataDir&&) = default;
    DataDir& operator=(DataDir&&) = default;
    ~DataDir();

    [[nodiscard]] const std::filesystem::path& path() const { return path_; }
    [[nodiscard]] base::Result<base::SecretKey> load_or_mint_key() const;
    [[nodiscard]] base::Status write_record(const NodeRecord& record) const;
    [[nodiscard]] bool has_record() const;
    // Lets the directory's group find the node: it may enter the directory, and read the lock and later records.
    void open_to_group();
    // Whether the directory's lock is still the one that this process holds.
    [[nodiscard]] bool is_ours() const;

private:
    DataDir(std::filesystem::path path, io::Fd lock) : path_(std::move(path)), lock_(std::move(lock)) {}
    std::filesystem::path path_;
    io::Fd lock_;
    bool is_open_to_group_ = false;
};

// Fails if the file "format" exists and is not 1. A future release with an incompatible layout will write 2 or higher.
base::Status check_data_format(const std::filesystem::path& path);
// Returns the pid of the lock's holder (0 if it could not be recorded), or nullopt if unlocked. Does not take the lock.
std::optional<std::int64_t> data_dir_holder(const std::filesystem::path& path);
// Whether node.json exists, which means that a node is running or has crashed.
bool has_node_record(const std::filesystem::path& path);
// Whether process `pid` may be the lock's holder.
bool is_held_by(const std::filesystem::path& path, std::int64_t pid);

}  // namespace grapevine::host
