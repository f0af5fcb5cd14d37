#include "platform/files/full_disk.hpp"

#include <atomic>

namespace grapevine::io {

namespace {

std::atomic<int> full_disks{0};

}  // namespace

base::Result<FullDisk> FullDisk::begin() {
    ++full_disks;
    return FullDisk();
}

bool FullDisk::is_active() {
    return full_disks > 0;
}

FullDisk::~FullDisk() {
    if (lives_) --full_disks;
}

}  // namespace grapevine::io
