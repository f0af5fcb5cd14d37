#pragma once

// Starts a child process that dies with its parent, and reads its output.

#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <sys/types.h>

#include "base/result.hpp"
#include "platform/files/fd.hpp"

namespace grapevine::apps {

struct SpawnedProcess {
    pid_t pid = 0;
    io::Fd pidfd;  // Readable once the child has ended.
    io::Fd in;     // Its stdin, if that is a pipe.
    io::Fd out;    // Its stdout and stderr.
    io::Fd err;
};

enum class ChildInput : std::uint8_t { none, pipe };

// command[0] is the program's path. The child leads a process group of its own. The environment loses every MESH_*
// variable except MESH_LOG and MESH_LOG_FORMAT, and gets `extra` ("NAME=value").
base::Result<SpawnedProcess> spawn_process(const std::vector<std::string>& command, ChildInput input = ChildInput::none,
                                           const std::vector<std::string>& extra = {});

// "exit code 1", "signal 9 (Killed)"; of a status as waitpid gives it.
std::string describe_wait_status(int status);

// A buffer for reads from a non-blocking descriptor.
using Chunk = std::array<char, 4096>;

// Reads once into `chunk`. Returns an empty view if no data is ready, and nullopt at EOF.
inline std::optional<std::string_view> read_some(int fd, Chunk& chunk) {
    const ssize_t size = ::read(fd, chunk.data(), chunk.size());
    if (size > 0) return std::string_view(chunk.data(), static_cast<std::size_t>(size));
    return size < 0 && (errno == EAGAIN || errno == EINTR) ? std::optional<std::string_view>("") : std::nullopt;
}

// Passes the currently available data to `sink`.
template <typename Sink>
void drain(int fd, Sink sink) {
    Chunk chunk;
    for (auto text = read_some(fd, chunk); text && !text->empty(); text = read_some(fd, chunk))
        sink(*text);
}

}  // namespace grapevine::apps
