#pragma once

// The queue of finished records that wait for the exporter. It is bounded by count and by bytes. When it is full, the
// oldest record is dropped, and the owner counts that.
//
// Records are packed into chunks of one size, which are reused until the queue is empty. Otherwise a node whose
// receiver is away for hours would fragment the heap.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "base/bytes.hpp"
#include "telemetry/record_packing.hpp"

namespace grapevine::telemetry {

// A queue of byte strings, stored in chunks. An entry never spans chunks. The queue keeps its peak number of chunks
// until it is empty, and then keeps one.
class PackedQueue {
public:
    static constexpr std::size_t kChunkBytes = std::size_t{32} * 1024;
    static constexpr std::size_t kEntryBytes = sizeof(std::uint32_t);  // Size of each entry's length prefix.

    // An entry that no chunk could hold gets a chunk of its own.
    void push(base::ByteView entry);
    // The oldest entry, valid until the next call. The queue must not be empty.
    [[nodiscard]] base::ByteView front() const;
    void pop();

    [[nodiscard]] std::size_t size() const { return size_; }
    // The size of all entries, including kEntryBytes for each.
    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    // The total capacity of the chunks.
    [[nodiscard]] std::size_t capacity() const;

private:
    struct Chunk {
        std::unique_ptr<std::uint8_t[]> data;
        std::size_t capacity = 0, read = 0, written = 0;
    };
    void add_chunk(std::size_t bytes);
    void retire_front();

    std::deque<Chunk> chunks_;  // Oldest first; only the last has room.
    std::vector<Chunk> spare_;
    std::size_t size_ = 0;
    std::size_t bytes_ = 0;
};

template <typename Record>
class RecordRing {
public:
    // At least one record is kept, however large it is.
    RecordRing(std::size_t count_max, std::size_t bytes_max) : count_max_(count_max), bytes_max_(bytes_max) {}

    // Returns the number of old records evicted.
    std::size_t push(const Record& record) {
        packed_.clear();
        pack(record, packed_);
        queue_.push(packed_);
        std::size_t dropped = 0;
        while (queue_.size() > 1 && (queue_.size() > count_max_ || queue_.bytes() > bytes_max_)) {
            queue_.pop();
            ++dropped;
        }
        return dropped;
    }

    // Oldest first, at most `count`.
    std::vector<Record> take(std::size_t count) {
        std::vector<Record> taken;
        taken.reserve(count < queue_.size() ? count : queue_.size());
        while (taken.size() < count && queue_.size() > 0) {
            unpack(queue_.front(), taken.emplace_back());
            queue_.pop();
        }
        return taken;
    }

    [[nodiscard]] std::size_t size() const { return queue_.size(); }
    // The packed size of the waiting records.
    [[nodiscard]] std::size_t bytes() const { return queue_.bytes(); }

private:
    std::size_t count_max_;
    std::size_t bytes_max_;
    PackedQueue queue_;
    base::Bytes packed_;  // Scratch buffer, reused for each record.
};

}  // namespace grapevine::telemetry
