#include "host/relay/relay_links.hpp"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "host/http/http_client_testing.hpp"
#include "host/http/tls_stream_testing.hpp"
#include "host/relay/relay_host.hpp"
#include "platform/files/file_calls.hpp"
#include "platform/files/temp_dir_testing.hpp"
#include "platform/loop/runtime_testing.hpp"
#include "platform/net/sockaddr.hpp"

namespace grapevine::host {
namespace {

using namespace std::chrono_literals;

struct RelayedNode : RelayListener {
    explicit RelayedNode(io::Runtime& runtime, RelayLinksConfig config = {}, std::vector<wire::RelayUrl> named = {})
        : links(runtime, key, ledger, std::move(config), {std::move(named), RelayTrust::Loopback::allowed}, *this) {}

    void on_relayed(const RelayedBatch& batch) override {
        from = batch.peer;
        bytes += batch.payload.size();
        last = base::to_text(batch.payload);
        if (answers && last != "answer") links.send({batch.relay, batch.peer, batch.ecn, 0, base::as_bytes("answer")});
    }
    void on_reached_at(const std::vector<wire::RelayUrl>& now) override { reached_at.push_back(now); }
    void on_peer_gone(const wire::RelayUrl& /*relay*/, const base::EndpointId& peer) override { gone.push_back(peer); }

    void send(const wire::RelayUrl& relay, const RelayedNode& to, std::string_view text) {
        links.send({relay, to.key.id(), quic::Ecn::ect0, 0, base::as_bytes(text)});
    }
    [[nodiscard]] RelayRow row(const wire::RelayUrl& url) const {
        for (RelayRow& row : links.rows())
            if (row.url == url) return row;
        return {};
    }

    base::SecretKey key = base::SecretKey::generate();
    telemetry::Ledger ledger;
    RelayLinks links;
    std::vector<std::vector<wire::RelayUrl>> reached_at;
    std::vector<base::EndpointId> gone;
    base::EndpointId from;
    std::string last;
    std::size_t bytes = 0;
    bool answers = false;
};

class RelayLinksTest : public ::testing::Test {
protected:
    std::unique_ptr<RelayHost> relay(RelayHostConfig config = {}) {
        if (config.listen.empty()) config.listen = {base::SocketAddr::v4(127, 0, 0, 1, 0)};
        const std::string scheme = config.certificate_file.empty() ? "http" : "https";
        auto host = RelayHost::start(runtime_, std::move(config));
        EXPECT_TRUE(host) << (host ? "" : host.error().message);
        (*host)->server().set_urls({url_of(**host, scheme)});
        return std::move(*host);
    }
    static wire::RelayUrl url_of(const RelayHost& host, const std::string& scheme = "http") {
        return *wire::RelayUrl::parse(scheme + "://" + host.bound().front().text() + '/');
    }
    static wire::RelayUrl url_of(std::uint16_t port) {
        return *wire::RelayUrl::parse("http://127.0.0.1:" + std::to_string(port) + '/');
    }
    bool wait(const std::function<bool()>& condition) { return io::run_until(runtime_, condition, 20s); }

    io::Runtime runtime_;
};

TEST_F(RelayLinksTest, DatagramsGoThroughTheHomeRelay) {
    const auto host = relay();
    const wire::RelayUrl url = url_of(*host);
    RelayedNode a(runtime_), b(runtime_);
    b.answers = true;
    b.links.set_candidates({url});
    ASSERT_TRUE(wait([&] { return !b.reached_at.empty(); }));
    EXPECT_EQ(b.reached_at.back(), std::vector{url});
    a.send(url, b, "on demand");  // Before there is a connection.
    ASSERT_TRUE(wait([&] { return a.last == "answer"; }));
    EXPECT_EQ(b.last, "on demand");
    EXPECT_EQ(b.from, a.key.id());
    EXPECT_EQ(a.reached_at.size(), 0U);
    EXPECT_EQ(b.row(url).state, RelayLinkState::connected);
    EXPECT_TRUE(b.row(url).home);
    EXPECT_TRUE(b.row(url).latency);
}

TEST_F(RelayLinksTest, WhoReadsGetsDatagramsThoughTheRelayHasNoMemoryLeft) {
    RelayHostConfig config;
    config.server.queued_bytes_max = 1;
    const auto host = relay(config);
    const wire::RelayUrl url = url_of(*host);
    RelayedNode a(runtime_), b(runtime_);
    b.links.set_candidates({url});
    ASSERT_TRUE(wait([&] { return b.links.home() == url; }));
    a.send(url, b, "small");
    ASSERT_TRUE(wait([&] { return b.last == "small"; }));
    EXPECT_EQ(host->server().counters().dropped_full, 0U);
}

TEST_F(RelayLinksTest, ASpareTakesOverWhenTheHomeEnds) {
    auto home = relay();
    auto spare = relay();
    RelayedNode node(runtime_);
    node.links.set_candidates({url_of(*home), url_of(*spare)});
    ASSERT_TRUE(wait([&] {
        return node.row(url_of(*home)).state == RelayLinkState::connected &&
               node.row(url_of(*spare)).state == RelayLinkState::connected;
    }));
    ASSERT_TRUE(wait([&] { return node.reached_at.back().size() == 2; })) << "others can come through both";
    if (node.links.home() != url_of(*home)) std::swap(home, spare);  // The faster one is.
    const wire::RelayUrl ended = url_of(*home);
    home.reset();
    ASSERT_TRUE(wait([&] { return node.links.home() == url_of(*spare); }));
    EXPECT_FALSE(node.row(ended).error.empty());
    EXPECT_EQ(node.reached_at.back(), std::vector{url_of(*spare)});
}

TEST_F(RelayLinksTest, ReconnectsAfterARestart) {
    auto host = relay();
    const wire::RelayUrl url = url_of(*host);
    RelayedNode node(runtime_);
    node.links.set_candidates({url});
    ASSERT_TRUE(wait([&] { return node.links.home() == url; }));
    bool gone = false;
    host->restart(5s, [&] { gone = true; });
    ASSERT_TRUE(wait([&] { return gone; }));
    ASSERT_TRUE(wait([&] { return !node.links.home(); }));
    RelayHostConfig again;
    again.listen = host->bound();
    host.reset();
    host = relay(again);
    ASSERT_TRUE(wait([&] { return node.links.home() == url; }));
    EXPECT_EQ(node.row(url).error, "");
}

TEST_F(RelayLinksTest, ARelayThatIsShutOnPurposeRefusesAllAndComesBackAtItsPort) {
    const auto host = relay();
    const wire::RelayUrl url = url_of(*host);
    RelayedNode a(runtime_), b(runtime_);
    b.answers = true;
    b.links.set_candidates({url});
    ASSERT_TRUE(wait([&] { return b.links.home() == url; }));
    host->set_fault(RelayFault::shut);
    ASSERT_TRUE(wait([&] { return !b.links.home(); }));
    EXPECT_TRUE(wait([&] { return b.row(url).error.find("Connection refused") != std::string::npos; }));
    host->set_fault(RelayFault::none);
    ASSERT_TRUE(wait([&] { return b.links.home() == url; }));
    a.send(url, b, "back");
    EXPECT_TRUE(wait([&] { return a.last == "answer"; }));
}

TEST_F(RelayLinksTest, ARelayThatDropsOnPurposePassesNothingOnUntilItIsOver) {
    const auto host = relay();
    const wire::RelayUrl url = url_of(*host);
    RelayedNode a(runtime_), b(runtime_);
    for (RelayedNode* node : {&a, &b})
        node->links.set_candidates({url});
    ASSERT_TRUE(wait([&] { return a.links.home() == url && b.links.home() == url; }));
    host->set_fault(RelayFault::drop);
    a.send(url, b, "lost");
    a.send(url, a, "lost");
    EXPECT_FALSE(io::run_until(runtime_, [&] { return !a.last.empty() || !b.last.empty(); }, 200ms));
    EXPECT_EQ(a.links.home(), url) << "it keeps its connections, unlike a relay that is shut";
    host->set_fault(RelayFault::none);
    EXPECT_TRUE(wait([&] {
        a.send(url, b, "passed");
        return b.last == "passed";
    }));
}

TEST_F(RelayLinksTest, ARelayThatIsWrongIsNamedAndAnotherIsTaken) {
    const auto good = relay();
    TestHttpServer web(runtime_, [](const ServedRequest&) { return ServedAnswer{http_answer(200, "hello")}; });
    TestHttpServer endless(runtime_, [](const ServedRequest& request) {
        return ServedAnswer{request.path == "/ping" ? http_answer(200) : std::string(9000, 'x')};
    });
    const std::vector<std::pair<wire::RelayUrl, std::string>> wrong = {
        {url_of(web.port()), "answers with a web page, as a captive portal does (200 Words)"},
        {url_of(endless.port()), "HTTP: the head is longer than 8192 bytes"},
        {url_of(closed_port()), "Connection refused"},
        {*wire::RelayUrl::parse("https://127.0.0.1:" + std::to_string(web.port())), "TLS"},
    };
    RelayLinksConfig config;
    config.connect_timeout = 300ms;
    RelayedNode node(runtime_, config);
    std::vector<wire::RelayUrl> urls;
    for (const auto& [url, error] : wrong)
        urls.push_back(url);
    urls.push_back(url_of(*good));
    node.links.set_candidates(urls);
    ASSERT_TRUE(wait([&] { return node.links.home() == url_of(*good); }));
    for (const auto& [url, error] : wrong) {
        RelayedNode alone(runtime_, config);
        alone.links.set_candidates({url});
        ASSERT_TRUE(wait([&] { return !alone.row(url).error.empty(); })) << error;
        EXPECT_NE(alone.row(url).error.find(error), std::string::npos) << alone.row(url).error;
    }
}

TEST_F(RelayLinksTest, Version2IsForRelaysThatTheUserNamed) {
    const auto host = relay();
    host->server().set_urls({});
    const wire::RelayUrl url = url_of(*host);
    RelayedNode other(runtime_), user(runtime_, {}, {url});
    other.links.set_candidates({url});
    user.links.set_candidates({url});
    ASSERT_TRUE(wait([&] { return user.links.home() == url && !other.row(url).error.empty(); }));
    EXPECT_EQ(other.row(url).error, "refuses the connection: 426 Upgrade Required");
}

TEST_F(RelayLinksTest, OthersCannotChooseWhatThisNodeRequests) {
    std::vector<std::string> requests;
    TestHttpServer web(runtime_, [&](const ServedRequest& request) {
        requests.push_back(request.path);
        return ServedAnswer{http_answer(404)};
    });
    const std::string place = "127.0.0.1:" + std::to_string(web.port()) + '/';
    const wire::RelayUrl named{"http://" + place + "named/?token=a"}, plain{"http://" + place};
    RelayedNode node(runtime_, {}, {named});
    for (const std::string& url : {place + "admin", place + "?cmd=reboot", "user@" + place, place + "named/?token=b"})
        node.send({"http://" + url}, node, "x");
    EXPECT_EQ(node.links.counters().dropped_refused, 4U);
    node.links.set_candidates({{"http://" + place + "admin"}});
    EXPECT_EQ(node.links.counters().candidates_ignored, 1U);
    node.send(plain, node, "x");
    node.send(named, node, "x");
    ASSERT_TRUE(wait([&] { return requests.size() >= 2; }));
    std::sort(requests.begin(), requests.end());
    requests.erase(std::unique(requests.begin(), requests.end()), requests.end());
    EXPECT_EQ(requests, (std::vector<std::string>{"/named/relay?token=a", "/relay"}));
}

TEST_F(RelayLinksTest, OfManyRelaysThatOthersNamedAtOneHostAFewAreTried) {
    std::set<int> asked;
    std::vector<std::unique_ptr<TestHttpServer>> ports;
    RelayedNode node(runtime_);
    for (int n = 0; n < 12; ++n) {
        ports.push_back(std::make_unique<TestHttpServer>(runtime_, [&asked, n](const ServedRequest& /*request*/) {
            asked.insert(n);
            return ServedAnswer{http_answer(404)};
        }));
        node.send(url_of(ports.back()->port()), node, "x");
    }
    EXPECT_EQ(node.links.counters().tries_refused, 4U);
    ASSERT_TRUE(wait([&] { return asked.size() >= 8; }));
    EXPECT_EQ(*asked.rbegin(), 7) << "the first eight";
}

TEST_F(RelayLinksTest, LoopbackIsForNodesOnLoopbackAndRelaysThatTheUserNamed) {
    const auto host = relay();
    const wire::RelayUrl url = url_of(*host);
    const std::string port = ':' + std::to_string(host->bound().front().port) + '/';
    struct Sink : RelayListener {
        void on_relayed(const RelayedBatch& /*batch*/) override {}
        void on_reached_at(const std::vector<wire::RelayUrl>& /*relays*/) override {}
        void on_peer_gone(const wire::RelayUrl& /*relay*/, const base::EndpointId& /*peer*/) override {}
    } sink;
    const base::SecretKey key = base::SecretKey::generate();
    telemetry::Ledger ledger;
    RelayLinks stranger(runtime_, key, ledger, {}, {}, sink);
    for (const std::string name : {"127.0.0.1", "localhost", "a.localhost.", "0.0.0.0", "[::]", "[::1]"})
        stranger.send({{"http://" + name + port}, key.id(), quic::Ecn::not_ect, 0, base::as_bytes("x")});
    EXPECT_EQ(stranger.counters().dropped_refused, 6U);
    EXPECT_TRUE(stranger.rows().empty());
    EXPECT_FALSE(RelayTrust{}.may_use({"http://name.example/"}, *base::SocketAddr::parse("[::ffff:127.0.0.1]:80")));
    EXPECT_TRUE(RelayTrust{}.may_use({"http://name.example/"}, *base::SocketAddr::parse("10.0.0.1:80")));
    RelayLinks links(runtime_, key, ledger, {}, {{url}, RelayTrust::Loopback::refused}, sink);
    links.set_candidates({url});
    EXPECT_TRUE(wait([&] { return links.home() == url; }));
}

RelayHostConfig with_certificate(TestAuthority& authority) {
    const TestCertificate own = authority.issue("127.0.0.1");
    io::set_mode(own.key_file, 0600);
    RelayHostConfig config;
    config.certificate_file = own.certificate_file;
    config.key_file = own.key_file;
    return config;
}

TEST_F(RelayLinksTest, ARelayOfNoUseIsLeftForAnotherThoughItAnswers) {
    const io::TempDir folder;
    TestAuthority authority(folder.path(), "ca");
    const auto forged = relay(with_certificate(authority));  // Nobody knows this authority.
    RelayHostConfig without_memory;
    without_memory.server.queued_bytes_max = 0;
    const auto dropping = relay(without_memory);  // It answers pings, and drops every datagram.
    const auto good = relay();
    const std::vector<std::pair<wire::RelayUrl, std::string>> useless = {
        {url_of(*forged, "https"), "certificate of '127.0.0.1'"},
        {url_of(*dropping), "answers, but forwards no datagram"},
    };
    for (const auto& [url, error] : useless) {
        RelayLinksConfig config, patient;
        if (url == url_of(*dropping)) config.client.pong_timeout = 300ms;
        patient.queued_for =
            20s;  // All share one thread, which reads the system's authorities for each forged handshake.
        RelayedNode node(runtime_, config), peer(runtime_, patient);
        node.links.set_candidates({url, url_of(*good)});
        ASSERT_TRUE(wait([&] { return node.links.home() && !node.row(url).error.empty(); })) << error;
        EXPECT_EQ(node.links.home(), url_of(*good));
        EXPECT_NE(node.row(url).error.find(error), std::string::npos) << node.row(url).error;
        peer.send(*node.links.home(), node, "still there");
        EXPECT_TRUE(wait([&] { return node.last == "still there"; }));
    }
}

TEST_F(RelayLinksTest, SpeaksTlsAndChecksTheCertificate) {
    const io::TempDir folder;
    TestAuthority authority(folder.path(), "ca");
    const auto host = relay(with_certificate(authority));
    const wire::RelayUrl url = url_of(*host, "https");
    RelayLinksConfig trusting;
    trusting.ca_file = authority.file();
    RelayedNode a(runtime_, trusting), b(runtime_, trusting), stranger(runtime_);
    b.links.set_candidates({url});
    ASSERT_TRUE(wait([&] { return b.links.home() == url; }));
    const std::string large(60'000, 'z');
    a.links.send({url, b.key.id(), quic::Ecn::not_ect, 1200, base::as_bytes(large)});
    ASSERT_TRUE(wait([&] { return b.last == large; }));
    stranger.links.set_candidates({url});  // Last, because it reads the system's authorities on the thread of all.
    ASSERT_TRUE(wait([&] { return !stranger.row(url).error.empty(); }));
    EXPECT_NE(stranger.row(url).error.find("certificate of '127.0.0.1'"), std::string::npos) << stranger.row(url).error;
}

TEST_F(RelayLinksTest, ConnectionsOnDemandEndWithoutUse) {
    const auto host = relay();
    const wire::RelayUrl url = url_of(*host);
    RelayLinksConfig config;
    config.idle_for = 100ms;
    RelayedNode a(runtime_, config), b(runtime_);
    b.links.set_candidates({url});
    ASSERT_TRUE(wait([&] { return b.links.home() == url; }));
    a.send(url, b, "one");
    ASSERT_TRUE(wait([&] { return b.last == "one"; }));
    ASSERT_TRUE(wait([&] { return a.links.rows().empty(); }));
    ASSERT_TRUE(wait([&] { return !b.gone.empty(); }));
    EXPECT_EQ(b.gone.front(), a.key.id());
    EXPECT_EQ(a.ledger[telemetry::Kind::relay_link].alive(), 0U);
}

TEST_F(RelayLinksTest, WhatWaitsForAConnectionIsLimitedAndDropped) {
    RelayLinksConfig config;
    config.queued_bytes_max = 1000;
    config.queued_for = 50ms;
    config.idle_for = 60ms;
    RelayedNode node(runtime_, config);
    const wire::RelayUrl nowhere = url_of(closed_port());
    for (int i = 0; i < 5; ++i)
        node.send(nowhere, node, std::string(400, 'x'));
    EXPECT_EQ(node.links.counters().traffic.dropped_full, 3U);
    ASSERT_TRUE(wait([&] { return node.links.rows().empty(); }));
    EXPECT_EQ(node.links.counters().traffic.dropped_full, 5U);
}

// Sockets that only connect.
std::vector<io::Fd> idle_connections(const base::SocketAddr& to, std::size_t count) {
    std::vector<io::Fd> sockets;
    const io::NativeAddr native = io::to_native(to);
    for (std::size_t i = 0; i < count; ++i) {
        sockets.push_back(io::open_socket(AF_INET, SOCK_STREAM));
        static_cast<void>(io::connect_socket(sockets.back(), native));
    }
    return sockets;
}

TEST_F(RelayLinksTest, OthersDoNotNoticeWhoOnlyConnectsFloodsOrDoesNotRead) {
    RelayHostConfig config;
    config.server.greeting_max = 100;
    const auto host = relay(config);
    const wire::RelayUrl url = url_of(*host);
    RelayedNode a(runtime_), b(runtime_), flooder(runtime_);
    b.answers = true;
    b.links.set_candidates({url});
    ASSERT_TRUE(wait([&] { return b.links.home() == url; }));
    const std::vector<io::Fd> idle = idle_connections(host->bound().front(), 500);
    const std::string large(60'000, 'f');
    for (int i = 0; i < 50; ++i)
        flooder.links.send({url, flooder.key.id(), quic::Ecn::not_ect, 1200, base::as_bytes(large)});
    a.send(url, b, "through");
    ASSERT_TRUE(wait([&] { return a.last == "answer"; }));
    ASSERT_TRUE(wait([&] { return host->server().counters().greetings_dropped >= 300; }));
    EXPECT_LE(host->server().connections(), 110U);
}

}  // namespace
}  // namespace grapevine::host
