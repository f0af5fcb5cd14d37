#pragma once

// The loop can wait only for sockets. So on Windows each other kind of stream gets a socket that stands for it, and
// threads that copy between the two. They end when either side does.

#include <thread>

#include "platform/windows.hpp"

namespace grapevine::io {

struct Bridge {
    Fd socket;
    std::jthread copier;  // Detach it, or its destructor waits until the stream has ended.
};

// The socket gives what `from` gives, in UTF-8 if that is a console. It is reset if a read fails.
base::Result<Bridge> bridge_from(Handle from);
// What the socket takes goes to `to`. The socket is closed when the reader of `to` has gone.
base::Result<Bridge> bridge_to(Handle to);
// For a named pipe of messages, opened for overlapped use. An empty message means that a side has finished sending, as
// in Docker's pipes. The socket ends in the same way when the pipe closes; has_closed_pipe() tells the two apart.
base::Result<Fd> bridge_pipe(Handle pipe);
[[nodiscard]] bool has_closed_pipe(int socket);

// The socket that stands for standard input, if `fd` is kStdin; otherwise `fd`.
[[nodiscard]] int socket_for(int fd);

}  // namespace grapevine::io
