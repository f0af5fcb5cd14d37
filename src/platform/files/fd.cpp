#include "platform/files/fd.hpp"

#include <cerrno>

#include <sodium/randombytes.h>

#include "platform/loop/process_ledger.hpp"
#include "platform/net/stream_io.hpp"

namespace grapevine::io {

namespace {

base::ErrorCode code_of(int error) {
    switch (error) {
        case EACCES:
        case EPERM:
        case EROFS: return base::ErrorCode::denied;
        case ENOENT: return base::ErrorCode::not_found;
        case EADDRINUSE: return base::ErrorCode::busy;
        case ENOSPC:
#ifdef EDQUOT
        case EDQUOT:
#endif
        case EMFILE:
        case ENFILE: return base::ErrorCode::exhausted;
        default: return base::ErrorCode::failed;
    }
}

}  // namespace

// Must leave errno unchanged for a negative `fd`, because the caller reads it next.
Fd::Fd(int fd) : fd_(fd) {
    if (fd >= 0) note_opened(fd);
}

Fd::Fd(int fd, telemetry::Kind what) : fd_(fd) {
    if (fd >= 0) note_opened(fd, what);
}

Fd& Fd::operator=(Fd&& other) noexcept {
    if (this != &other) {
        reset();
        fd_ = std::exchange(other.fd_, -1);
    }
    return *this;
}

void Fd::reset() {
    if (fd_ >= 0) close_descriptor(release());
}

int Fd::release() {
    note_closing(fd_);
    return std::exchange(fd_, -1);
}

base::Error system_error(std::string_view subject, std::string_view action, int error) {
    std::string message(subject);
    message += ": ";
    message += action;
    message += ": ";
    message += errno_text(error);
    return base::Error{code_of(error), std::move(message)};
}

int write_fully(int fd, std::string_view data) {
    while (!data.empty()) {
        const Transfer written = write_some(fd, data);
        if (written.error != 0) return written.error;
        if (written.would_block) wait_for({.fd = fd, .to_read = false, .to_write = true});
        data.remove_prefix(written.bytes);
    }
    return 0;
}

void fill_random(std::uint8_t* out, std::size_t size) {
    ::randombytes_buf(out, size);
}

base::Rng seeded_rng() {
    std::uint64_t seed = 0;
    fill_random(reinterpret_cast<std::uint8_t*>(&seed), sizeof seed);
    return base::Rng(seed);
}

}  // namespace grapevine::io
