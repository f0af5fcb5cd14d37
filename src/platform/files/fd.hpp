#pragma once

// File descriptors with a single owner, counted in the process's ledger (process_ledger.hpp), and errno as text.

#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "base/rng.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::io {

// Closes its descriptor when destroyed.
class Fd {
public:
    Fd() = default;
    explicit Fd(int fd);
    // Also counts the descriptor as `what` in the ledger.
    Fd(int fd, telemetry::Kind what);
    Fd(Fd&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
    Fd& operator=(Fd&& other) noexcept;
    Fd(const Fd&) = delete;
    Fd& operator=(const Fd&) = delete;
    ~Fd() { reset(); }

    [[nodiscard]] int get() const { return fd_; }
    [[nodiscard]] bool valid() const { return fd_ >= 0; }
    void reset();
    // Gives the descriptor up without closing it. The ledger no longer counts it.
    [[nodiscard]] int release();

private:
    int fd_ = -1;
};

// For descriptors that no Fd owns.
void close_descriptor(int fd);
[[nodiscard]] bool is_socket(int fd);

// "Permission denied" for EACCES. Safe in any thread.
std::string errno_text(int error);

// An error "<subject>: <what failed>: <errno_text>", coded denied for EACCES, EPERM and EROFS, not_found for ENOENT,
// busy for EADDRINUSE, exhausted for ENOSPC, EDQUOT, EMFILE and ENFILE, else failed.
base::Error system_error(std::string_view subject, std::string_view action, int error);

// ensure_descriptors() raises the soft limit of open files if it is below kDescriptorsMin. It fails if the hard limit
// is lower.
inline constexpr unsigned kDescriptorsMin = 64;
base::Status ensure_descriptors();
// Raises the soft limit of open files to the hard one. For programs only: library code must not call it.
void raise_descriptor_limit();

// Blocks until all of `data` is written; returns 0 or the errno.
int write_fully(int fd, std::string_view data);

// Fills `out` from the kernel's randomness.
void fill_random(std::uint8_t* out, std::size_t size);
// Returns a generator seeded from the kernel's randomness.
base::Rng seeded_rng();

}  // namespace grapevine::io
