#pragma once

// Copies bytes between a socket and an open stream.
//
// - Each direction can finish on its own (half-close). If one side ends in any other way, the other side is reset.
// - The socket is read only while the stream has room, and the peer gets credit only for bytes written to the socket.
//   So back-pressure reaches the sender.
// - A program often sends an error just before it disconnects. So data read before a reset gets kLastBytesMax to reach
//   the peer.
// - A response that has arrived in full is written to the socket, even if its node leaves meanwhile.

#include <functional>
#include <list>
#include <string>

#include "services/forward/tunnel_stream.hpp"

namespace grapevine::services::forward {

inline constexpr base::Duration kLastBytesMax = std::chrono::seconds(1);

class Tunnel {
public:
    // Called once, at the end of a turn, and must destroy the tunnel. `error` is empty if both directions finished
    // cleanly.
    using Ended = std::function<void(const std::string& error)>;

    // `parts` and `stream` must outlive this object. `first` is written to the socket before any stream data, and
    // `unsent` to the stream before any socket data.
    Tunnel(const Parts& parts, TunnelStream& stream, SocketPtr socket, base::Bytes first, const base::Bytes& unsent,
           Ended ended);
    Tunnel(const Tunnel&) = delete;
    Tunnel& operator=(const Tunnel&) = delete;

    void on_event(ByteStreamEvent& event);

    // Bytes, to and from the peer.
    [[nodiscard]] std::uint64_t sent() const { return sent_; }
    [[nodiscard]] std::uint64_t received() const { return received_; }
    // Bytes not yet written to the socket.
    [[nodiscard]] std::size_t waiting() const;

private:
    void read_socket();
    void pause_reading();
    void write_stream(base::ByteView data);
    void write_socket();
    void on_socket_error(const std::string& error);
    void reset_when_sent(base::TimePoint latest);
    void end(std::string error);

    const Parts& parts_;
    TunnelStream& stream_;
    SocketPtr socket_;
    Ended ended_;
    std::unique_ptr<Pending> task_;
    base::Bytes to_stream_;  // Data that the stream had no room for.
    std::list<base::Bytes> to_socket_;
    std::size_t written_ = 0;  // Bytes of the first piece already written.
    std::size_t own_bytes_;    // Bytes of `first` not yet written.
    std::uint64_t sent_ = 0, received_ = 0;
    std::string ending_;  // Why the stream ended, if not cleanly.
    std::string error_;   // The socket's error, if any.
    bool has_read_all_ = false, has_peer_finished_ = false, is_stream_over_ = false;
};

}  // namespace grapevine::services::forward
