#pragma once

// The WebSocket frames that wait for one client of a relay. A new frame is a view into the sender's read buffer, so
// most frames are forwarded without a copy. keep() copies the rest before that buffer is reused.

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/bytes.hpp"

namespace grapevine::relay {

class SendQueue {
public:
    // Queues a whole frame without copying it. The caller must keep its bytes alive until it calls keep().
    void add(base::ByteView frame) {
        fresh_.push_back(frame);
        fresh_bytes_ += frame.size();
    }
    // Copies the frame at once.
    void add_copy(base::ByteView frame);
    // Copies new frames while the queue stays within `bytes_max`, and returns the number dropped. The rest of a partly
    // sent frame is always kept.
    std::size_t keep(std::size_t bytes_max);

    // Fills `out` with the next pieces to send, in order, and returns their number.
    std::size_t gather(std::span<base::ByteView> out) const;
    void sent(std::size_t bytes);

    [[nodiscard]] bool empty() const { return bytes() == 0; }
    [[nodiscard]] std::size_t bytes() const { return kept_.size() - kept_sent_ + fresh_bytes_; }
    [[nodiscard]] std::size_t fresh_bytes() const { return fresh_bytes_; }
    [[nodiscard]] std::size_t capacity() const { return kept_.capacity(); }

private:
    base::Bytes kept_;
    std::size_t kept_sent_ = 0;
    std::vector<base::ByteView> fresh_;  // Sent after kept_. Entries before fresh_next_ were sent.
    std::size_t fresh_next_ = 0;
    std::size_t fresh_bytes_ = 0;  // Unsent bytes in fresh_.
    bool partly_sent_ = false;     // Applies to fresh_[fresh_next_].
};

}  // namespace grapevine::relay
