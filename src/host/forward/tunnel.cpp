#include "host/forward/tunnel.hpp"

#include <algorithm>
#include <cerrno>

#include <sys/socket.h>

#include "host/forward/stream_sockets.hpp"

namespace grapevine::io {
namespace {

constexpr std::size_t kTunnelReadMax = 256U << 10U;
constexpr std::size_t kSmallPieceMax = 4096;  // Small pieces are merged, to avoid a list node per byte.
constexpr base::Duration kLastBytesPoll = std::chrono::milliseconds(10);

std::string reason_of(const stack::StreamOver& over) {
    if (over.ending == stack::StreamEnding::leaving) return "one of the two nodes has left the mesh";
    if (over.ending == stack::StreamEnding::lost)
        return "the peer has restarted, was silent for too long, or one of the two is no longer admitted";
    if (over.code == static_cast<std::uint32_t>(TunnelReset::by_rule)) return "the peer has removed its rule";
    return "reset at the other end";
}

}  // namespace

Tunnel::Tunnel(Runtime& runtime, TunnelStream& stream, Fd socket, base::Bytes first, Ended ended)
    : runtime_(runtime),
      stream_(stream),
      socket_(std::move(socket)),
      ended_(std::move(ended)),
      own_bytes_(first.size()) {
    const auto watch = runtime_.watch(socket_.get(), [this] { read_socket(); });
    watch_ = watch.value_or(WatchId{});
    if (!first.empty()) to_socket_.push_back(std::move(first));
    watch ? write_socket() : end(watch.error().message);
}

Tunnel::~Tunnel() {
    runtime_.unwatch(watch_);
    runtime_.cancel(task_);
}

void Tunnel::on_event(stack::ByteStreamEvent& event) {
    if (!ended_) return;
    if (auto* bytes = std::get_if<stack::StreamBytes>(&event)) {
        const bool waits = !to_socket_.empty();
        received_ += bytes->data.size();
        has_peer_finished_ = bytes->fin;
        if (waits && to_socket_.back().size() < kSmallPieceMax)
            to_socket_.back().insert(to_socket_.back().end(), bytes->data.begin(), bytes->data.end());
        else if (!bytes->data.empty())
            to_socket_.push_back(std::move(bytes->data));
        if (!waits) write_socket();
    } else if (const auto* over = std::get_if<stack::StreamOver>(&event)) {
        is_stream_over_ = true;
        if (over->ending != stack::StreamEnding::finished) ending_ = reason_of(*over);
        const bool is_whole = ending_.empty() || (has_peer_finished_ && over->ending == stack::StreamEnding::leaving);
        is_whole ? write_socket() : end(ending_);
    } else if (!has_read_all_) {
        runtime_.resume_reading(watch_);
        write_stream(std::exchange(to_stream_, {}));
    }
}

// Reads one byte more than fits, because the stream signals free room only after a short write.
void Tunnel::read_socket() {
    const auto buffer = runtime_.scratch(kTunnelReadMax);
    const ssize_t got =
        ::recv(socket_.get(), buffer.data(), std::min(kTunnelReadMax, stream_.send_state().room + 1), 0);
    if (got > 0) return write_stream(buffer.first(static_cast<std::size_t>(got)));
    const int error = got < 0 ? errno : error_;
    if (error == EAGAIN || error == EINTR) return;
    has_read_all_ = true;
    pause_reading();
    if (error != 0) return on_socket_error(error);
    stream_.write({}, node::Last::yes);
}

void Tunnel::pause_reading() {
    runtime_.pause_reading(watch_);
    runtime_.when_failed(watch_, [this] {
        if (const int error = take_error(socket_); error != 0) on_socket_error(error);
    });
}

std::size_t Tunnel::waiting() const {
    std::size_t bytes = 0;
    for (const base::Bytes& piece : to_socket_)
        bytes += piece.size();
    return bytes - written_;
}

void Tunnel::write_stream(base::ByteView data) {
    const std::size_t taken = stream_.write(data, node::Last::no);
    sent_ += taken;
    if (taken == data.size()) return;
    to_stream_.assign(data.begin() + static_cast<std::ptrdiff_t>(taken), data.end());
    pause_reading();
}

void Tunnel::write_socket() {
    if (error_ != 0) return;
    while (!to_socket_.empty()) {
        const base::ByteView piece = base::ByteView(to_socket_.front()).subspan(written_);
        const ssize_t took = ::send(socket_.get(), piece.data(), piece.size(), MSG_NOSIGNAL);
        if (took < 0 && errno != EAGAIN && errno != EINTR) return on_socket_error(errno);
        if (took < 0) return runtime_.when_writable(watch_, [this] { write_socket(); });
        const auto taken = static_cast<std::size_t>(took);
        const std::size_t own = std::min(own_bytes_, taken);
        own_bytes_ -= own;
        stream_.consume(taken - own);
        written_ = taken == piece.size() ? 0 : written_ + taken;
        if (taken == piece.size()) to_socket_.pop_front();
    }
    if (has_peer_finished_) ::shutdown(socket_.get(), SHUT_WR);
    if (!is_stream_over_) return;
    end(ending_);
    close_in_order(std::move(socket_));
}

void Tunnel::on_socket_error(int error) {
    if (error_ != 0) return;
    error_ = error;
    reset_when_sent(runtime_.now() + kLastBytesMax);
}

void Tunnel::reset_when_sent(base::TimePoint latest) {
    const bool is_sent = has_read_all_ && stream_.send_state().unacknowledged == 0;
    if (is_sent || runtime_.now() >= latest) return end("reset at this end: " + errno_text(error_));
    task_ = runtime_.at(runtime_.now() + kLastBytesPoll, kLastBytesPoll, [this, latest] { reset_when_sent(latest); });
}

void Tunnel::end(std::string error) {
    runtime_.unwatch(watch_);
    runtime_.cancel(task_);
    stream_.close(TunnelReset::by_program);
    task_ = runtime_.defer([ended = std::exchange(ended_, nullptr), why = std::move(error)] { ended(why); });
}

}  // namespace grapevine::io
