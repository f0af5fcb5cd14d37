#pragma once

// Caches recently read blocks of segments, so that readers at the same position share one disk read. Segments are
// append-only, so a block never becomes stale.

#include <cstdint>
#include <deque>
#include <ranges>
#include <utility>

#include "services/topics/wire/event_files.hpp"

namespace grapevine::services::topics {

inline constexpr std::size_t kCachedBytesMax = 8U << 20U;  // Equals the limit on bytes that wait for the disk.

class BlockCache {
public:
    void add(const wire::LogId& log, const wire::SegmentName& segment, std::uint64_t at, base::Bytes data) {
        bytes_ += data.size();
        blocks_.push_back({log, segment.serial, segment.first, at, std::move(data)});
        for (; bytes_ > kCachedBytesMax || blocks_.size() > kBlocksMax; blocks_.pop_front())
            bytes_ -= blocks_.front().data.size();
    }

    // Returns at least `least` cached bytes from offset `at`, or an empty view. Valid until the cache changes.
    [[nodiscard]] base::ByteView find(const wire::LogId& log, const wire::SegmentName& segment, std::uint64_t at,
                                      std::size_t least) const {
        for (const Block& block : blocks_ | std::views::reverse)
            if (block.serial == segment.serial && block.first == segment.first && block.at <= at &&
                at + least <= block.at + block.data.size() && block.log == log)
                return base::ByteView(block.data).subspan(at - block.at);
        return {};
    }

    void clear() {
        blocks_.clear();
        bytes_ = 0;
    }

private:
    static constexpr std::size_t kBlocksMax = 64;  // Small, because the search is linear.
    struct Block {
        wire::LogId log;
        std::uint64_t serial = 0;
        wire::Position first;
        std::uint64_t at = 0;
        base::Bytes data;
    };

    std::deque<Block> blocks_;
    std::size_t bytes_ = 0;
};

}  // namespace grapevine::services::topics
