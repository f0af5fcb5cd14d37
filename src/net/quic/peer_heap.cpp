#include "net/quic/peer_heap.hpp"

#include <cstdint>
#include <cstdlib>
#include <cstring>

#include "base/strangers.hpp"

namespace grapevine::quic {

namespace {

// The header that precedes each allocated block.
struct alignas(std::max_align_t) BlockHead {
    std::size_t counted = 0;
};
constexpr std::size_t kBlockBytesMax = SIZE_MAX / 2;

BlockHead* head_of(void* block) {
    return block == nullptr ? nullptr : static_cast<BlockHead*>(block) - 1;
}

PeerHeap& heap_of(void* user) {
    return *static_cast<PeerHeap*>(user);
}

}  // namespace

PeerHeap::PeerHeap(std::size_t& of_all) : allocator_{}, of_all_(of_all) {
    allocator_.user_data = this;
    allocator_.malloc = [](std::size_t size, void* user) { return heap_of(user).resize(nullptr, size); };
    allocator_.realloc = [](void* block, std::size_t size, void* user) { return heap_of(user).resize(block, size); };
    allocator_.free = [](void* block, void* user) { heap_of(user).release(block); };
    allocator_.calloc = [](std::size_t items, std::size_t size, void* user) -> void* {
        if (size != 0 && items > kBlockBytesMax / size) return nullptr;
        void* block = heap_of(user).resize(nullptr, items * size);
        return block == nullptr ? nullptr : std::memset(block, 0, items * size);
    };
}

void* PeerHeap::resize(void* block, std::size_t size) {
    if (size > kBlockBytesMax) return nullptr;
    const std::size_t before = block == nullptr ? 0 : head_of(block)->counted;
    auto* head = static_cast<BlockHead*>(std::realloc(head_of(block), sizeof(BlockHead) + size));
    if (head == nullptr) return nullptr;
    head->counted = is_counting_ ? size : 0;
    count(head->counted, before);
    return head + 1;
}

void PeerHeap::release(void* block) {
    if (block == nullptr) return;
    count(0, head_of(block)->counted);
    std::free(head_of(block));
}

void PeerHeap::count(std::size_t added, std::size_t removed) {
    const auto unusual = [](std::size_t bytes) { return bytes > base::strangers::kGapBytesUsual ? bytes : 0; };
    of_all_ -= unusual(bytes_);
    bytes_ = bytes_ + added - removed;
    of_all_ += unusual(bytes_);
}

}  // namespace grapevine::quic
