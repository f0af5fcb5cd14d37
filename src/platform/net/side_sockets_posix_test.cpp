#include "platform/net/side_sockets.hpp"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include "platform/net/sockets_testing.hpp"

namespace grapevine::io {
namespace {

TEST(SideSockets, HalfOfTheDescriptorsStayForOthers) {
    rlimit before{};
    ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
    const auto census = process_census().census;
    rlimit few = before;
    few.rlim_cur = 2 * (census[static_cast<std::size_t>(telemetry::Kind::descriptor)].tally.alive() + 5 + 8);
    ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &few), 0);
    std::uint64_t refused = 0;
    {
        Runtime runtime;
        SideSockets side(runtime, [](UdpSocket&) {});
        std::set<std::uint16_t> ports;
        while (ports.size() < 64)
            ports.insert(local_addr(udp_on_loopback())->port);
        side.open_only(ports, base::SocketAddr::v4(127, 0, 0, 1, 4000));
        refused = side.refused();
    }
    ::setrlimit(RLIMIT_NOFILE, &before);
    EXPECT_GE(refused, 50U);
    EXPECT_LT(refused, 64U);
}

}  // namespace
}  // namespace grapevine::io
