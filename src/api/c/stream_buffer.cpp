#include "api/c/stream_buffer.hpp"

#include "base/bytes.hpp"

namespace grapevine::capi {

namespace {

Failure failure_of(const StreamEnd& end) {
    switch (end.cause) {
        case StreamEnd::Cause::reset:
            return {GRAPEVINE_RESET, "stream: the peer has reset it with code " + std::to_string(end.code)};
        case StreamEnd::Cause::lost:
            return {GRAPEVINE_RESET, "stream: the peer has restarted, or was silent for too long"};
        case StreamEnd::Cause::leaving: return {GRAPEVINE_RESET, "stream: one of its nodes has left the mesh"};
        case StreamEnd::Cause::finished:
        case StreamEnd::Cause::reset_here: break;
    }
    return {GRAPEVINE_CLOSED, "stream: has ended"};
}

}  // namespace

class StreamBuffer::Listener final : public StreamListener {
public:
    explicit Listener(std::function<void(Ptr)> opened) : opened_(std::move(opened)) {}
    ~Listener() override {
        if (buffer_ && !buffer_->end_) buffer_->on_end({StreamEnd::Cause::leaving});
    }

    void on_open(ByteStream stream) override {
        buffer_ = std::make_shared<StreamBuffer>(std::move(stream));
        std::exchange(opened_, nullptr)(buffer_);
    }
    void on_data(ByteStream, std::span<const std::uint8_t> data, bool fin) override { buffer_->on_data(data, fin); }
    void on_room(ByteStream) override { buffer_->continue_write(); }
    void on_end(ByteStream, const StreamEnd& end) override { buffer_->on_end(end); }

private:
    std::function<void(Ptr)> opened_;
    Ptr buffer_;
};

std::unique_ptr<StreamListener> StreamBuffer::listener(std::function<void(Ptr)> opened) {
    return std::make_unique<Listener>(std::move(opened));
}

void StreamBuffer::read(OperationPtr operation) {
    read_ = std::move(operation);
    complete_read();
}

void StreamBuffer::on_data(std::span<const std::uint8_t> data, bool fin) {
    if (is_closed_ && !data.empty()) return reset(0);
    unread_ += base::as_text(data);
    peer_has_finished_ = peer_has_finished_ || fin;
    if (!read_) stream_.pause();
    complete_read();
}

void StreamBuffer::complete_read() {
    if (!read_) return;
    if (!unread_.empty() || peer_has_finished_)
        std::exchange(read_, nullptr)->finish({.data = std::exchange(unread_, {})});
    else if (end_)
        std::exchange(read_, nullptr)->fail(*end_);
    if (!end_) stream_.resume();
}

void StreamBuffer::write(OperationPtr operation, std::string data) {
    if (is_finishing_) return operation->fail({GRAPEVINE_INVALID, "stream: was finished, so it cannot be written"});
    if (end_) return operation->fail(*end_);
    write_ = std::move(operation);
    unwritten_ = std::move(data);
    written_ = 0;
    continue_write();
}

void StreamBuffer::continue_write() {
    if (!write_) return;
    const auto taken = stream_.write(base::as_bytes(unwritten_).subspan(written_));
    written_ += taken.value_or(0);
    if (taken && written_ < unwritten_.size()) return;
    const OperationPtr done = std::exchange(write_, nullptr);
    taken ? done->finish() : done->fail({GRAPEVINE_RESET, taken.error().message});
    std::string().swap(unwritten_);
    if (is_finishing_) static_cast<void>(stream_.finish());
}

void StreamBuffer::finish() {
    if (!std::exchange(is_finishing_, true) && !write_) static_cast<void>(stream_.finish());
}

void StreamBuffer::close(std::shared_ptr<void> keep) {  // `keep` is owned by the caller and by this stream.
    is_closed_ = true;
    read_.reset();
    if (end_) return;
    keep_ = std::move(keep);
    stream_.resume();
    finish();
}

void StreamBuffer::reset(std::uint32_t code) {
    stream_.reset(code);
}

void StreamBuffer::on_end(const StreamEnd& end) {
    end_ = failure_of(end);
    complete_read();
    if (write_) std::exchange(write_, nullptr)->fail(*end_);
    keep_.reset();
}

}  // namespace grapevine::capi
