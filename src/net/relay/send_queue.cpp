#include "net/relay/send_queue.hpp"

#include <algorithm>
#include <limits>

namespace grapevine::relay {

void SendQueue::add_copy(base::ByteView frame) {
    if (fresh_bytes_ > 0) keep(std::numeric_limits<std::size_t>::max());  // Preserves the order of frames.
    kept_.insert(kept_.end(), frame.begin(), frame.end());
}

std::size_t SendQueue::keep(std::size_t bytes_max) {
    std::size_t dropped = 0;
    for (std::size_t i = fresh_next_; i < fresh_.size(); ++i) {
        const base::ByteView frame = fresh_[i];
        const bool begun = partly_sent_ && i == fresh_next_;
        if (begun || kept_.size() - kept_sent_ + frame.size() <= bytes_max)
            kept_.insert(kept_.end(), frame.begin(), frame.end());
        else
            ++dropped;
    }
    fresh_.clear();
    fresh_next_ = fresh_bytes_ = 0;
    partly_sent_ = false;
    return dropped;
}

std::size_t SendQueue::gather(std::span<base::ByteView> out) const {
    std::size_t count = 0;
    if (kept_sent_ < kept_.size() && count < out.size()) out[count++] = base::ByteView(kept_).subspan(kept_sent_);
    for (std::size_t i = fresh_next_; i < fresh_.size() && count < out.size(); ++i)
        out[count++] = fresh_[i];
    return count;
}

void SendQueue::sent(std::size_t bytes) {
    const std::size_t from_kept = std::min(bytes, kept_.size() - kept_sent_);
    kept_sent_ += from_kept;
    bytes -= from_kept;
    if (kept_sent_ == kept_.size()) {
        kept_.clear();
        kept_sent_ = 0;
    } else if (kept_sent_ > kept_.size() / 2) {
        kept_.erase(kept_.begin(), kept_.begin() + static_cast<std::ptrdiff_t>(kept_sent_));
        kept_sent_ = 0;
    }
    fresh_bytes_ -= bytes;
    while (bytes > 0) {
        base::ByteView& frame = fresh_[fresh_next_];
        const std::size_t part = std::min(bytes, frame.size());
        frame = frame.subspan(part);
        bytes -= part;
        partly_sent_ = !frame.empty();
        if (frame.empty()) ++fresh_next_;
    }
}

}  // namespace grapevine::relay
