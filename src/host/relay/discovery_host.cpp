#include "host/relay/discovery_host.hpp"

#include <string>
#include <utility>

#include "base/ed25519.hpp"
#include "platform/files/fd.hpp"

namespace grapevine::host {

DiscoveryHost::DiscoveryHost(io::Runtime& runtime, TlsIdentity identity) : runtime_(runtime), rng_(io::seeded_rng()) {
    set_identity(std::move(identity));
}

void DiscoveryHost::set_identity(TlsIdentity identity) {
    if (identity == identity_) return;
    endpoint_.reset();
    identity_ = std::move(identity);
    quic::Config config;
    config.alpns = {std::string(quic::kAddressDiscoveryAlpn)};
    config.awaits_proof = true;
    config.certificate = identity_.get();
    endpoint_.emplace(config, base::SecretKey::generate(), rng_, ledger_);
}

base::Status DiscoveryHost::listen(const base::SocketAddr& addr) {
    auto udp = io::UdpSocket::bind(addr);
    if (!udp) return tl::unexpected(udp.error());
    auto watch = runtime_.watch((*udp)->fd(), [this, socket = udp->get()] { on_readable(*socket); });
    if (!watch) return tl::unexpected(watch.error());
    sockets_.push_back({std::move(*udp), std::move(*watch)});
    return {};
}

std::vector<base::SocketAddr> DiscoveryHost::bound() const {
    std::vector<base::SocketAddr> all;
    all.reserve(sockets_.size());
    for (const Socket& socket : sockets_)
        all.push_back(socket.udp->local());
    return all;
}

void DiscoveryHost::on_readable(io::UdpSocket& socket) {
    socket.receive(
        runtime_.scratch(io::UdpSocket::kScratchBytes),
        [this](const quic::ReceivedDatagram& datagram) { endpoint_->on_datagram(datagram, runtime_.now()); },
        [](const base::SocketAddr&, quic::Unreachable) {});
    finish();
}

// Does not wait for a full socket. Its queue is flushed with the next batch, and QUIC retransmits anything lost.
void DiscoveryHost::send(const quic::Transmit& batch) {
    for (const Socket& socket : sockets_) {
        const base::SocketAddr& own = socket.udp->local();
        if (own.family != batch.local.family || own.port != batch.local.port) continue;
        if (!own.is_unspecified() && own.ip != batch.local.ip) continue;
        if (socket.udp->blocked()) socket.udp->on_writable();
        return socket.udp->send(batch);
    }
}

void DiscoveryHost::finish() {
    endpoint_->flush(runtime_.now(), [this](const quic::Transmit& batch) { send(batch); });
    while (endpoint_->poll_event()) {
    }
    timer_.cancel();
    const auto next = endpoint_->next_deadline();
    if (!next) return;
    timer_.at(runtime_, *next, std::chrono::milliseconds(2), [this] {
        endpoint_->on_deadline(runtime_.now());
        finish();
    });
}

}  // namespace grapevine::host
