#include "platform/net/side_sockets.hpp"

#include <utility>

#include "platform/process/process.hpp"

namespace grapevine::io {

namespace {

bool has_room_for_descriptor() {
    const auto census = process_census().census;
    return census[static_cast<std::size_t>(telemetry::Kind::descriptor)].tally.alive() < descriptor_limit() / 2;
}

}  // namespace

void SideSockets::open_only(const std::set<std::uint16_t>& ports, const base::SocketAddr& like) {
    if (ports.empty() && sockets_.empty()) return;
    for (auto it = sockets_.begin(); it != sockets_.end();) {
        if (ports.contains(it->first)) {
            ++it;
            continue;
        }
        if (it->second.udp) closed_.add(it->second.udp->counters());
        it = sockets_.erase(it);
    }
    for (const std::uint16_t port : ports)
        if (!sockets_.contains(port)) open(port, like);
}

void SideSockets::open(std::uint16_t port, const base::SocketAddr& like) {
    Socket& socket = sockets_[port];
    base::SocketAddr addr = like;
    addr.port = port;
    auto udp = has_room_for_descriptor() ? UdpSocket::bind(addr) : tl::unexpected(base::Error{});
    if (!udp) {
        ++refused_;
        return;
    }
    auto watch = runtime_.watch((*udp)->fd(), [this, &opened = **udp] { on_readable_(opened); });
    if (!watch) {
        ++refused_;
        return;
    }
    socket = {std::move(*udp), std::move(*watch), std::make_unique<ConnectionRoom>(1)};
}

bool SideSockets::send(std::uint16_t port, const quic::Transmit& batch) {
    const auto found = sockets_.find(port);
    if (found == sockets_.end() || !found->second.udp) return false;
    UdpSocket& udp = *found->second.udp;
    const bool was_blocked = udp.blocked();
    udp.send(batch);
    if (!was_blocked && udp.blocked()) await_writable(found->second);
    return true;
}

void SideSockets::await_writable(Socket& socket) {
    socket.watch.when_writable([&socket] {
        socket.udp->on_writable();
        if (socket.udp->blocked()) await_writable(socket);
    });
}

UdpCounters SideSockets::counters() const {
    UdpCounters sum = closed_;
    for (const auto& [port, socket] : sockets_)
        if (socket.udp) sum.add(socket.udp->counters());
    return sum;
}

}  // namespace grapevine::io
