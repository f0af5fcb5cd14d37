#include "platform/net/gateway.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstring>

#include "platform/net/sockaddr.hpp"

#ifdef __linux__
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#endif

namespace grapevine::io {

#ifdef __linux__

namespace {

// A stand-in for any internet address. It is a documentation address (RFC 5737), which has no route of its own.
constexpr wire::Ipv4 kAnyPublic{192, 0, 2, 1};

struct RouteQuestion {
    nlmsghdr header{};
    rtmsg route{};
    rtattr destination{};
    wire::Ipv4 address = kAnyPublic;
};

RouteQuestion route_question() {
    RouteQuestion question;
    question.header.nlmsg_len = sizeof question;
    question.header.nlmsg_type = RTM_GETROUTE;
    question.header.nlmsg_flags = NLM_F_REQUEST;
    question.route.rtm_family = AF_INET;
    question.route.rtm_dst_len = 32;
    question.destination.rta_len = RTA_LENGTH(sizeof question.address);
    question.destination.rta_type = RTA_DST;
    return question;
}

// Parses the attributes of one RTM_NEWROUTE. The values are trusted, but the lengths are checked.
std::optional<paths::Gateway> read_route(const std::uint8_t* bytes, std::size_t size) {
    std::optional<wire::Ipv4> router, self;
    while (size >= sizeof(rtattr)) {
        rtattr attribute;
        std::memcpy(&attribute, bytes, sizeof attribute);
        if (attribute.rta_len < sizeof attribute || attribute.rta_len > size) break;
        wire::Ipv4 value;
        if (attribute.rta_len == RTA_LENGTH(sizeof value)) {
            std::memcpy(value.data(), bytes + RTA_LENGTH(0), sizeof value);
            if (attribute.rta_type == RTA_GATEWAY) router = value;
            if (attribute.rta_type == RTA_PREFSRC) self = value;
        }
        const std::size_t step = std::min<std::size_t>(RTA_ALIGN(attribute.rta_len), size);
        bytes += step;
        size -= step;
    }
    if (!router || !self) return std::nullopt;
    return paths::Gateway{*router, *self};
}

}  // namespace

std::optional<paths::Gateway> default_gateway() {
    const Fd socket(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE), telemetry::Kind::socket);
    const RouteQuestion question = route_question();
    if (!socket.valid() || ::send(socket.get(), &question, sizeof question, 0) < 0) return std::nullopt;
    std::array<std::uint8_t, 4096> answer;
    // The kernel has answered by the time that send() returns.
    const ssize_t length = ::recv(socket.get(), answer.data(), answer.size(), MSG_DONTWAIT);
    constexpr std::size_t kHead = NLMSG_LENGTH(sizeof(rtmsg));
    if (length < static_cast<ssize_t>(kHead)) return std::nullopt;
    nlmsghdr header;
    std::memcpy(&header, answer.data(), sizeof header);
    if (header.nlmsg_type != RTM_NEWROUTE) return std::nullopt;  // An error: there is no route.
    return read_route(answer.data() + kHead, static_cast<std::size_t>(length) - kHead);
}

#else

std::optional<paths::Gateway> default_gateway() {
    return std::nullopt;
}

#endif

}  // namespace grapevine::io
