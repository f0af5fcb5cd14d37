#include "services/forward/local_proxy.hpp"

#include <gtest/gtest.h>

namespace grapevine::services::forward {
namespace {

using namespace std::string_literals;

template <typename Expected>
Expected step_after(const std::string& bytes) {
    return std::get<Expected>(ProxyHandshake({"home", "office"}).on_bytes(bytes));
}

TEST(LocalProxy, OnlyNamesOfTheMeshAreDestinations) {
    EXPECT_EQ(*service_for_host("Photos.NAS.home.internal.", "home"), "nas/photos");
    EXPECT_EQ(*service_for_host("photos.nas.internal", "home"), "nas/photos");
    EXPECT_EQ(*service_for_host("pg.db.239dc9.office.internal", "home"), "office.db.239dc9/pg");
    for (const char* other : {"example.com", "127.0.0.1", "nas.internal", ".internal", "a..home.internal",
                              "a.b.c.d.internal", "a/b.c.internal"})
        EXPECT_FALSE(service_for_host(other, "home")) << other;
}

TEST(LocalProxy, SocksInSingleBytesAndAllAtOnce) {
    const std::string bytes = "\x05\x02\x02\x00\x05\x01\x00\x03\x0e"s + "a.nas.internal" + "\x00\x50"s;
    ProxyHandshake handshake({"home"});
    std::string replies;
    for (const char byte : bytes.substr(0, bytes.size() - 1))
        replies += std::get<ProxyHandshake::Continue>(handshake.on_bytes({&byte, 1})).reply;
    EXPECT_EQ(replies, "\x05\x00"s);
    EXPECT_EQ(std::get<ProxyHandshake::Connect>(handshake.on_bytes("\x50")).service, "nas/a");
    const auto at_once = step_after<ProxyHandshake::Connect>(bytes + "hello");
    EXPECT_EQ(at_once.reply + at_once.early, "\x05\x00hello"s);
    EXPECT_NE(step_after<ProxyHandshake::Finish>("\x05\x01\x00\x05\x01\x00\x01\x7f\x00\x00\x01\x00\x16"s)
                  .refusal.find("socks5h"),
              std::string::npos);
}

TEST(LocalProxy, ARequestIsPassedOnWithoutWhatWasMeantForTheProxy) {
    const auto step = step_after<ProxyHandshake::Connect>(
        "POST http://a.nas.home.internal:81?q HTTP/1.1\r\nHost: evil\r\nProxy-Authorization: x\r\nConnection: "
        "keep-alive\r\nContent-Length: 2\r\n\r\nhi");
    EXPECT_EQ(step.early,
              "POST /?q HTTP/1.1\r\nHost: a.nas.home.internal:81\r\nContent-Length: 2\r\nConnection: close\r\n\r\nhi");
}

TEST(LocalProxy, RefusalsSayWhy) {
    const auto other = step_after<ProxyHandshake::Finish>("CONNECT example.com:443 HTTP/1.1\r\n\r\n");
    EXPECT_TRUE(other.reply.starts_with("HTTP/1.1 403") &&
                other.reply.find("only to services of the mesh") != std::string::npos);
    EXPECT_TRUE(step_after<ProxyHandshake::Finish>("GET /" + std::string(kProxyHeadMax, 'a'))
                    .reply.starts_with("HTTP/1.1 400"));
    EXPECT_TRUE(step_after<ProxyHandshake::Finish>("GET / HTTP/1.1\r\nHost: evil.example:1080\r\n\r\n")
                    .reply.starts_with("HTTP/1.1 400"));
    EXPECT_NE(step_after<ProxyHandshake::Finish>("GET / HTTP/1.1\r\nHost: 127.0.0.1:1080\r\n\r\n")
                  .reply.find(".office.internal"),
              std::string::npos);
}

}  // namespace
}  // namespace grapevine::services::forward
