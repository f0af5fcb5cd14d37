#include "platform/net/multicast_socket.hpp"

#include <algorithm>
#include <cerrno>
#include <iterator>
#include <utility>

#include "net/wire/dns.hpp"
#include "platform/net/interface_list.hpp"
#include "platform/net/sockaddr.hpp"
#include "platform/net/udp_calls.hpp"

namespace grapevine::io {

namespace {

const base::SocketAddr kMdnsGroup = base::SocketAddr::v4(224, 0, 0, 251, 5353);

// Returns the interfaces that are up and have an IPv4 address, or loopback if there are no others.
std::map<unsigned, base::SocketAddr> multicast_interfaces() {
    std::map<unsigned, base::SocketAddr> found;
    for (const InterfaceEntry& entry : list_interfaces())
        if (entry.addr.family == base::IpFamily::v4 && entry.has_multicast && !entry.addr.is_loopback())
            found.try_emplace(entry.index, entry.addr);
    if (found.empty()) found.emplace(0, base::SocketAddr::v4(127, 0, 0, 1, 0));
    while (found.size() > MulticastSocket::kInterfacesMax)
        found.erase(std::prev(found.end()));
    return found;
}

in_addr in_addr_of(const base::SocketAddr& addr) {
    return reinterpret_cast<const sockaddr_in&>(to_native(addr).storage).sin_addr;
}

bool join_group(const Fd& socket, const base::SocketAddr& group, const base::SocketAddr& on) {
    return set_option(socket.get(), IPPROTO_IP, IP_ADD_MEMBERSHIP, ip_mreq{in_addr_of(group), in_addr_of(on)});
}

// Windows cannot bind a group's address. There receive_datagram() drops what is sent to others.
int bind_to_group(const Fd& socket, const base::SocketAddr& group) {
    set_option(socket.get(), SOL_SOCKET, SO_REUSEADDR, 1);
#ifdef _WIN32
    enable_udp_features(socket, group.family);
    return bind_socket(socket, to_native({group.family, {}, group.port}));
#else
    return bind_socket(socket, to_native(group));
#endif
}

}  // namespace

base::Result<std::unique_ptr<MulticastSocket>> MulticastSocket::open(Runtime& runtime, Sink sink) {
    const std::string subject = "multicast DNS at " + kMdnsGroup.text();
    Fd fd = open_socket(AF_INET, SOCK_DGRAM, telemetry::Kind::socket);
    if (const int error = fd.valid() ? bind_to_group(fd, kMdnsGroup) : errno; error != 0)
        return tl::unexpected(system_error(subject, "cannot be bound", error));
    set_option(fd.get(), IPPROTO_IP, IP_MULTICAST_TTL, 255);  // RFC 6762, section 11.
    set_option(fd.get(), IPPROTO_IP, IP_MULTICAST_LOOP, 1);   // Other nodes of this machine.
#ifdef IP_MULTICAST_ALL
    set_option(fd.get(), IPPROTO_IP, IP_MULTICAST_ALL, 0);  // Receive only on joined interfaces.
#endif
    std::unique_ptr<MulticastSocket> socket(new MulticastSocket(runtime, std::move(fd), std::move(sink)));
    auto watch = runtime.watch(socket->fd_.get(), [self = socket.get()] { self->read(); });
    if (!watch) return tl::unexpected(watch.error());
    socket->watch_ = std::move(*watch);
    socket->join_interfaces();
    return socket;
}

MulticastSocket::MulticastSocket(Runtime& runtime, Fd fd, Sink sink)
    : runtime_(runtime), fd_(std::move(fd)), sink_(std::move(sink)) {}

// The kernel drops memberships of removed interfaces. Joining an interface twice is harmless.
void MulticastSocket::join_interfaces() {
    interfaces_ = multicast_interfaces();
    for (const auto& [index, address] : interfaces_)
        join_group(fd_, kMdnsGroup, address);
}

void MulticastSocket::send(base::ByteView message) {
    for (const auto& [index, address] : interfaces_)
        if (set_option(fd_.get(), IPPROTO_IP, IP_MULTICAST_IF, in_addr_of(address)))
            send_message(fd_, {.local = {}, .remote = kMdnsGroup, .payload = message}, SourceAddress::of_socket);
}

void MulticastSocket::read() {
    const std::span<std::uint8_t> room = runtime_.scratch(wire::kDnsMessageMax + 1);
    for (std::size_t reads = 0; reads < kReadsMax; ++reads) {
        std::span<std::uint8_t> message = room.first(wire::kDnsMessageMax + 1);
        const auto from = receive_datagram(fd_, message);
        if (!from) return;
        sink_(message, *from);
    }
}

Fd listen_to_all_hosts(std::span<const std::uint8_t, 4> self, std::uint16_t port) {
    Fd socket = open_socket(AF_INET, SOCK_DGRAM, telemetry::Kind::socket);
    const base::SocketAddr group = base::SocketAddr::v4(224, 0, 0, 1, port);
    if (bind_to_group(socket, group) != 0 ||
        !join_group(socket, group, base::SocketAddr::v4(self[0], self[1], self[2], self[3], 0)))
        socket.reset();
    return socket;
}

std::optional<base::SocketAddr> receive_datagram(const Fd& socket, std::span<std::uint8_t>& buffer) {
    std::optional<base::SocketAddr> from;
    receive_messages(socket, buffer, buffer.size(), [&](const UdpMessage& message) {
        if (!message.local || message.local->is_multicast()) from = message.remote;
        buffer = buffer.first(message.payload.size());
    });
    return from;
}

}  // namespace grapevine::io
