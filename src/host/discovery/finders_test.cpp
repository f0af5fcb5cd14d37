#include <array>
#include <map>
#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "base/encoding.hpp"
#include "host/discovery/dns_finder.hpp"
#include "host/discovery/named_seeds.hpp"
#include "host/discovery/pkarr_finder.hpp"
#include "host/http/http_client_testing.hpp"
#include "net/wire/pkarr.hpp"
#include "platform/files/fd.hpp"
#include "platform/loop/runtime_testing.hpp"
#include "platform/net/sockets_testing.hpp"

namespace grapevine::host {
namespace {

const base::SocketAddr kPlace = base::SocketAddr::v4(10, 0, 0, 1, 80);

TEST(HttpPlace, PartsOfAUrl) {
    const auto plain = parse_http_url("https://dns.example/pkarr/");
    ASSERT_TRUE(plain);
    EXPECT_EQ(plain->server, (HttpServer{true, "dns.example", 443, {}}));
    EXPECT_EQ(plain->path, "/pkarr");
    const auto v6 = parse_http_url("http://[::1]:8080");
    ASSERT_TRUE(v6);
    EXPECT_EQ(v6->server, (HttpServer{false, "::1", 8080, {}}));
    EXPECT_EQ(v6->path, "");
    EXPECT_EQ(parse_http_url("http://[::1]/a")->server.port, 80);
    EXPECT_FALSE(parse_http_url("dns.example"));
}

struct PkarrFinderTest : ::testing::Test {
    ServedAnswer serve(const ServedRequest& request) {
        if (request.method == "PUT") {
            packets[request.path] = request.body;
            return {http_answer(204)};
        }
        const auto packet = packets.find(request.path);
        return {packet == packets.end() ? http_answer(404) : http_answer(200, packet->second)};
    }
    HttpPlace place() const { return {{false, "127.0.0.1", server.port(), {}}, "/pkarr"}; }

    io::Runtime runtime;
    std::map<std::string, std::string> packets;
    TestHttpServer server{runtime, [this](const ServedRequest& request) { return serve(request); }};
    base::SecretKey key = base::SecretKey::generate();
    std::optional<paths::Hint> hint;
    PkarrFinder finder{runtime, place(), key, [this] { return wire::EndpointAddr{key.id(), {kPlace}}; },
                       [this](const paths::Hint& found) { hint = found; }};
};

TEST_F(PkarrFinderTest, WhoPublishedIsFound) {
    finder.publish({});
    io::run_until(runtime, [&] { return !packets.empty(); });
    ASSERT_TRUE(packets.contains("/pkarr/" + base::zbase32_encode(key.id().view())));
    finder.look_up(key.id());
    io::run_until(runtime, [&] { return hint.has_value(); });
    EXPECT_EQ(hint, (paths::Hint{{key.id(), {kPlace}}}));
}

TEST_F(PkarrFinderTest, WhatSomebodyElseSignedIsRefused) {
    const auto forged = wire::make_pkarr(base::SecretKey::generate(), {{kPlace}, {}}, 1);
    packets["/pkarr/" + base::zbase32_encode(key.id().view())] = base::to_text(wire::encode(forged));
    finder.look_up(key.id());
    finder.publish({});  // Comes after the answer.
    io::run_until(runtime, [&] { return server.requests().size() == 2; });
    EXPECT_FALSE(hint);
}

// Answers each question for TXT records with one.
class TxtServer {
public:
    explicit TxtServer(io::Runtime& runtime) : runtime_(runtime), socket_(io::udp_on_loopback()) {
        address_ = io::local_addr(socket_)->text();
        watch_ = *runtime_.watch(socket_.get(), [this] { io::answer_datagram(socket_, answer); });
    }
    TxtServer(const TxtServer&) = delete;
    TxtServer& operator=(const TxtServer&) = delete;
    [[nodiscard]] const std::string& address() const { return address_; }

private:
    static base::Bytes answer(base::ByteView question) {
        auto message = wire::decode_dns(question);
        if (!message || message->questions.size() != 1) return {};
        message->kind = wire::DnsKind::response;
        message->additionals.clear();
        message->answers.push_back({message->questions[0].name, 30, wire::DnsText{{"addr=" + kPlace.text()}}});
        return wire::encode(*message);
    }
    io::Runtime& runtime_;
    io::Fd socket_;
    std::string address_;
    io::FdWatch watch_;
};

TEST(DnsFinder, AsksForTheNameOfTheId) {
    io::Runtime runtime;
    const TxtServer server(runtime);
    std::optional<paths::Hint> hint;
    DnsFinder finder(runtime, *wire::DnsName::parse("dns.example"), [&](const auto& found) { hint = found; },
                     {server.address()});
    const base::EndpointId id = base::SecretKey::generate().id();
    finder.look_up(id);
    io::run_until(runtime, [&] { return hint.has_value(); });
    EXPECT_EQ(hint, (paths::Hint{{id, {kPlace}}}));
}

TEST(NamedSeeds, ANameBecomesTheAddressesOfTheSeed) {
    io::Runtime runtime;
    std::optional<wire::EndpointAddr> seed;
    const base::EndpointId id = base::SecretKey::generate().id();
    NamedSeeds seeds(runtime, {{id, "localhost", 7000}}, [&](const auto& resolved) { seed = resolved; });
    io::run_until(runtime, [&] { return seed.has_value(); });
    ASSERT_TRUE(seed);
    EXPECT_EQ(seed->id, id);
    EXPECT_EQ(seed->direct().front(), base::SocketAddr::v4(127, 0, 0, 1, 7000));
    seeds.resolve(base::EndpointId{});  // No seed with a name: nothing happens.
}

}  // namespace
}  // namespace grapevine::host
