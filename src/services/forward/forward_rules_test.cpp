#include "services/forward/forward_rules.hpp"

#include <gtest/gtest.h>

#include "services/forward/proxy_header.hpp"

namespace grapevine::services::forward {
namespace {

base::EndpointId id_filled_with(char byte) {
    base::EndpointId id;
    id.bytes.fill(static_cast<std::uint8_t>(byte));
    return id;
}

TEST(ForwardRules, AnAddressIsLoopbackUnlessItSaysOtherwise) {
    EXPECT_EQ(StreamAddr::parse("5432")->text(), "127.0.0.1:5432");
    EXPECT_EQ(StreamAddr::parse("[0::1]:1")->text(), "[::1]:1");
    EXPECT_EQ(StreamAddr::parse("db.internal:65535")->host, "db.internal");
    EXPECT_TRUE(StreamAddr::parse("/run/a:1")->is_unix());
    for (const char* wrong : {"", "0", "65536", "-1", ":80", "host", "host:", "::1:80", "a b:80", "./socket", "/a\n"})
        EXPECT_FALSE(StreamAddr::parse(wrong)) << wrong;
    EXPECT_FALSE(StreamAddr::parse(std::string(108, '/')));
}

TEST(ForwardRules, NobodyIsAllowedUnlessNamed) {
    const Caller caller{id_filled_with('a'), "m", "app"};
    const auto allows = [&](const std::string& who) { return caller.is_among({who}); };
    EXPECT_FALSE(caller.is_among({}));
    EXPECT_TRUE(allows("m") && allows("m.app") && allows(caller.id.hex()));
    EXPECT_FALSE(allows("app") || allows("m.ap") || allows("n.app") || allows(id_filled_with('b').hex()));
}

TEST(ForwardRules, InAClosedMeshAClaimMatchesNothing) {
    const Caller visitor{id_filled_with('a'), "m", "app", false, true};
    EXPECT_FALSE(visitor.is_among({"m", "m.app"}));
    EXPECT_TRUE(visitor.is_among({visitor.id.hex()}));
}

TEST(ForwardRules, AnErrorNamesTheValueAndItsRule) {
    const auto error = [](const ForwardTexts& texts) { return parse_forward_rules(texts).error().message; };
    EXPECT_EQ(error({.proxy_protocol = {"pg"}}), "proxy-protocol 'pg': no such service is exposed");
    EXPECT_EQ(error({.expose = {"pg=1", "pg=2"}}), "expose 'pg=2': the service is given twice");
    EXPECT_NE(error({.expose = {"pg=1"}, .allow = {"pg=m.app.xyz"}}).find("must allow"), std::string::npos);
    for (const char* wrong : {"1", "1=m.db", "1=/pg", "1=m.db/", "1=m.db/a/b", "1=m.db/127.0.0.1:22", "host:1=m.db/pg"})
        EXPECT_FALSE(parse_forward_rules({.forward = {wrong}})) << wrong;
}

TEST(ProxyHeader, HasTheCallerAsAnAddressAndInFields) {
    using namespace std::string_literals;
    const Caller caller{id_filled_with('a'), "m", "t", true};
    EXPECT_EQ(base::to_text(proxy_header(caller, id_filled_with('b'))),
              "\r\n\r\n\0\r\nQUIT\n\x21\x21\x00\x78\xfd"s + std::string(15, 'a') + "\xfd" + std::string(15, 'b') +
                  "\0\0\0\0\xe0\x00\x40"s + caller.id.hex() + "\xe1\x00\x0am.t.616161\xe2\x00\x01"s + "1");
}

}  // namespace
}  // namespace grapevine::services::forward
