#pragma once

// Reads and writes a connected stream socket without blocking, and without SIGPIPE.

#include <cstdint>
#include <span>
#include "base/bytes.hpp"

namespace grapevine::io {

struct Transfer {
    std::size_t bytes = 0;
    bool would_block = false;  // Nothing was transferred; try again when the socket is ready.
    int error = 0;             // For errno_text() and system_error().

    // The peer has closed its side, or the connection has failed.
    [[nodiscard]] bool is_end() const { return bytes == 0 && !would_block; }
};

Transfer receive_some(int socket, std::span<std::uint8_t> buffer);
Transfer send_some(int socket, base::ByteView data);
// The peer reads the end of the stream after what was sent.
void finish_sending(int socket);

}  // namespace grapevine::io
