#include "platform/net/udp_socket.hpp"

#include <algorithm>
#include <cerrno>

#include "platform/net/sockaddr.hpp"
#include "platform/net/tcp.hpp"

namespace grapevine::io {

namespace {

constexpr std::size_t kReadCallsMax = 4096;  // Empty and truncated datagrams use up no budget of bytes.

std::size_t segments_of(const quic::Transmit& batch) {
    if (batch.segment_bytes == 0 || batch.payload.empty()) return 1;
    return (batch.payload.size() + batch.segment_bytes - 1) / batch.segment_bytes;
}

// Whether the error means that the device or its queue dropped the datagram. The socket stays writable meanwhile.
bool was_dropped(int error) {
    return error == ENOBUFS || error == ENOMEM;
}

base::Error bind_error(const base::SocketAddr& addr, int error) {
    const std::string subject = "address '" + addr.text() + "'";
    if (error == EADDRINUSE)
        return {base::ErrorCode::busy, subject + ": port " + std::to_string(addr.port) + " is in use"};
    // Not `invalid`, because at boot the address may appear later, and the service manager should retry.
    if (error == EADDRNOTAVAIL) return {base::ErrorCode::failed, subject + ": is not an address of this machine"};
    return system_error(subject, "cannot be bound", error);
}

}  // namespace

base::Result<std::unique_ptr<UdpSocket>> UdpSocket::bind(const base::SocketAddr& addr) {
    const int family = addr.family == base::IpFamily::v4 ? AF_INET : AF_INET6;
    Fd fd = open_socket(family, SOCK_DGRAM);
    if (!fd.valid()) return tl::unexpected(bind_error(addr, errno));
    if (family == AF_INET6) set_option(fd.get(), IPPROTO_IPV6, IPV6_V6ONLY, 1);
    if (const int error = bind_socket(fd, to_native(addr)); error != 0) return tl::unexpected(bind_error(addr, error));
    const auto local = local_addr(fd);
    if (!local) return tl::unexpected(bind_error(addr, socket_errno()));
    return std::unique_ptr<UdpSocket>(new UdpSocket(std::move(fd), *local));
}

UdpSocket::UdpSocket(Fd fd, const base::SocketAddr& local)
    : fd_(std::move(fd)), local_(local), bound_(local), features_(enable_udp_features(fd_, local.family)) {
    set_kernel_buffers();
}

void UdpSocket::move_to(UdpSocket& fresh) {
    fd_ = std::move(fresh.fd_);
    bound_ = fresh.bound_;
    last_overflow_ = 0;
}

void UdpSocket::set_kernel_buffers() {
    for (const int name : {SO_RCVBUF, SO_SNDBUF})
        if (get_option(fd_.get(), SOL_SOCKET, name) < kKernelBufferBytes)
            set_option(fd_.get(), SOL_SOCKET, name, kKernelBufferBytes);
    features_.receive_buffer_bytes = get_option(fd_.get(), SOL_SOCKET, SO_RCVBUF);
    features_.send_buffer_bytes = get_option(fd_.get(), SOL_SOCKET, SO_SNDBUF);
}

void UdpSocket::receive(std::span<std::uint8_t> scratch, const ReceiveSink& sink, const UnreachableSink& unreachable) {
    const std::uint64_t until = counters_.bytes_received + kReceiveBudgetBytes;
    const auto take = [this, &sink](const UdpMessage& message) { deliver(message, sink); };
    bool errors_drained = false;
    for (std::size_t calls = 0; calls < kReadCallsMax && counters_.bytes_received < until; ++calls) {
        ++counters_.read_calls;
        const std::size_t count = receive_messages(fd_, scratch, kReadBytes, take);
        if (count == 0) {
            // A pending ICMP error wakes us without a datagram, or fails the read before the first one.
            if (errors_drained || drain_errors(unreachable) == 0) return;
            errors_drained = true;
            continue;
        }
        // A short batch means that the socket is empty, which saves another system call.
        if (count < kUdpMessagesMax) return;
    }
}

void UdpSocket::deliver(const UdpMessage& message, const ReceiveSink& sink) {
    if (!message.remote) {
        ++counters_.dropped_truncated;
        return;
    }
    if (message.overflow) {
        counters_.dropped_kernel += *message.overflow - last_overflow_;
        last_overflow_ = *message.overflow;
    }
    const std::size_t length = message.payload.size();
    quic::ReceivedDatagram datagram;
    datagram.local = message.local.value_or(local_);
    datagram.local.port = local_.port;
    datagram.remote = *message.remote;
    datagram.ecn = message.ecn;
    datagram.payload = message.payload;
    datagram.segment_bytes = message.segment_bytes < length ? message.segment_bytes : 0;
    ++counters_.gso_batches_received;
    counters_.bytes_received += length;
    counters_.datagrams_received +=
        datagram.segment_bytes == 0 ? 1 : (length + datagram.segment_bytes - 1) / datagram.segment_bytes;
    sink(datagram);
}

std::size_t UdpSocket::drain_errors(const UnreachableSink& unreachable) {
    constexpr std::size_t kErrorsPerTurn = 64;
    for (std::size_t i = 0; i < kErrorsPerTurn; ++i) {
        const auto entry = take_udp_error(fd_);
        if (!entry) return i;
        // EMSGSIZE means that a packet was too large, not that the peer is unreachable.
        if (entry->remote && entry->error != 0 && entry->error != EMSGSIZE) {
            ++counters_.unreachable_hints;
            unreachable(*entry->remote,
                        entry->error == ECONNREFUSED ? quic::Unreachable::port : quic::Unreachable::host);
        }
    }
    return kErrorsPerTurn;
}

// Splits a batch into pieces that one call can carry.
void UdpSocket::send(const quic::Transmit& batch) {
    const std::size_t segments = segments_of(batch);
    if (segments <= 1) {
        quic::Transmit single = batch;
        single.segment_bytes = 0;
        send_chunk(single);
        return;
    }
    const std::size_t fit = std::max<std::size_t>(1, std::min(kSegmentsMax, kBatchBytesMax / batch.segment_bytes));
    const std::size_t step = fit * batch.segment_bytes;
    for (std::size_t offset = 0; offset < batch.payload.size(); offset += step) {
        quic::Transmit chunk = batch;
        chunk.payload = batch.payload.subspan(offset, std::min(step, batch.payload.size() - offset));
        if (chunk.payload.size() <= chunk.segment_bytes) chunk.segment_bytes = 0;
        send_chunk(chunk);
    }
}

void UdpSocket::send_chunk(const quic::Transmit& chunk) {
    if (blocked()) {
        queue(chunk);
        return;
    }
    if (chunk.segment_bytes != 0 && !features_.gso) {
        send_singly(chunk);
        return;
    }
    switch (try_send(chunk)) {
        case Sent::yes: return;
        case Sent::blocked: queue(chunk); return;
        case Sent::refused:
            if (chunk.segment_bytes != 0) {
                send_singly(chunk);
                return;
            }
            [[fallthrough]];
        case Sent::failed: count_refused(send_error_, segments_of(chunk)); return;
    }
}

UdpSocket::Sent UdpSocket::try_send(const quic::Transmit& chunk) {
    const bool is_chosen = local_.is_unspecified() && !chunk.local.is_unspecified();
    // An ICMP error about an earlier datagram fails one send, whatever its errno. So each send has a second try.
    for (int attempt = 0; attempt < 2; ++attempt) {
        ++counters_.send_calls;
        const int error = send_message(fd_, chunk, is_chosen ? SourceAddress::of_batch : SourceAddress::of_socket);
        if (error == 0) {
            ++counters_.gso_batches_sent;
            counters_.datagrams_sent += segments_of(chunk);
            counters_.bytes_sent += chunk.payload.size();
            return Sent::yes;
        }
        send_error_ = error;
        if (send_error_ == EAGAIN) return Sent::blocked;
        if (was_dropped(send_error_)) return Sent::failed;
    }
    if (chunk.segment_bytes != 0 && send_error_ == EIO) disable_gso();  // The device cannot checksum segments.
    const bool gso_limit = send_error_ == EIO || send_error_ == EINVAL || send_error_ == EMSGSIZE;
    return gso_limit ? Sent::refused : Sent::failed;
}

void UdpSocket::send_singly(const quic::Transmit& chunk) {
    for (std::size_t offset = 0; offset < chunk.payload.size(); offset += chunk.segment_bytes) {
        quic::Transmit single = chunk;
        single.payload = chunk.payload.subspan(offset, std::min(chunk.segment_bytes, chunk.payload.size() - offset));
        single.segment_bytes = 0;
        send_chunk(single);
    }
}

void UdpSocket::count_refused(int error, std::size_t datagrams) {
    if (was_dropped(error))
        counters_.dropped_queue += datagrams;
    else
        (error == EMSGSIZE ? counters_.dropped_too_large : counters_.dropped_unreachable) += datagrams;
}

void UdpSocket::queue(const quic::Transmit& chunk) {
    if (pending_.size() >= kPendingBatchesMax || pending_bytes_ + chunk.payload.size() > kPendingBytesMax) {
        counters_.dropped_queue += segments_of(chunk);
        return;
    }
    ++counters_.gso_batches_deferred;
    pending_bytes_ += chunk.payload.size();
    pending_.push_back(Pending{chunk.local, chunk.remote, chunk.ecn, chunk.segment_bytes,
                               base::Bytes(chunk.payload.begin(), chunk.payload.end()), chunk.hop_limit});
}

void UdpSocket::on_writable() {
    std::deque<Pending> waiting;
    waiting.swap(pending_);
    pending_bytes_ = 0;
    while (!waiting.empty() && !blocked()) {
        const Pending& next = waiting.front();
        send_chunk(quic::Transmit{next.local, next.remote, next.ecn, next.payload, next.segment_bytes, next.hop_limit});
        // A batch that blocked again is already in pending_, and must stay ahead of the rest.
        waiting.pop_front();
    }
    for (Pending& rest : waiting) {
        pending_bytes_ += rest.payload.size();
        pending_.push_back(std::move(rest));
    }
}

}  // namespace grapevine::io
