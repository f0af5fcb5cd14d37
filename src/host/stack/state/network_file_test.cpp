#include "host/stack/state/network_file.hpp"

#include <gtest/gtest.h>

#include "base/ed25519.hpp"
#include "base/ip_text.hpp"

namespace grapevine::stack {
namespace {

using namespace std::chrono_literals;

constexpr base::WallTime kNow{1'800'000'000'000};

paths::KnownPeer peer(std::uint8_t n, base::Duration ago) {
    base::EndpointId id;
    id.bytes[0] = n;
    return {{id, {base::SocketAddr::v4(10, 0, 0, n, 4000)}}, ago};
}

NetworkState some_state() {
    NetworkState state;
    state.node = base::SecretKey::generate().id();
    state.mesh = "mesh1";
    state.fabric = "default";
    state.listened = {base::SocketAddr::v4(0, 0, 0, 0, 41893), base::SocketAddr::v6({}, 41893)};
    state.known.members = {peer(1, 0s), peer(2, 3h), peer(4, 5h)};
    state.known.members.back().parting = paths::Parting::left;
    state.known.gateways = {peer(3, 48h)};
    state.known.machine = {*base::parse_ip("10.1.0.2"), *base::parse_ip("2001:db8::2")};
    return state;
}

std::string refusal(std::string_view text) {
    const auto state = decode_network_state("file", text, kNow);
    return state ? "taken" : state.error().message;
}

TEST(NetworkFile, GoesThereAndBack) {
    MemoryFiles files;
    const NetworkState state = some_state();
    ASSERT_TRUE(write_network_file(files, state, kNow));
    const auto read = read_network_file(files, kNow);
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_EQ(*read, state);
    EXPECT_EQ(read_network_file(MemoryFiles(), kNow).error().code, base::ErrorCode::not_found);
}

TEST(NetworkFile, AWrongClockCostsAgesOnly) {
    const std::string text = encode(some_state(), kNow);
    const auto at_1970 = decode_network_state("file", text, base::WallTime{5000});
    ASSERT_TRUE(at_1970);
    EXPECT_EQ(at_1970->known.gateways.front().ago, 0s);
    const auto far = decode_network_state("file", text, base::WallTime{UINT64_MAX});
    ASSERT_TRUE(far);
    EXPECT_GT(far->known.members.front().ago, 24h);
    EXPECT_LT(far->known.members.front().ago, base::Duration::max());
}

TEST(NetworkFile, WhatALaterVersionAddsIsIgnored) {
    const NetworkState state = some_state();
    std::string text = encode(state, kNow);
    text.insert(text.size() - 4, "relay https://relay.example.org/\n");
    const auto read = decode_network_state("file", text, kNow);
    ASSERT_TRUE(read) << read.error().message;
    EXPECT_EQ(*read, state);
}

TEST(NetworkFile, SaysWhatIsWrongWithIt) {
    const std::string text = encode(some_state(), kNow);
    EXPECT_EQ(refusal(""), "file: is damaged: its first line must be 'grapevine network 1'");
    EXPECT_EQ(refusal(std::string(4096, '\0')), refusal(""));
    EXPECT_EQ(refusal("grapevine network 2\nend\n"), "file: has version '2' of the format, not 1");
    for (std::size_t length = 20; length < text.size() - 4; ++length)
        EXPECT_NE(refusal(text.substr(0, length)), "taken") << length;
    EXPECT_EQ(refusal("grapevine network 1\nmesh mesh1\n"), "file: is cut off");
    EXPECT_EQ(refusal("grapevine network 1\nmember soon endpointab\nend\n"), "file: line 2: 'soon' is no date");
    EXPECT_EQ(refusal("grapevine network 1\nlisten here\nend\n"),
              "file: line 2: address 'here': must be IPV4:PORT or [IPV6]:PORT");
    std::string many = "grapevine network 1\n";
    for (int i = 0; i < 9; ++i)
        many += "listen 0.0.0.0:" + std::to_string(i + 1) + "\n";
    EXPECT_EQ(refusal(many + "end\n"), "file: line 10: more than 8 of its kind");
}

TEST(NetworkFile, AHugeOneIsNotRead) {
    MemoryFiles files;
    files.contents["network"] = std::string(kNetworkFileMax + 1, 'x');
    const auto read = read_network_file(files, kNow);
    ASSERT_FALSE(read);
    EXPECT_NE(read.error().message.find("is too long"), std::string::npos) << read.error().message;
}

}  // namespace
}  // namespace grapevine::stack
