// Fault injection for a host: packet faults and port changes.

#include <utility>
#include <vector>

#include "host/host.hpp"

namespace grapevine::host {

void Host::begin_fault(PacketFaults::Id id, const PacketRule& rule) {
    if (!faults_) {
        const auto received = [this](const quic::ReceivedDatagram& datagram) {
            stack_->on_datagram(datagram, now());
            touch();
        };
        faults_ = std::make_unique<FaultyNetwork>(runtime_, *stack_, fault_counters_, received,
                                                  [this](const quic::Transmit& batch) { transmit(batch); });
    }
    faults_->add(id, rule);
}

void Host::end_fault(PacketFaults::Id id) {
    if (!faults_) return;
    faults_->remove(id);
    if (!faults_->has_rules()) faults_.reset();
}

// The relay stays on its original TCP ports when the UDP ports change.
std::vector<base::SocketAddr> Host::relay_addrs() const {
    std::vector<base::SocketAddr> all = announced_;
    for (base::SocketAddr& addr : all)
        for (const Socket& socket : sockets_)
            if (addr.family == socket.udp->bound().family && addr.port == socket.udp->bound().port)
                addr.port = socket.udp->local().port;
    return all;
}

base::Status Host::shift_ports() {
    struct Fresh {
        std::unique_ptr<io::UdpSocket> udp;
        io::FdWatch watch;
    };
    std::vector<Fresh> all;
    for (Socket& entry : sockets_) {
        base::SocketAddr addr = entry.udp->bound();
        addr.port = 0;
        auto udp = io::UdpSocket::bind(addr);
        if (!udp) return tl::unexpected(udp.error());
        auto watch =
            runtime_.watch((*udp)->fd(), [this, &socket = *entry.udp] { on_readable(socket, SocketRole::own); });
        if (!watch) return tl::unexpected(watch.error());
        all.push_back({std::move(*udp), std::move(*watch)});
    }
    for (std::size_t i = 0; i < all.size(); ++i) {
        Socket& entry = sockets_[i];
        entry.watch = std::move(all[i].watch);
        entry.udp->move_to(*all[i].udp);
        if (entry.udp->blocked()) await_writable(entry);
    }
    port_mapping_.reset();  // The mapping pointed to the old port.
    find_addrs();
    announce();
    return {};
}

}  // namespace grapevine::host
