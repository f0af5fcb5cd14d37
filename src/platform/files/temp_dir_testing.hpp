#pragma once

// A directory of its own for each test, removed with all it holds.

#include <filesystem>
#include <string>

#include "base/assert.hpp"
#include "platform/files/file_calls.hpp"

namespace grapevine::io {

class TempDir {
public:
    TempDir() {
        path_ =
            std::filesystem::temp_directory_path() / ("grapevine-test-" + std::to_string(seeded_rng().next() >> 24U));
        GRAPEVINE_ASSERT(make_folder(path_) == 0, "a temporary directory can be made");
    }
    ~TempDir() {
        std::error_code ignored;
        std::filesystem::remove_all(path_, ignored);
    }
    TempDir(const TempDir&) = delete;
    TempDir& operator=(const TempDir&) = delete;
    [[nodiscard]] const std::filesystem::path& path() const { return path_; }

private:
    std::filesystem::path path_;
};

// Returns false if the C++ library cannot make symbolic links, as with MinGW.
inline bool make_symlink(const std::filesystem::path& target, const std::filesystem::path& link) {
    std::error_code error;
    std::filesystem::create_symlink(target, link, error);
    GRAPEVINE_ASSERT(!error || error == std::errc::function_not_supported, "a symbolic link can be made");
    return !error;
}

}  // namespace grapevine::io
