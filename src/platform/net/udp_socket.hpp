#pragma once

// A non-blocking UDP socket of one address family, for QUIC. It supports GSO, GRO, recvmmsg, ECN (RFC 9000 section
// 13.4), and the local address of received datagrams. It never fragments: a packet that is too large is dropped and
// counted (section 14). ICMP errors are unauthenticated, so they are only hints (section 14.2.1).
//
// If the kernel lacks GSO, GRO or ECN (udp_calls.hpp), the socket notices that once and works without it.
//
// On EAGAIN, datagrams wait in a bounded queue until the socket is writable. If that queue is full, the newest are
// dropped and counted, and QUIC recovers as from any loss. Any other error drops and counts the datagram, because the
// kernel would not signal when to retry.

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <span>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "base/socket_addr.hpp"
#include "net/quic/quic_types.hpp"
#include "platform/net/udp_calls.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::io {

struct UdpCounters {
    GRAPEVINE_COUNTERS(gso_batches_sent, datagrams_sent, bytes_sent, gso_batches_received, datagrams_received,
                       bytes_received, read_calls, send_calls,  // System calls.
                       gso_batches_deferred,  // Batches that waited for the socket to become writable.
                       dropped_queue,         // Datagrams beyond the bounded queue, or that the device dropped.
                       dropped_too_large,     // Larger than the path MTU; mostly MTU probes.
                       dropped_unreachable,   // No route, no permission, network down.
                       dropped_kernel,        // Dropped by the kernel because the receive buffer was full.
                       dropped_truncated, unreachable_hints);
};

class UdpSocket {
public:
    static constexpr std::size_t kReadBytes = 64U * 1024U;
    static constexpr std::size_t kScratchBytes =
        kUdpMessagesMax * kReadBytes;                              // What receive() needs; see Runtime::scratch.
    static constexpr std::size_t kReceiveBudgetBytes = 1U << 20U;  // Per receive() call, for fairness.
    static constexpr std::size_t kSegmentsMax = 64;                // UDP_MAX_SEGMENTS of older kernels.
    static constexpr std::size_t kBatchBytesMax = 65000;           // Below the 65,507 bytes of a UDP payload.
    static constexpr std::size_t kPendingBatchesMax = 64;
    static constexpr std::size_t kPendingBytesMax = 512U * 1024U;
    static constexpr int kKernelBufferBytes = 2 * 1024 * 1024;  // Requested size; the kernel may grant less.

    using ReceiveSink = std::function<void(const quic::ReceivedDatagram&)>;
    using UnreachableSink = std::function<void(const base::SocketAddr&, quic::Unreachable)>;

    // Errors name the address: busy (port in use), denied, or not an address of this machine.
    static base::Result<std::unique_ptr<UdpSocket>> bind(const base::SocketAddr& addr);

    UdpSocket(const UdpSocket&) = delete;
    UdpSocket& operator=(const UdpSocket&) = delete;

    // Reads until the socket is empty or the budget is spent; the datagrams point into `scratch`.
    void receive(std::span<std::uint8_t> scratch, const ReceiveSink& sink, const UnreachableSink& unreachable);
    void send(const quic::Transmit& batch);
    // Whether batches are waiting for the socket to become writable. If so, call on_writable() when it is.
    [[nodiscard]] bool blocked() const { return !pending_.empty(); }
    void on_writable();

    [[nodiscard]] int fd() const { return fd_.get(); }
    // The bound address, with the port that the kernel chose.
    [[nodiscard]] const base::SocketAddr& local() const { return local_; }
    // Simulates NAT rebinding: datagrams now use the address of `fresh`, and the old port stops working. local() is
    // unchanged, so connections do not notice. fd() must not be watched during the call.
    void move_to(UdpSocket& fresh);
    // The address actually bound. It differs from local() only after move_to().
    [[nodiscard]] const base::SocketAddr& bound() const { return bound_; }
    [[nodiscard]] const UdpCounters& counters() const { return counters_; }
    [[nodiscard]] int send_error() const { return send_error_; }  // The errno of the last refused send.
    [[nodiscard]] const UdpFeatures& features() const { return features_; }
    // From now on sends one by one, as where the kernel has no GSO.
    void disable_gso() { features_.gso = false; }

private:
    enum class Sent { yes, blocked, refused, failed };
    struct Pending {
        base::SocketAddr local;
        base::SocketAddr remote;
        quic::Ecn ecn;
        std::size_t segment_bytes;
        base::Bytes payload;
        std::uint8_t hop_limit;
    };

    UdpSocket(Fd fd, const base::SocketAddr& local);
    void set_kernel_buffers();
    void deliver(const UdpMessage& message, const ReceiveSink& sink);
    // Returns the number of entries read from the error queue.
    std::size_t drain_errors(const UnreachableSink& unreachable);
    void send_chunk(const quic::Transmit& chunk);
    Sent try_send(const quic::Transmit& chunk);
    void send_singly(const quic::Transmit& chunk);
    void count_refused(int error, std::size_t datagrams);
    void queue(const quic::Transmit& chunk);

    Fd fd_;
    base::SocketAddr local_;
    base::SocketAddr bound_;
    UdpFeatures features_;
    UdpCounters counters_;
    std::uint32_t last_overflow_ = 0;
    int send_error_ = 0;  // Of the last refused send.
    std::deque<Pending> pending_;
    std::size_t pending_bytes_ = 0;
};

}  // namespace grapevine::io
