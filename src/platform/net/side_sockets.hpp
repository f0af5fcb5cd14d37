#pragma once

// Temporary UDP sockets that a stack opens for NAT traversal, in addition to its listening ones
// (stack::Stack::side_ports).
//
// They are opened only while the process uses less than half of its descriptor limit. A socket that cannot be opened is
// counted, and not retried while it is wanted.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>

#include "base/socket_addr.hpp"
#include "net/quic/quic_types.hpp"
#include "platform/loop/process_ledger.hpp"
#include "platform/loop/runtime.hpp"
#include "platform/net/udp_socket.hpp"

namespace grapevine::io {

class SideSockets {
public:
    // `on_readable` reads the socket. It must not destroy this or call open_only(). `runtime` must outlive this.
    SideSockets(Runtime& runtime, std::function<void(UdpSocket&)> on_readable)
        : runtime_(runtime), on_readable_(std::move(on_readable)) {}
    SideSockets(const SideSockets&) = delete;
    SideSockets& operator=(const SideSockets&) = delete;

    // Opens `ports` on the IP address of `like`, and closes all others. Must not be called while a socket is being
    // read.
    void open_only(const std::set<std::uint16_t>& ports, const base::SocketAddr& like);
    // False: there is no such socket.
    bool send(std::uint16_t port, const quic::Transmit& batch);

    [[nodiscard]] std::size_t size() const { return sockets_.size(); }
    [[nodiscard]] std::uint64_t refused() const { return refused_; }
    [[nodiscard]] UdpCounters counters() const;  // Includes closed sockets.

private:
    struct Socket {
        std::unique_ptr<UdpSocket> udp;  // Null: it could not be opened.
        FdWatch watch{};
        std::unique_ptr<ConnectionRoom> room;
    };
    void open(std::uint16_t port, const base::SocketAddr& like);
    static void await_writable(Socket& socket);

    Runtime& runtime_;
    std::function<void(UdpSocket&)> on_readable_;
    std::map<std::uint16_t, Socket> sockets_;
    std::uint64_t refused_ = 0;
    UdpCounters closed_;
};

}  // namespace grapevine::io
