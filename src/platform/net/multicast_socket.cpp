#include "platform/net/multicast_socket.hpp"

#include <array>
#include <cerrno>
#include <iterator>
#include <utility>

#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "net/wire/dns.hpp"
#include "platform/net/sockaddr.hpp"

namespace grapevine::io {

namespace {

const base::SocketAddr kMdnsGroup = base::SocketAddr::v4(224, 0, 0, 251, 5353);

// Returns the interfaces that are up and have an IPv4 address, or loopback if there are no others.
std::map<int, std::uint32_t> multicast_interfaces() {
    std::map<int, std::uint32_t> found;
    int loopback = 0;
    ifaddrs* list = nullptr;
    if (::getifaddrs(&list) != 0) return found;
    for (const ifaddrs* entry = list; entry != nullptr; entry = entry->ifa_next) {
        if (entry->ifa_addr == nullptr || entry->ifa_addr->sa_family != AF_INET || (entry->ifa_flags & IFF_UP) == 0)
            continue;
        const int index = static_cast<int>(::if_nametoindex(entry->ifa_name));
        if ((entry->ifa_flags & IFF_LOOPBACK) != 0)
            loopback = index;
        else if ((entry->ifa_flags & IFF_MULTICAST) != 0 && index != 0)
            found.try_emplace(index, reinterpret_cast<const sockaddr_in*>(entry->ifa_addr)->sin_addr.s_addr);
    }
    ::freeifaddrs(list);
    if (found.empty() && loopback != 0) found.emplace(loopback, htonl(INADDR_LOOPBACK));
    while (found.size() > MulticastSocket::kInterfacesMax)
        found.erase(std::prev(found.end()));
    return found;
}

}  // namespace

base::Result<std::unique_ptr<MulticastSocket>> MulticastSocket::open(Runtime& runtime, Sink sink) {
    const std::string subject = "multicast DNS at " + kMdnsGroup.text();
    Fd fd(::socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_UDP), telemetry::Kind::socket);
    const NativeAddr group = to_native(kMdnsGroup);
    if (!fd.valid() || !set_option(fd.get(), SOL_SOCKET, SO_REUSEADDR, 1) ||
        ::bind(fd.get(), group.get(), group.length) != 0)
        return tl::unexpected(system_error(subject, "cannot be bound", errno));
    set_option(fd.get(), IPPROTO_IP, IP_MULTICAST_TTL, 255);  // RFC 6762, section 11.
    set_option(fd.get(), IPPROTO_IP, IP_MULTICAST_LOOP, 1);   // Other nodes of this machine.
    set_option(fd.get(), IPPROTO_IP, IP_MULTICAST_ALL, 0);    // Receive only on joined interfaces.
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
    for (const auto& [interface, address] : interfaces_) {
        ip_mreqn membership{};
        membership.imr_multiaddr.s_addr = htonl(0xe00000fb);
        membership.imr_ifindex = interface;
        set_option(fd_.get(), IPPROTO_IP, IP_ADD_MEMBERSHIP, membership);
    }
}

// Sets the source address explicitly, because the kernel would choose none on loopback.
void MulticastSocket::send(base::ByteView message) {
    NativeAddr group = to_native(kMdnsGroup);
    iovec data{const_cast<std::uint8_t*>(message.data()), message.size()};
    for (const auto& [interface, address] : interfaces_) {
        alignas(cmsghdr) std::array<std::uint8_t, CMSG_SPACE(sizeof(in_pktinfo))> control{};
        msghdr header{};
        header.msg_name = &group.storage;
        header.msg_namelen = group.length;
        header.msg_iov = &data;
        header.msg_iovlen = 1;
        header.msg_control = control.data();
        header.msg_controllen = control.size();
        cmsghdr* info = CMSG_FIRSTHDR(&header);
        info->cmsg_level = IPPROTO_IP;
        info->cmsg_type = IP_PKTINFO;
        info->cmsg_len = CMSG_LEN(sizeof(in_pktinfo));
        auto* out = reinterpret_cast<in_pktinfo*>(CMSG_DATA(info));
        out->ipi_ifindex = interface;
        out->ipi_spec_dst.s_addr = address;
        (void)::sendmsg(fd_.get(), &header, 0);
    }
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

Fd listen_to_all_hosts(std::span<const std::uint8_t, 4> interface, std::uint16_t port) {
    Fd socket(::socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), telemetry::Kind::socket);
    ip_mreq group{};
    group.imr_multiaddr.s_addr = htonl(INADDR_ALLHOSTS_GROUP);
    std::ranges::copy(interface, reinterpret_cast<std::uint8_t*>(&group.imr_interface));
    const NativeAddr local = to_native(base::SocketAddr::v4(224, 0, 0, 1, port));
    if (!set_option(socket.get(), SOL_SOCKET, SO_REUSEADDR, 1) ||
        ::bind(socket.get(), local.get(), local.length) != 0 ||
        !set_option(socket.get(), IPPROTO_IP, IP_ADD_MEMBERSHIP, group))
        socket.reset();
    return socket;
}

std::optional<base::SocketAddr> receive_datagram(const Fd& socket, std::span<std::uint8_t>& buffer) {
    NativeAddr from{{}, sizeof from.storage};
    const ssize_t size = ::recvfrom(socket.get(), buffer.data(), buffer.size(), 0,
                                    reinterpret_cast<sockaddr*>(&from.storage), &from.length);
    if (size < 0) return std::nullopt;
    buffer = buffer.first(static_cast<std::size_t>(size));
    return from_native(*from.get());
}

}  // namespace grapevine::io
