#pragma once

// One stream of bytes, turned from callbacks into reads and writes. The stream is paused while anything is unread, so
// it holds at most its window and one write.

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "api/c/operation.hpp"

namespace grapevine::capi {

class StreamBuffer {
public:
    // Owned by the stream's handle and by its listener. Either may be destroyed first.
    using Ptr = std::shared_ptr<StreamBuffer>;

    // `opened` is called when the stream is open, if ever.
    static std::unique_ptr<StreamListener> listener(std::function<void(Ptr)> opened);

    explicit StreamBuffer(ByteStream stream) : stream_(std::move(stream)) {}

    void read(OperationPtr operation);
    void write(OperationPtr operation, std::string data);
    void finish();
    // Finishes the stream. The stream shares ownership of `keep` with the caller until it has ended.
    void close(std::shared_ptr<void> keep);
    void reset(std::uint32_t code);

private:
    class Listener;

    void on_data(std::span<const std::uint8_t> data, bool fin);
    void on_end(const StreamEnd& end);
    void complete_read();
    void continue_write();

    ByteStream stream_;
    OperationPtr read_, write_;
    std::string unread_, unwritten_;
    std::size_t written_ = 0;  // Bytes of unwritten_ already written.
    bool peer_has_finished_ = false, is_finishing_ = false, is_closed_ = false;
    std::optional<Failure> end_;
    std::shared_ptr<void> keep_;  // Owned here and by the caller of close().
};

}  // namespace grapevine::capi
