#pragma once

// An allocator for ngtcp2 that counts the memory which a peer makes one connection use. Flow control does not bound it
// well: out-of-order data is stored in blocks of 8 KiB, so one packet with a hundred scattered bytes takes a megabyte.
// ngtcp2 does not report this, so the allocations are counted while it reads a packet.

#include <cstddef>

#include <ngtcp2/ngtcp2.h>

namespace grapevine::quic {

class PeerHeap {
public:
    // `of_all` sums the usage of the endpoint's connections that exceed base::strangers::kGapBytesUsual. It must
    // outlive this object.
    explicit PeerHeap(std::size_t& of_all);
    PeerHeap(const PeerHeap&) = delete;
    PeerHeap& operator=(const PeerHeap&) = delete;

    // This object must outlive the ngtcp2_conn that uses the allocator.
    [[nodiscard]] const ngtcp2_mem* allocator() const { return &allocator_; }
    // Memory allocated while this is set is counted until it is freed.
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
