#pragma once

// The directory in which `up` keeps its nodes' data. The user names one, or a temporary one is made and removed at the
// end.
//
// Temporary ones are <state>/up/<pid>-<time>, with mode 0700. They are locked while in use, so the next run can
// recognize and remove those that a killed run left behind.

#include <filesystem>
#include <optional>
#include <utility>

#include "base/result.hpp"
#include "host/files/data_dir.hpp"

namespace grapevine::apps {

class RunDir {
public:
    // If `given` is empty, creates a temporary directory.
    static base::Result<RunDir> open(const std::filesystem::path& given);
    RunDir(RunDir&& other) noexcept : lock_(std::move(other.lock_)), fresh_(std::exchange(other.fresh_, false)) {}
    RunDir& operator=(RunDir&&) = delete;
    // Removes a temporary directory and its contents.
    ~RunDir();

    [[nodiscard]] const std::filesystem::path& path() const { return lock_->path(); }
    // Keeps a temporary directory for inspection until the next run.
    void leave() { fresh_ = false; }

private:
    RunDir(host::DataDir lock, bool fresh) : lock_(std::move(lock)), fresh_(fresh) {}

    std::optional<host::DataDir> lock_;
    bool fresh_;
};

}  // namespace grapevine::apps
