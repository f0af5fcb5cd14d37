#include "platform/net/udp_calls.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include "platform/net/sockaddr.hpp"

#if GRAPEVINE_LINUX
#include <linux/errqueue.h>
#endif

namespace grapevine::io {

namespace {

constexpr int kEcnMask = 3;
#if GRAPEVINE_LINUX
constexpr int kUdpSegment = 103, kUdpGro = 104;  // Older C libraries lack UDP_SEGMENT and UDP_GRO.
#endif

// Room for all ancillary data that we request: packet info, traffic class, segment size and overflow count, or an
// extended error with its source address.
struct ControlBuffer {
    alignas(cmsghdr) std::uint8_t bytes[256];
};

// What one message needs besides its header.
struct MessageParts {
    iovec vector;
    sockaddr_storage remote;
    ControlBuffer control;

    msghdr header_for(std::span<std::uint8_t> buffer) {
        vector = {buffer.data(), buffer.size()};
        msghdr header{};
        header.msg_name = &remote;
        header.msg_namelen = sizeof remote;
        header.msg_iov = &vector;
        header.msg_iovlen = 1;
        header.msg_control = control.bytes;
        header.msg_controllen = sizeof control.bytes;
        return header;
    }
};

// The payload of `message` as a T; zero where it is too short.
template <typename T>
T read_as(const cmsghdr* message) {
    T value{};
    if (message->cmsg_len >= CMSG_LEN(sizeof value)) std::memcpy(&value, CMSG_DATA(message), sizeof value);
    return value;
}

bool is(const cmsghdr* message, int level, int type) {
    return message->cmsg_level == level && message->cmsg_type == type;
}

base::SocketAddr v4_addr(const in_addr& from) {
    base::SocketAddr addr;
    std::memcpy(addr.ip.data(), &from, sizeof from);
    return addr;
}

base::SocketAddr v6_addr(const in6_addr& from) {
    base::SocketAddr addr;
    addr.family = base::IpFamily::v6;
    std::memcpy(addr.ip.data(), &from, sizeof from);
    return addr;
}

void parse_one(const cmsghdr* message, UdpMessage& out) {
    if (is(message, IPPROTO_IP, IP_TOS) || is(message, IPPROTO_IP, IP_RECVTOS)) {  // macOS uses the second.
        out.ecn = static_cast<quic::Ecn>(read_as<std::uint8_t>(message) & kEcnMask);
    } else if (is(message, IPPROTO_IPV6, IPV6_TCLASS)) {
        out.ecn = static_cast<quic::Ecn>(read_as<int>(message) & kEcnMask);
    } else if (is(message, IPPROTO_IP, IP_PKTINFO)) {
        out.local = v4_addr(read_as<in_pktinfo>(message).ipi_addr);
    } else if (is(message, IPPROTO_IPV6, IPV6_PKTINFO)) {
        out.local = v6_addr(read_as<in6_pktinfo>(message).ipi6_addr);
#if GRAPEVINE_LINUX
    } else if (is(message, IPPROTO_UDP, kUdpGro)) {
        const int bytes = read_as<int>(message);
        out.segment_bytes = bytes > 0 ? static_cast<std::size_t>(bytes) : 0;
    } else if (is(message, SOL_SOCKET, SO_RXQ_OVFL)) {
        out.overflow = read_as<std::uint32_t>(message);
#endif
    }
}

cmsghdr* next_message(const msghdr& header, const cmsghdr* message) {
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wsign-compare"  // In musl's macro.
    return CMSG_NXTHDR(const_cast<msghdr*>(&header), const_cast<cmsghdr*>(message));
#pragma GCC diagnostic pop
}

// Appends messages to a control buffer.
class ControlWriter {
public:
    ControlWriter(msghdr& header, ControlBuffer& buffer) : header_(header) {
        std::memset(buffer.bytes, 0, sizeof buffer.bytes);
        header_.msg_control = buffer.bytes;
        header_.msg_controllen = sizeof buffer.bytes;
        next_ = CMSG_FIRSTHDR(&header_);
    }

    template <typename T>
    void add(int level, int type, const T& value) {
        next_->cmsg_level = level;
        next_->cmsg_type = type;
        next_->cmsg_len = CMSG_LEN(sizeof value);
        std::memcpy(CMSG_DATA(next_), &value, sizeof value);
        used_ += CMSG_SPACE(sizeof value);
        next_ = next_message(header_, next_);
    }

    void finish() {
        header_.msg_controllen = static_cast<decltype(header_.msg_controllen)>(used_);
        if (used_ == 0) header_.msg_control = nullptr;
    }

private:
    msghdr& header_;
    cmsghdr* next_ = nullptr;
    std::size_t used_ = 0;
};

void add_source(ControlWriter& writer, const base::SocketAddr& local) {
    if (local.family == base::IpFamily::v4) {
        in_pktinfo info{};
        std::memcpy(&info.ipi_spec_dst, local.ip.data(), sizeof info.ipi_spec_dst);
        writer.add(IPPROTO_IP, IP_PKTINFO, info);
        return;
    }
    in6_pktinfo info{};
    std::memcpy(&info.ipi6_addr, local.ip.data(), sizeof info.ipi6_addr);
    writer.add(IPPROTO_IPV6, IPV6_PKTINFO, info);
}

UdpMessage message_of(const msghdr& header, std::size_t length) {
    UdpMessage out{{static_cast<const std::uint8_t*>(header.msg_iov->iov_base), length}};
    if ((header.msg_flags & (MSG_TRUNC | MSG_CTRUNC)) != 0) return out;
    out.remote = from_native(*static_cast<const sockaddr*>(header.msg_name));
    for (const cmsghdr* message = CMSG_FIRSTHDR(&header); message != nullptr; message = next_message(header, message))
        parse_one(message, out);
    return out;
}

}  // namespace

UdpFeatures enable_udp_features(const Fd& socket, base::IpFamily family) {
    const int fd = socket.get();
    const bool v4 = family == base::IpFamily::v4;
    const int level = v4 ? static_cast<int>(IPPROTO_IP) : static_cast<int>(IPPROTO_IPV6);
    UdpFeatures features;
    set_option(fd, level, v4 ? IP_PKTINFO : IPV6_RECVPKTINFO, 1);
    features.ecn = set_option(fd, level, v4 ? IP_RECVTOS : IPV6_RECVTCLASS, 1);
#ifdef __linux__
    static_assert(IP_PMTUDISC_PROBE == IPV6_PMTUDISC_PROBE);
    set_option(fd, level, v4 ? IP_MTU_DISCOVER : IPV6_MTU_DISCOVER, IP_PMTUDISC_PROBE);
#else
    set_option(fd, level, v4 ? IP_DONTFRAG : IPV6_DONTFRAG, 1);
#endif
#if GRAPEVINE_LINUX
    features.error_queue = set_option(fd, level, v4 ? IP_RECVERR : IPV6_RECVERR, 1);
    set_option(fd, SOL_SOCKET, SO_RXQ_OVFL, 1);
    features.gro = set_option(fd, IPPROTO_UDP, kUdpGro, 1);
    features.gso = set_option(fd, IPPROTO_UDP, kUdpSegment, 0);  // A test: it stays off unless a send asks for it.
#endif
    return features;
}

std::size_t receive_messages(const Fd& socket, std::span<std::uint8_t> scratch, std::size_t message_bytes,
                             const std::function<void(const UdpMessage&)>& take) {
    const std::size_t most = std::min(scratch.size() / message_bytes, kUdpMessagesMax);
#if GRAPEVINE_LINUX
    std::array<MessageParts, kUdpMessagesMax> parts;
    std::array<mmsghdr, kUdpMessagesMax> headers;
    for (std::size_t i = 0; i < most; ++i)
        headers[i].msg_hdr = parts[i].header_for(scratch.subspan(i * message_bytes, message_bytes));
    const auto count = static_cast<std::size_t>(
        std::max(::recvmmsg(socket.get(), headers.data(), static_cast<unsigned>(most), MSG_DONTWAIT, nullptr), 0));
    for (const mmsghdr& one : std::span(headers).first(count))
        take(message_of(one.msg_hdr, one.msg_len));
    return count;
#else
    for (std::size_t i = 0; i < most; ++i) {
        MessageParts parts;
        msghdr header = parts.header_for(scratch.subspan(i * message_bytes, message_bytes));
        const ssize_t length = ::recvmsg(socket.get(), &header, MSG_DONTWAIT);
        if (length < 0) return i;
        take(message_of(header, static_cast<std::size_t>(length)));
    }
    return most;
#endif
}

int send_message(const Fd& socket, const quic::Transmit& batch, SourceAddress source) {
    const bool v4 = batch.remote.family == base::IpFamily::v4;
    NativeAddr remote = to_native(batch.remote);
    iovec vector{const_cast<std::uint8_t*>(batch.payload.data()), batch.payload.size()};
    msghdr header{};
    header.msg_name = remote.get();
    header.msg_namelen = remote.length;
    header.msg_iov = &vector;
    header.msg_iovlen = 1;
    ControlBuffer control;
    ControlWriter writer(header, control);
    if (const int ecn = static_cast<int>(batch.ecn); batch.ecn != quic::Ecn::not_ect)
        v4 ? writer.add(IPPROTO_IP, IP_TOS, ecn) : writer.add(IPPROTO_IPV6, IPV6_TCLASS, ecn);
    if (source == SourceAddress::of_batch) add_source(writer, batch.local);
#if GRAPEVINE_LINUX
    if (batch.segment_bytes != 0) writer.add(IPPROTO_UDP, kUdpSegment, static_cast<std::uint16_t>(batch.segment_bytes));
    if (batch.hop_limit != 0 && v4) writer.add(IPPROTO_IP, IP_TTL, int{batch.hop_limit});
#else
    const HopLimit hops(socket, v4 ? batch.hop_limit : 0);
#endif
    writer.finish();
    return ::sendmsg(socket.get(), &header, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0 ? 0 : errno;
}

std::optional<UdpError> take_udp_error([[maybe_unused]] const Fd& socket) {
#if GRAPEVINE_LINUX
    MessageParts parts{};
    msghdr header = parts.header_for({});
    if (::recvmsg(socket.get(), &header, MSG_ERRQUEUE | MSG_DONTWAIT) < 0) return std::nullopt;
    UdpError out{from_native(reinterpret_cast<const sockaddr&>(parts.remote))};
    for (const cmsghdr* message = CMSG_FIRSTHDR(&header); message != nullptr; message = next_message(header, message)) {
        if (!is(message, IPPROTO_IP, IP_RECVERR) && !is(message, IPPROTO_IPV6, IPV6_RECVERR)) continue;
        const auto error = read_as<sock_extended_err>(message);
        if (error.ee_origin == SO_EE_ORIGIN_ICMP || error.ee_origin == SO_EE_ORIGIN_ICMP6)
            out.error = static_cast<int>(error.ee_errno);
    }
    return out;
#else
    return std::nullopt;
#endif
}

}  // namespace grapevine::io
