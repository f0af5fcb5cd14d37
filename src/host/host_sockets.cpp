// A host's sockets: binding them, computing the addresses to announce, and choosing the socket for a datagram.

#include <algorithm>
#include <utility>

#include "host/host.hpp"
#include "net/paths/relay_addrs.hpp"
#include "platform/net/announced_addrs.hpp"

namespace grapevine::host {

namespace {

constexpr int kPortTries = 32;

bool serves(const base::SocketAddr& socket, const quic::Transmit& batch) {
    if (socket.family != batch.remote.family) return false;
    if (batch.local.port == 0 && batch.local.is_unspecified()) return true;
    const bool any_ip = socket.is_unspecified() || batch.local.is_unspecified();
    return socket.port == batch.local.port && (any_ip || socket.ip == batch.local.ip);
}

bool is_seen_behind_nat(const stack::Stack& stack) {
    const auto& observed = stack.node().observed();
    return !observed.all().empty() && observed.mapping() != paths::NatMapping::none;
}

}  // namespace

base::Status Host::open_sockets(const HostConfig& config) {
    if (config.bind.size() > kSocketsMax) {
        return base::invalid("bind: " + std::to_string(config.bind.size()) + " addresses, at most " +
                             std::to_string(kSocketsMax));
    }
    for (const base::SocketAddr& addr : config.bind)
        if (auto status = open_socket(addr, config); !status) return status;
    return {};
}

// The IPv6 socket is optional. It prefers its previous port, and otherwise takes the IPv4 socket's port.
base::Status Host::open_default_sockets(const HostConfig& config) {
    if (auto status = open_socket(base::SocketAddr::v4(0, 0, 0, 0, 0), config); !status) return status;
    const base::SocketAddr any = base::SocketAddr::v6({}, 0);
    const base::SocketAddr same = base::SocketAddr::v6({}, sockets_.front().udp->local().port);
    const bool had = std::any_of(config.former.begin(), config.former.end(),
                                 [](const auto& addr) { return addr.family == base::IpFamily::v6; });
    if (!(had && open_socket(any, config)) && !bind_socket(same) && !bind_socket(any))
        runtime_.log().write(io::LogLevel::debug, "host", "no IPv6 on this machine");
    return {};
}

// A relay needs the same port number on TCP, which binding a UDP socket does not check.
base::Status Host::open_socket(const base::SocketAddr& addr, const HostConfig& config) {
    for (const base::SocketAddr& former : config.former) {
        const bool same_place = former.family == addr.family && former.ip == addr.ip;
        const auto ours = bound();
        if (addr.port != 0 || !same_place || std::find(ours.begin(), ours.end(), former) != ours.end()) continue;
        if (!config.serve_relay || !is_taken_for_relay(former)) {
            const base::Status bound_again = bind_socket(former);
            if (bound_again) return {};
            if (bound_again.error().code != base::ErrorCode::busy)
                continue;  // The address, or IPv6 itself, is no longer available.
        }
        runtime_.log().write(io::LogLevel::warn, "host",
                             "%s, where this node listened before, is taken: it gets another port, which older tickets "
                             "do not name",
                             former.text().c_str());
    }
    for (int tries = kPortTries; addr.port == 0 && config.serve_relay && tries > 1; --tries) {
        if (auto status = bind_socket(addr); !status || !is_taken_for_relay(bound().back())) return status;
        sockets_.pop_back();
    }
    return bind_socket(addr);
}

base::Status Host::bind_socket(const base::SocketAddr& addr) {
    auto udp = io::UdpSocket::bind(addr);
    if (!udp) return tl::unexpected(udp.error());
    sockets_.push_back(Socket{std::move(*udp), {}});
    return {};
}

std::vector<base::SocketAddr> Host::bound() const {
    std::vector<base::SocketAddr> all;
    for (const Socket& socket : sockets_)
        all.push_back(socket.udp->bound());
    return all;
}

void Host::find_addrs() {
    const auto interfaces = interfaces_ ? io::interface_addrs() : std::vector<io::InterfaceAddr>();
    announced_ = io::announced_addrs(bound(), advertise_, interfaces, announced_);
    sources_ = io::source_addrs(bound(), advertise_, interfaces);
    stack_->set_local_addrs(io::local_addrs(bound(), interfaces), now());
}

void Host::on_addrs_changed() {
    find_addrs();
    announce();
    relays_->set_addrs(relay_addrs());
    relays_->on_network_changed();
    if (port_mapping_) port_mapping_->network_changed();
    listener_.on_moved();
}

// The mapped port comes first, because it is reachable from anywhere.
void Host::announce() {
    std::vector<base::SocketAddr> all = announced_;
    if (port_mapped()) all.insert(all.begin(), port_mapped()->external);
    stack_->set_addrs(all, now());
    touch();
}

// No mapping is requested if addresses are advertised explicitly.
void Host::map_port() {
    if (port_mapping_ || is_leaving_ || !is_seen_behind_nat(*stack_) || !advertise_.empty()) return;
    for (const Socket& socket : sockets_) {
        if (!can_be_mapped(socket.udp->bound())) continue;
        port_mapping_ = std::make_unique<PortMapping>(runtime_, socket.udp->bound().port, [this] { announce(); });
        return;
    }
}

const std::optional<PortMapped>& Host::port_mapped() const {
    static const std::optional<PortMapped> kNone;
    return port_mapping_ ? port_mapping_->mapped() : kNone;
}

std::string Host::port_mapping_why_not() const {
    if (port_mapping_) return std::string(port_mapping_->why_not());
    if (!advertise_.empty()) return "not requested: the node's address is set by --advertise";
    if (!is_seen_behind_nat(*stack_)) return "not requested: no peer sees this node behind a NAT";
    const bool can = std::any_of(sockets_.begin(), sockets_.end(),
                                 [](const Socket& socket) { return can_be_mapped(socket.udp->local()); });
    return can ? "not requested yet" : "not requested: the router cannot forward to this node's address";
}

Host::Socket* Host::socket_for(const quic::Transmit& batch) {
    const auto it = std::find_if(sockets_.begin(), sockets_.end(),
                                 [&](const Socket& socket) { return serves(socket.udp->local(), batch); });
    return it == sockets_.end() ? nullptr : &*it;
}

void Host::send(const quic::Transmit& batch) {
    if (faults_) return faults_->send(batch);
    transmit(batch);
}

void Host::transmit(quic::Transmit batch) {
    if (paths::is_relayed(batch.remote)) return relays_->send(batch);
    for (const base::SocketAddr& source : sources_) {
        if (source.family != batch.remote.family || !batch.local.is_unspecified() || batch.remote.is_loopback())
            continue;
        batch.local = {source.family, source.ip, batch.local.port != 0 ? batch.local.port : source.port};
    }
    Socket* socket = socket_for(batch);
    if (socket == nullptr) {
        if (!side_sockets_.send(batch.local.port, batch)) ++unroutable_;
        return;
    }
    const bool was_blocked = socket->udp->blocked();
    socket->udp->send(batch);
    if (!was_blocked && socket->udp->blocked()) await_writable(*socket);
}

void Host::open_side_sockets() {
    const auto main = std::find_if(sockets_.begin(), sockets_.end(), [](const Socket& socket) {
        return socket.udp->local().family == base::IpFamily::v4;
    });
    if (main != sockets_.end()) side_sockets_.open_only(stack_->side_ports(), main->udp->local());
}

void Host::await_writable(Socket& socket) {
    socket.watch.when_writable([this, &socket] {
        socket.udp->on_writable();
        if (socket.udp->blocked()) await_writable(socket);
        touch();
    });
}

}  // namespace grapevine::host
