#pragma once

// Implements `serve --record` and `--count`. Each message that reaches the handler is recorded before it is answered.
//
// Rules
//  1. A record is appended with one write(2). So it is whole or absent even if the process is killed, and several
//     processes can share a file. A short write is undone.
//  2. The file is not synced. It survives a crash of the process, but not of the machine.
//  3. A text record is "<sender, 64 hex> <incarnation, 16 hex> <sequence>\n". A binary record has 48 bytes: the
//     sender's id, then the incarnation and the sequence in big-endian order.

#include <cstdint>
#include <filesystem>
#include <string>

#include <grapevine/node.hpp>

#include "base/result.hpp"
#include "platform/files/fd.hpp"

namespace grapevine::apps {

class HandledLog {
public:
    enum class Format : std::uint8_t { lines, binary };
    static constexpr std::size_t kBinaryBytes = 48;

    // Opens the file for appending. If it is missing, it is created with mode 0600.
    static base::Result<HandledLog> open(const std::filesystem::path& path, Format format);

    [[nodiscard]] base::Status add(const Incoming& incoming);

private:
    HandledLog(io::Fd file, std::string subject, Format format)
        : file_(std::move(file)), subject_(std::move(subject)), format_(format) {}

    io::Fd file_;
    std::string subject_;
    Format format_;
};

// One record as it is written.
std::string encode_handled(const Incoming& incoming, HandledLog::Format format);

}  // namespace grapevine::apps
