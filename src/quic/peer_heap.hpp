#pragma once

// The memory that a peer makes ngtcp2 allocate for one connection. Flow control does not bound it well: data that comes
// out of order is kept in blocks of 8 KiB, so that one packet with a hundred single bytes takes a megabyte. ngtcp2 does
// not tell how much it keeps, so this is its allocator, and counts what it allocates while it reads a packet.

#include <cstddef>

#include <ngtcp2/ngtcp2.h>

namespace grapevine::quic {

class PeerHeap {
public:
    // `of_all` is the sum over an endpoint's connections above base::strangers::kGapBytesUsual, and outlives this.
    explicit PeerHeap(std::size_t& of_all);
    PeerHeap(const PeerHeap&) = delete;
    PeerHeap& operator=(const PeerHeap&) = delete;

    // For a ngtcp2_conn that this outlives.
    [[nodiscard]] const ngtcp2_mem* allocator() const { return &allocator_; }
    // What is allocated while this is set counts until it is freed.
    void set_counting(bool is_counting) { is_counting_ = is_counting; }
    [[nodiscard]] std::size_t bytes() const { return bytes_; }

private:
    void* resize(void* block, std::size_t size);
    void release(void* block);
    void count(std::size_t added, std::size_t removed);

    ngtcp2_mem allocator_;
    std::size_t& of_all_;
    std::size_t bytes_ = 0;
    bool is_counting_ = false;
};

}  // namespace grapevine::quic
