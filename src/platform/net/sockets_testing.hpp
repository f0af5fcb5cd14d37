#pragma once

// Plain sockets for tests that play the other side.

#include <array>
#include <functional>
#include <string>

#include "base/assert.hpp"
#include "platform/net/sockaddr.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/net/tcp.hpp"
#include "platform/net/udp_calls.hpp"

namespace grapevine::io {

inline Fd udp_on_loopback() {
    Fd socket = open_socket(AF_INET, SOCK_DGRAM);
    GRAPEVINE_ASSERT(bind_socket(socket, to_native(base::SocketAddr::v4(127, 0, 0, 1, 0))) == 0, "a port of loopback");
    return socket;
}

// Reads one datagram, and sends back what `answer` makes of it, unless that is empty.
inline void answer_datagram(const Fd& socket, const std::function<base::Bytes(base::ByteView)>& answer) {
    std::array<std::uint8_t, 512> buffer{};
    receive_messages(socket, buffer, buffer.size(), [&](const UdpMessage& question) {
        if (const base::Bytes bytes = question.remote ? answer(question.payload) : base::Bytes(); !bytes.empty())
            send_message(socket, {.local = {}, .remote = *question.remote, .payload = bytes}, SourceAddress::of_socket);
    });
}

// Waits for the connection. The socket is non-blocking, and invalid on failure.
inline Fd connected_to(const base::SocketAddr& addr) {
    auto socket = connect_tcp(addr, 0, std::nullopt);
    const bool is_up = socket && wait_for({.fd = socket->get(), .to_read = false, .to_write = true}) &&
                       connect_result(socket->get()) == 0;
    return is_up ? std::move(*socket) : Fd();
}

}  // namespace grapevine::io
