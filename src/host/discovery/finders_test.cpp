#include <array>
#include <map>
#include <optional>
#include <string>

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "base/encoding.hpp"
#include "host/discovery/dns_finder.hpp"
#include "host/discovery/named_seeds.hpp"
#include "host/discovery/pkarr_finder.hpp"
#include "host/http/http_client_testing.hpp"
#include "net/wire/pkarr.hpp"
#include "platform/files/fd.hpp"
#include "platform/loop/runtime_testing.hpp"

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
    explicit TxtServer(io::Runtime& runtime)
        : runtime_(runtime), socket_(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0)) {
        sockaddr_in addr{};
        addr.sin_family = AF_INET;
        addr.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        socklen_t length = sizeof addr;
        EXPECT_EQ(::bind(socket_.get(), reinterpret_cast<sockaddr*>(&addr), length), 0);
        ::getsockname(socket_.get(), reinterpret_cast<sockaddr*>(&addr), &length);
        address_ = "127.0.0.1:" + std::to_string(ntohs(addr.sin_port));
        watch_ = *runtime_.watch(socket_.get(), [this] { answer(); });
    }
    TxtServer(const TxtServer&) = delete;
    TxtServer& operator=(const TxtServer&) = delete;
    [[nodiscard]] const std::string& address() const { return address_; }

private:
    void answer() {
        std::array<std::uint8_t, 512> buffer{};
        sockaddr_storage from{};
        socklen_t length = sizeof from;
        const ssize_t size =
            ::recvfrom(socket_.get(), buffer.data(), buffer.size(), 0, reinterpret_cast<sockaddr*>(&from), &length);
        auto message =
            wire::decode_dns(base::ByteView(buffer).first(static_cast<std::size_t>(std::max<ssize_t>(size, 0))));
        if (!message || message->questions.size() != 1) return;
        message->kind = wire::DnsKind::response;
        message->additionals.clear();
        message->answers.push_back({message->questions[0].name, 30, wire::DnsText{{"addr=" + kPlace.text()}}});
        const base::Bytes bytes = wire::encode(*message);
        ::sendto(socket_.get(), bytes.data(), bytes.size(), 0, reinterpret_cast<sockaddr*>(&from), length);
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
