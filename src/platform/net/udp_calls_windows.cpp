#include "platform/net/udp_calls.hpp"

#include "platform/net/sockaddr.hpp"
#include "platform/windows.hpp"

#include <mswsock.h>

#include <algorithm>
#include <array>
#include <cstring>

namespace grapevine::io {

namespace {

// One control message with the local address. Only that is requested.
struct PacketInfo {
    WSACMSGHDR header;
    union {
        IN_PKTINFO v4;
        IN6_PKTINFO v6;
    };
};

LPFN_WSARECVMSG find_receive_message(const Fd& socket) {
    GUID id = WSAID_WSARECVMSG;
    LPFN_WSARECVMSG function = nullptr;
    DWORD bytes = 0;
    ::WSAIoctl(socket.get(), SIO_GET_EXTENSION_FUNCTION_POINTER, &id, sizeof id, &function, sizeof function, &bytes,
               nullptr, nullptr);
    return function;
}

std::optional<base::SocketAddr> local_of(const PacketInfo& info) {
    base::SocketAddr addr;
    if (info.header.cmsg_level == IPPROTO_IP && info.header.cmsg_type == IP_PKTINFO) {
        std::memcpy(addr.ip.data(), &info.v4.ipi_addr, sizeof info.v4.ipi_addr);
        return addr;
    }
    if (info.header.cmsg_level != IPPROTO_IPV6 || info.header.cmsg_type != IPV6_PKTINFO) return std::nullopt;
    addr.family = base::IpFamily::v6;
    std::memcpy(addr.ip.data(), &info.v6.ipi6_addr, sizeof info.v6.ipi6_addr);
    return addr;
}

PacketInfo info_of(const base::SocketAddr& local) {
    PacketInfo info{};
    if (local.family == base::IpFamily::v4) {
        info.header = {sizeof info.header + sizeof info.v4, IPPROTO_IP, IP_PKTINFO};
        std::memcpy(&info.v4.ipi_addr, local.ip.data(), sizeof info.v4.ipi_addr);
    } else {
        info.header = {sizeof info.header + sizeof info.v6, IPPROTO_IPV6, IPV6_PKTINFO};
        info.v6 = {};
        std::memcpy(&info.v6.ipi6_addr, local.ip.data(), sizeof info.v6.ipi6_addr);
    }
    return info;
}

}  // namespace

UdpFeatures enable_udp_features(const Fd& socket, base::IpFamily family) {
    constexpr DWORD kPortUnreachable = _WSAIOW(IOC_VENDOR, 12), kTimeExceeded = _WSAIOW(IOC_VENDOR, 15);
    for (const DWORD report : {kPortUnreachable, kTimeExceeded}) {  // SIO_UDP_CONNRESET and SIO_UDP_NETRESET.
        BOOL off = FALSE;
        DWORD bytes = 0;
        ::WSAIoctl(socket.get(), report, &off, sizeof off, nullptr, 0, &bytes, nullptr, nullptr);
    }
    const bool v4 = family == base::IpFamily::v4;
    const int level = v4 ? static_cast<int>(IPPROTO_IP) : static_cast<int>(IPPROTO_IPV6);
    set_option(socket.get(), level, v4 ? IP_PKTINFO : IPV6_PKTINFO, 1);
    set_option(socket.get(), level, v4 ? IP_DONTFRAGMENT : IPV6_DONTFRAG, 1);
    return {};
}

std::size_t receive_messages(const Fd& socket, std::span<std::uint8_t> scratch, std::size_t message_bytes,
                             const std::function<void(const UdpMessage&)>& take) {
    static const LPFN_WSARECVMSG receive_message = find_receive_message(socket);
    const std::size_t most = std::min(scratch.size() / message_bytes, kUdpMessagesMax);
    for (std::size_t i = 0; i < most; ++i) {
        const std::span buffer = scratch.subspan(i * message_bytes, message_bytes);
        NativeAddr remote = NativeAddr::room();
        WSABUF vector{static_cast<ULONG>(buffer.size()), reinterpret_cast<char*>(buffer.data())};
        PacketInfo info{};
        WSAMSG header{remote.get(), remote.length, &vector, 1, {sizeof info, reinterpret_cast<char*>(&info)}, 0};
        DWORD length = 0;
        if (receive_message(socket.get(), &header, &length, nullptr, nullptr) == 0)
            take({buffer.first(length), from_native(*remote.get()), local_of(info)});
        else if (const int error = ::WSAGetLastError(); error == WSAEMSGSIZE)
            take({buffer});
        else if (error != WSAECONNRESET && error != WSAENETRESET)  // These are about an earlier datagram.
            return i;
    }
    return most;
}

int send_message(const Fd& socket, const quic::Transmit& batch, SourceAddress source) {
    NativeAddr remote = to_native(batch.remote);
    WSABUF vector{static_cast<ULONG>(batch.payload.size()), const_cast<char*>(base::as_text(batch.payload).data())};
    PacketInfo info = info_of(batch.local);
    WSAMSG header{remote.get(), remote.length, &vector, 1, {}, 0};
    if (source == SourceAddress::of_batch)
        header.Control = {static_cast<ULONG>((info.header.cmsg_len + 7) / 8 * 8), reinterpret_cast<char*>(&info)};
    const HopLimit hops(socket, batch.remote.family == base::IpFamily::v4 ? batch.hop_limit : 0);
    DWORD sent = 0;
    return ::WSASendMsg(socket.get(), &header, 0, &sent, nullptr, nullptr) == 0 ? 0 : socket_errno();
}

std::optional<UdpError> take_udp_error(const Fd&) {
    return std::nullopt;
}

}  // namespace grapevine::io
