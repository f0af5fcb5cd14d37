#include "services/forward/tunnel.hpp"

#include <algorithm>

namespace grapevine::services::forward {
namespace {

constexpr std::size_t kTunnelReadMax = 256U << 10U;
constexpr std::size_t kSmallPieceMax = 4096;  // Small pieces are merged, to avoid a list node per byte.
constexpr base::Duration kLastBytesPoll = std::chrono::milliseconds(10);

std::string reason_of(const StreamOver& over) {
    if (over.ending == StreamEnding::leaving) return "one of the two nodes has left the mesh";
    if (over.ending == StreamEnding::lost)
        return "the peer has restarted, was silent for too long, or one of the two is no longer admitted";
    if (over.code == static_cast<std::uint32_t>(TunnelReset::by_rule)) return "the peer has removed its rule";
    return "reset at the other end";
}

}  // namespace

Tunnel::Tunnel(const Parts& parts, TunnelStream& stream, SocketPtr socket, base::Bytes first, const base::Bytes& unsent,
               Ended ended)
    : parts_(parts), stream_(stream), socket_(std::move(socket)), ended_(std::move(ended)), own_bytes_(first.size()) {
    const auto watch = socket_->watch([this] { read_socket(); });
    if (!first.empty()) to_socket_.push_back(std::move(first));
    if (watch && !unsent.empty()) write_stream(unsent);
    watch ? write_socket() : end(watch.error().message);
}

void Tunnel::on_event(ByteStreamEvent& event) {
    if (!ended_) return;
    if (auto* bytes = std::get_if<StreamBytes>(&event)) {
        const bool waits = !to_socket_.empty();
        received_ += bytes->data.size();
        has_peer_finished_ = bytes->fin;
        if (waits && to_socket_.back().size() < kSmallPieceMax)
            to_socket_.back().insert(to_socket_.back().end(), bytes->data.begin(), bytes->data.end());
        else if (!bytes->data.empty())
            to_socket_.push_back(std::move(bytes->data));
        if (!waits) write_socket();
    } else if (const auto* over = std::get_if<StreamOver>(&event)) {
        is_stream_over_ = true;
        if (over->ending != StreamEnding::finished) ending_ = reason_of(*over);
        const bool is_whole = ending_.empty() || (has_peer_finished_ && over->ending == StreamEnding::leaving);
        is_whole ? write_socket() : end(ending_);
    } else if (!has_read_all_) {
        socket_->resume_reading();
        write_stream(std::exchange(to_stream_, {}));
    }
}

// Reads one byte more than fits, because the stream signals free room only after a short write.
void Tunnel::read_socket() {
    const auto got = socket_->read(std::min(kTunnelReadMax, stream_.send_state().room + 1));
    if (got && !*got) return;
    if (got && !(*got)->empty()) return write_stream(**got);
    has_read_all_ = true;
    pause_reading();
    if (!got) return on_socket_error(got.error().message);
    if (error_.empty()) stream_.write({}, node::Last::yes);
}

void Tunnel::pause_reading() {
    socket_->pause_reading([this](const std::string& error) { on_socket_error(error); });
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
    if (!error_.empty()) return;
    while (!to_socket_.empty()) {
        const base::ByteView piece = base::ByteView(to_socket_.front()).subspan(written_);
        const auto took = socket_->write(piece);
        if (!took) return on_socket_error(took.error().message);
        const std::size_t taken = *took;
        if (taken == 0) return socket_->when_writable([this] { write_socket(); });
        const std::size_t own = std::min(own_bytes_, taken);
        own_bytes_ -= own;
        stream_.consume(taken - own);
        written_ = taken == piece.size() ? 0 : written_ + taken;
        if (taken == piece.size()) to_socket_.pop_front();
    }
    if (has_peer_finished_) socket_->finish_writing();
    if (!is_stream_over_) return;
    end(ending_);
    socket_->close_in_order();
}

void Tunnel::on_socket_error(const std::string& error) {
    if (!error_.empty()) return;
    error_ = error;
    reset_when_sent(parts_.view.now() + kLastBytesMax);
}

void Tunnel::reset_when_sent(base::TimePoint latest) {
    const bool is_sent = has_read_all_ && stream_.send_state().unacknowledged == 0;
    if (is_sent || parts_.view.now() >= latest) return end("reset at this end: " + error_);
    task_ = parts_.port.after(kLastBytesPoll, [this, latest] { reset_when_sent(latest); });
}

void Tunnel::end(std::string error) {
    socket_->unwatch();
    stream_.close(TunnelReset::by_program);
    task_ = parts_.port.after({}, [ended = std::exchange(ended_, nullptr), why = std::move(error)] { ended(why); });
}

}  // namespace grapevine::services::forward
