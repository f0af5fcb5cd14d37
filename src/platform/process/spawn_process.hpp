#pragma once

// Starts a child process that dies with its parent, and reads its output.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "platform/files/fd.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/process/signals.hpp"

namespace grapevine::io {

struct SpawnedProcess {
    int pid = 0;
    Fd ended;  // Readable once the child has ended.
    Fd in;     // Its stdin, if that is a pipe.
    Fd out;    // Its stdout and stderr.
    Fd err;
    // Where the kernel does not kill a child with its parent, the child's group dies when this is closed by the
    // parent's death.
    Fd lifeline{};
    // On Windows: the process, whether it is stopped, and what stop_since() has last said.
    Fd handle{};
    mutable bool is_stopped = false, was_stopped = false;
};

enum class ChildInput : std::uint8_t { none, pipe };

// command[0] is the program's path. The child leads a process group of its own. The environment loses every MESH_*
// variable except MESH_LOG and MESH_LOG_FORMAT, and gets `extra` ("NAME=value").
base::Result<SpawnedProcess> spawn_process(const std::vector<std::string>& command, ChildInput input = ChildInput::none,
                                           const std::vector<std::string>& extra = {});

// The command that lets the system's shell run `text`: /bin/sh, or cmd.exe.
std::vector<std::string> shell_command(const std::string& text);
// What a child inherits of this process's environment, and `extra`.
std::vector<std::string> child_environment(const std::vector<std::string>& extra);

[[nodiscard]] bool has_exited(const SpawnedProcess& process);
// Waits for the process to end, and returns its wait status.
int reap(const SpawnedProcess& process);
void send_signal(const SpawnedProcess& process, Signal signal);
// True if it was stopped since the last call, false if it was continued.
[[nodiscard]] std::optional<bool> stop_since(const SpawnedProcess& process);
// Kills the process and its group, and waits for it. Returns its status, and sets its `pid` to 0.
int kill_and_reap(SpawnedProcess& process);

// "exit code 1", "signal 9 (Killed)"; of a status as reap() gives it. Zero means success.
std::string describe_wait_status(int status);
// Nothing if a signal has ended it.
std::optional<int> exit_code_of(int status);

// A buffer for reads from a non-blocking descriptor.
using Chunk = std::array<char, 4096>;

// Reads once into `chunk`. Returns an empty view if no data is ready, and nullopt at EOF.
inline std::optional<std::string_view> read_chunk(int fd, Chunk& chunk) {
    const Transfer got = read_some(fd, chunk);
    return got.is_end() ? std::nullopt : std::optional(std::string_view(chunk.data(), got.bytes));
}

// Passes the currently available data to `sink`.
template <typename Sink>
void drain(int fd, Sink sink) {
    Chunk chunk;
    for (auto text = read_chunk(fd, chunk); text && !text->empty(); text = read_chunk(fd, chunk))
        sink(*text);
}

}  // namespace grapevine::io
