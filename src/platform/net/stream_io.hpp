#pragma once

// Reads and writes sockets, pipes and the standard streams.

#include <chrono>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>

#include "base/bytes.hpp"
#include "platform/files/fd.hpp"

namespace grapevine::io {

struct Transfer {
    std::size_t bytes = 0;
    bool would_block = false;  // Nothing was transferred; try again when the socket is ready.
    int error = 0;             // For errno_text() and system_error().

    // The peer has closed its side, or the connection has failed.
    [[nodiscard]] bool is_end() const { return bytes == 0 && !would_block; }
};

inline constexpr std::size_t kGatheredPiecesMax = 64;

// Two non-blocking sockets that are connected to each other.
base::Result<std::pair<Fd, Fd>> socket_pair();

// These take connected sockets. They never block, and never raise SIGPIPE.
Transfer receive_some(int socket, std::span<std::uint8_t> buffer);
// More::yes says that more data follows at once, so packets may be merged.
enum class More : std::uint8_t { no, yes };
Transfer send_some(int socket, base::ByteView data, More more = More::no);
Transfer send_gathered(int socket, std::span<const base::ByteView> pieces);
// Shuts down the sending side: the peer reads EOF after the data already sent. Safe in a signal handler.
void finish_sending(int socket);

// These take any descriptor, and block if it is in blocking mode.
Transfer read_some(int fd, std::span<char> buffer);
Transfer write_some(int fd, std::string_view data);
// Zero if that cannot be determined.
[[nodiscard]] std::size_t unread_bytes(int fd);
[[nodiscard]] bool is_blocking(int fd);
void make_blocking(int fd);

struct Awaited {
    int fd = -1;  // A negative one is ignored.
    bool to_read = true, to_write = false;
    bool is_ready = false;  // The result. A descriptor that has failed is ready too.
};
// Blocks until a descriptor is ready, a signal arrives or `limit` has passed. A negative limit means none. Returns
// false if none is ready. On Windows only sockets and standard input are waited for; anything else is ready.
bool wait_for(std::span<Awaited> all, std::chrono::milliseconds limit = std::chrono::milliseconds(-1));
bool wait_for(Awaited one, std::chrono::milliseconds limit = std::chrono::milliseconds(-1));

}  // namespace grapevine::io
