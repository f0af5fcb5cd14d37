#pragma once

// Writes a child's stderr to a file of bounded size. A full file is rotated to <file>.1.

#include <cstdint>
#include <filesystem>
#include <string_view>

#include "base/result.hpp"
#include "platform/files/fd.hpp"

namespace grapevine::apps {

class ChildLog {
public:
    static constexpr std::uint64_t kBytesMax = 1024 * 1024;  // Size limit of the current and of the rotated file.
    static constexpr const char* kOlder = ".1";              // The suffix of the rotated file.

    ChildLog() = default;
    // Appends to what is there.
    static base::Result<ChildLog> open(std::filesystem::path path);
    // Drops bytes if the disk is full, so that logging never stops the child.
    void append(std::string_view text);
    // Closes the file. The next append() reopens it.
    void close() { file_.reset(); }

private:
    base::Status reopen();

    std::filesystem::path path_;
    io::Fd file_;
    std::uint64_t size_ = 0;
};

}  // namespace grapevine::apps
