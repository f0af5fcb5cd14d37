// Compares the text of IP addresses with that of the C library.

#include <array>
#include <string>

#include <arpa/inet.h>
#include <gtest/gtest.h>

#include "base/ip_text.hpp"
#include "base/rng.hpp"

namespace grapevine::base {
namespace {

TEST(IpTextBesideTheCLibrary, TheSameTextsAreAccepted) {
    const std::vector<std::string> pieces{":",   ":",   ":",       "::",    ".",           "0", "1", "a", "FFFF", "00",
                                          "255", "256", "1.2.3.4", "1:2:3", "1:2:3:4:5:6", "g", "-", "+", " ",    "%"};
    Rng rng(1);
    int accepted = 0;
    for (int i = 0; i < 300'000; ++i) {
        std::string text;
        for (std::size_t count = rng.index(9); count > 0; --count)
            text += pieces[rng.index(pieces.size())];
        std::array<std::uint8_t, 16> ip{};
        const bool is_valid =
            ::inet_pton(text.find(':') == text.npos ? AF_INET : AF_INET6, text.c_str(), ip.data()) == 1;
        const auto parsed = parse_ip(text);
        ASSERT_EQ(parsed.has_value(), is_valid) << text;
        ASSERT_TRUE(!parsed || parsed->ip == ip) << text;
        accepted += is_valid ? 1 : 0;
    }
    EXPECT_GT(accepted, 3000);
}

TEST(IpTextBesideTheCLibrary, EveryPatternOfZerosIsPrintedAlike) {
    for (unsigned zeros = 0; zeros < 256; ++zeros)
        for (const int byte : {0x01, 0xff}) {
            SocketAddr addr = SocketAddr::v6({}, 0);
            for (std::size_t i = 0; i < 16; ++i)
                addr.ip[i] = static_cast<std::uint8_t>((zeros >> i / 2 & 1U) != 0 ? 0 : byte);
            std::array<char, INET6_ADDRSTRLEN> text{};
            EXPECT_EQ(ip_text(addr), ::inet_ntop(AF_INET6, addr.ip.data(), text.data(), text.size()));
        }
}

}  // namespace
}  // namespace grapevine::base
