#pragma once

// Simulates a full disk for this process, without root. While a FullDisk exists, writes to files fail. Sockets, pipes
// and terminals still work.
//
// It sets RLIMIT_FSIZE to 0 (setrlimit(2)), so a write fails with EFBIG instead of ENOSPC. As on a full disk, files can
// still be created empty, renamed and removed. The limit affects all nodes of the process, and children inherit it.
// Windows has no such limit, so there the functions of this layer fail by themselves, with ENOSPC.

#include <utility>

#include "base/result.hpp"

namespace grapevine::io {

class FullDisk {
public:
    // Makes the disk seem full. Several objects may exist at a time, and writes work again when the last is destroyed.
    static base::Result<FullDisk> begin();
    FullDisk(FullDisk&& other) noexcept : lives_(std::exchange(other.lives_, false)) {}
    FullDisk& operator=(FullDisk&& other) noexcept {
        std::swap(lives_, other.lives_);
        return *this;
    }
    FullDisk(const FullDisk&) = delete;
    FullDisk& operator=(const FullDisk&) = delete;
    ~FullDisk();
    [[nodiscard]] static bool is_active();

private:
    FullDisk() = default;
    bool lives_ = true;
};

}  // namespace grapevine::io
