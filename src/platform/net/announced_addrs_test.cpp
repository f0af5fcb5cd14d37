#include "platform/net/announced_addrs.hpp"

#include <gtest/gtest.h>

#include "base/ip_text.hpp"

namespace grapevine::io {
namespace {

using base::SocketAddr;
using Addrs = std::vector<SocketAddr>;

SocketAddr ip(const char* text, std::uint16_t port = 0) {
    SocketAddr addr = *base::parse_ip(text);
    addr.port = port;
    return addr;
}

const std::vector<InterfaceAddr> kLoopback{{ip("127.0.0.1"), InterfaceUse::loopback},
                                           {ip("::1"), InterfaceUse::loopback}};

std::vector<InterfaceAddr> with_loopback(std::vector<InterfaceAddr> more) {
    more.insert(more.end(), kLoopback.begin(), kLoopback.end());
    return more;
}

TEST(AnnouncedAddrs, TheDefaultRouteComesFirstAndContainersLast) {
    const auto interfaces = with_loopback({{ip("172.17.0.1"), InterfaceUse::container},
                                           {ip("10.8.0.3"), InterfaceUse::tunnel},
                                           {ip("10.0.0.7"), InterfaceUse::device},
                                           {ip("192.168.1.7"), InterfaceUse::default_route},
                                           {ip("2001:db8::7"), InterfaceUse::default_route}});
    const Addrs sockets{ip("0.0.0.0", 40), ip("::", 60)};
    EXPECT_EQ(announced_addrs(sockets, {}, interfaces, {}),
              (Addrs{ip("192.168.1.7", 40), ip("2001:db8::7", 60), ip("10.0.0.7", 40), ip("10.8.0.3", 40),
                     ip("172.17.0.1", 40)}));
    EXPECT_EQ(local_addrs(sockets, interfaces).size(), 7U);
}

TEST(AnnouncedAddrs, ManyBridgesPushNothingElseOut) {
    std::vector<InterfaceAddr> interfaces{{ip("192.168.1.7"), InterfaceUse::default_route}};
    for (std::uint8_t i = 0; i < 40; ++i)
        interfaces.push_back({SocketAddr::v4(10, 0, i, 1, 0), InterfaceUse::container});
    const auto announced = announced_addrs(Addrs{ip("0.0.0.0", 40)}, {}, interfaces, {});
    EXPECT_EQ(announced.size(), kAnnouncedAddrsMax);
    EXPECT_EQ(announced.front(), ip("192.168.1.7", 40));
}

TEST(AnnouncedAddrs, LoopbackOnlyWhereItWasAskedForOrNothingElseIs) {
    const Addrs any{ip("0.0.0.0", 40)};
    EXPECT_EQ(announced_addrs(any, {}, kLoopback, {}), (Addrs{ip("127.0.0.1", 40)}));
    const auto online = with_loopback({{ip("10.0.0.7"), InterfaceUse::device}});
    EXPECT_EQ(announced_addrs(any, {}, online, Addrs{ip("127.0.0.1", 40)}), (Addrs{ip("10.0.0.7", 40)}));
    const Addrs asked{ip("127.0.0.1", 50), ip("0.0.0.0", 40)};
    EXPECT_EQ(announced_addrs(asked, {}, online, {}), (Addrs{ip("127.0.0.1", 50), ip("10.0.0.7", 40)}));
}

TEST(AnnouncedAddrs, NothingNewIsSaidWhileTheAddressChanges) {
    const Addrs any{ip("0.0.0.0", 40)};
    const Addrs before{ip("10.1.0.2", 40)};
    EXPECT_EQ(announced_addrs(any, {}, kLoopback, before), before);
    const auto moved = with_loopback({{ip("10.2.0.2"), InterfaceUse::device}});
    EXPECT_EQ(announced_addrs(any, {}, moved, before), (Addrs{ip("10.2.0.2", 40)}));
}

TEST(AnnouncedAddrs, WhatIsAdvertisedIsAllThatIsAnnounced) {
    const auto online = with_loopback({{ip("10.0.0.7"), InterfaceUse::device}});
    const Addrs sockets{ip("0.0.0.0", 40), ip("::", 60)};
    const Addrs advertise{ip("203.0.113.5", 4000), ip("10.0.0.9"), ip("2001:db8::9")};
    EXPECT_EQ(announced_addrs(sockets, advertise, online, {}),
              (Addrs{ip("203.0.113.5", 4000), ip("10.0.0.9", 40), ip("2001:db8::9", 60)}));
    EXPECT_EQ(announced_addrs(Addrs{ip("0.0.0.0", 40)}, Addrs{ip("2001:db8::9")}, online, {}),
              (Addrs{ip("2001:db8::9", 40)}));
}

TEST(Interfaces, AreJudgedByRouteThenByDriver) {
    EXPECT_EQ(judge_interface("bridge", true, false), InterfaceUse::default_route);
    EXPECT_EQ(judge_interface("e1000e", false, false), InterfaceUse::device);
    EXPECT_EQ(judge_interface("", false, false), InterfaceUse::device);
    EXPECT_EQ(judge_interface("wireguard", false, false), InterfaceUse::tunnel);
    EXPECT_EQ(judge_interface("", false, true), InterfaceUse::tunnel);
    for (const char* driver : {"bridge", "veth", "vxlan"})
        EXPECT_EQ(judge_interface(driver, false, false), InterfaceUse::container) << driver;
}

TEST(Interfaces, AddressesHaveNoPortAndAreNeverLinkLocal) {
    const auto addrs = interface_addrs();
    EXPECT_FALSE(addrs.empty());
    for (const InterfaceAddr& one : addrs) {
        EXPECT_EQ(one.addr.port, 0);
        EXPECT_FALSE(one.addr.is_unspecified());
        EXPECT_FALSE(one.addr.ip[0] == 169 && one.addr.ip[1] == 254);
        EXPECT_EQ(one.addr.is_loopback(), one.use == InterfaceUse::loopback);
    }
}

}  // namespace
}  // namespace grapevine::io
