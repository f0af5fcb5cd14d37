#pragma once

// What the kernel tells about processes and memory. Each function returns nothing if the system does not tell.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace grapevine::io {

// Of this process. Only Linux tells these.
[[nodiscard]] std::optional<std::vector<int>> open_descriptors();
[[nodiscard]] std::optional<std::size_t> count_threads();
// These two do not use the descriptor, so it may be one that another thread closes.
[[nodiscard]] bool is_socket_descriptor(int fd);
// Whether it is of a kind that Asio opens internally.
[[nodiscard]] bool is_loop_descriptor(int fd);

// The open descriptors of a process; on Windows, its handles.
[[nodiscard]] std::optional<std::uint64_t> count_descriptors_of(int pid);
// The bytes that this process could still use without swapping, within the limits of its control groups.
[[nodiscard]] std::optional<std::uint64_t> available_memory();

}  // namespace grapevine::io
