#include "host/http/proxy.hpp"

#include <map>
#include <string>

#include <gtest/gtest.h>

namespace grapevine::host {
namespace {

std::string chosen_proxy(const std::map<std::string, std::string>& set, ProxiedProtocol protocol) {
    const auto variables = [&](const char* name) { return set.contains(name) ? set.at(name).c_str() : nullptr; };
    const auto found = find_proxy(variables, protocol, "relay.example", 443);
    return !found ? found.error().message : *found ? (*found)->text() : "direct";
}

TEST(Proxy, VariablesAreChosenByProtocolAndCase) {
    using enum ProxiedProtocol;
    EXPECT_EQ(chosen_proxy({}, https), "direct");
    EXPECT_EQ(chosen_proxy({{"HTTPS_PROXY", "a:1"}, {"https_proxy", "b:2"}}, https), "proxy b:2 (https_proxy)");
    EXPECT_EQ(chosen_proxy({{"HTTPS_PROXY", "a:1"}, {"https_proxy", ""}}, https), "proxy a:1 (HTTPS_PROXY)");
    EXPECT_EQ(chosen_proxy({{"HTTP_PROXY", "a:1"}}, https), "direct");
    EXPECT_EQ(chosen_proxy({{"HTTPS_PROXY", "a:1"}}, http), "direct");
    EXPECT_EQ(chosen_proxy({{"HTTPS_PROXY", "a:1"}}, plain_websocket), "proxy a:1 (HTTPS_PROXY)");
    EXPECT_EQ(chosen_proxy({{"HTTP_PROXY", "a:1"}, {"REQUEST_METHOD", "GET"}}, http), "direct");
    EXPECT_EQ(chosen_proxy({{"HTTPS_PROXY", "a:1"}, {"no_proxy", "example"}}, https), "direct");
}

TEST(Proxy, PasswordsGoIntoTheRequestAndNowhereElse) {
    const auto proxy = parse_proxy("HTTPS_PROXY", "HTTP://me:p%40/s@s@[::1]:3128/");
    ASSERT_TRUE(proxy);
    EXPECT_EQ(proxy->text(), "proxy [::1]:3128 (HTTPS_PROXY)");
    EXPECT_EQ(connect_request(*proxy, "2001:db8::1", 443),
              "CONNECT [2001:db8::1]:443 HTTP/1.1\r\nHost: [2001:db8::1]:443\r\n"
              "Proxy-Authorization: Basic bWU6cEAvc0Bz\r\n\r\n");
    for (const char* url : {"me:secret", "http://me:secret@", "socks5://me:secret@a:1", "me:secret@a:0", "a:70000",
                            "http://", "a b", "http://a/secret", "[", ":"}) {
        const auto refused = parse_proxy("HTTPS_PROXY", url);
        ASSERT_FALSE(refused) << url;
        EXPECT_TRUE(refused.error().message.starts_with("HTTPS_PROXY is ignored: "));
        EXPECT_EQ(refused.error().message.find("secret"), std::string::npos);
    }
}

TEST(Proxy, NoProxyNamesDomainsAddressesAndNetworks) {
    for (const char* list : {"*", "example", ".example", "*.example", "a, RELAY.example.", "relay.example:443"})
        EXPECT_TRUE(is_exempt(list, "relay.example", 443)) << list;
    for (const char* list : {"", ",", ".", "ample", "a.relay.example", "relay.example:80", "0.0.0.0/0"})
        EXPECT_FALSE(is_exempt(list, "relay.example", 443)) << list;
    for (const char* list : {"10.1.2.3", "10.1.2.3:443", "10.0.0.0/8", "10.1.2.2/31"})
        EXPECT_TRUE(is_exempt(list, "10.1.2.3", 443)) << list;
    for (const char* list : {"2.3", "10.1.2.2/32", "10.1.2.3/33", "::/0"})
        EXPECT_FALSE(is_exempt(list, "10.1.2.3", 443)) << list;
    for (const char* list : {"2001:db8:0::1", "[2001:db8::1]:443", "2001:db8::/32"})
        EXPECT_TRUE(is_exempt(list, "2001:db8::1", 443)) << list;
    EXPECT_TRUE(is_loopback_host("127.0.0.2") && is_loopback_host("::1") && is_loopback_host("a.localhost"));
    EXPECT_FALSE(is_loopback_host("localhost.example"));
}

TEST(Proxy, AnswersToConnectAreToldApart) {
    using enum ConnectAnswer::State;
    const auto state = [](std::string_view input) { return read_connect_answer({}, input).state; };
    EXPECT_EQ(state("HTT"), incomplete);
    EXPECT_EQ(state("HTTP/1.0 200 OK\r\n"), incomplete);
    EXPECT_EQ(state("HTTP/1.0 200 OK\r\n\r\n"), open);
    EXPECT_EQ(state("HTTP/1.0 200 OK\r\n\r\n<html>"), refused);
    EXPECT_EQ(state("HTTP/1.1 403 Forbidden\r\n\r\n"), refused);
    EXPECT_EQ(state("HTTP/1.1 503 Service Unavailable\r\n\r\n"), server_away);
    EXPECT_EQ(state("SSH-2.0\r\n"), refused);
}

}  // namespace
}  // namespace grapevine::host
