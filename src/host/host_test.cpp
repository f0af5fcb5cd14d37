#include "host/host.hpp"

#include <array>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "host/control/control.hpp"
#include "host/control/node_control.hpp"
#include "host/stack/modules.hpp"
#include "host/telemetry/load_runner_testing.hpp"
#include "host/telemetry/node_metrics.hpp"
#include "host/telemetry/node_telemetry.hpp"
#include "platform/files/temp_dir_testing.hpp"
#include "platform/loop/runtime_testing.hpp"
#include "platform/net/sockaddr.hpp"
#include "platform/net/udp_socket.hpp"
#include "platform/process/process.hpp"
#include "telemetry/metric_catalogue_testing.hpp"

namespace grapevine::host {
namespace {

using namespace std::chrono_literals;

const std::string kAlpn = "grapevine/test/1";

// A host with the events it reported.
struct Peer : HostListener {
    Peer(io::Runtime& runtime, std::optional<stack::MeshConfig> mesh) : own_telemetry(runtime, {}, {}) {
        HostConfig config;
        config.telemetry = &own_telemetry;
        config.stack.quic.alpns = {kAlpn};
        config.stack.mesh = std::move(mesh);
        config.bind = {base::SocketAddr::v4(127, 0, 0, 1, 0)};
        auto started = Host::start(runtime, config, base::SecretKey::generate(), *this);
        EXPECT_TRUE(started) << (started ? "" : started.error().message);
        host = std::move(*started);
    }

    void on_event(stack::Event& event) override {
        if (control) control->on_event(event);
        if (std::holds_alternative<stack::Left>(event)) left = true;
        if (const auto* app = std::get_if<stack::AppEvent>(&event)) on_app(*app);
    }

    void on_app(const quic::Event& event) {
        if (const auto* connected = std::get_if<quic::Connected>(&event)) connection = connected->connection;
        if (const auto* data = std::get_if<quic::StreamData>(&event)) {
            received += data->data.size();
            fin = fin || data->fin;
            host->stack().consume(data->connection, data->stream, data->data.size());
        }
        if (std::holds_alternative<quic::StreamWritable>(event) && pump) pump();
        if (const auto* closed = std::get_if<quic::Closed>(&event)) close_text = closed->reason.text;
    }

    NodeTelemetry own_telemetry;
    std::unique_ptr<Host> host;
    std::unique_ptr<NodeControl> control;
    std::optional<quic::ConnectionRef> connection;
    std::function<void()> pump;
    std::size_t received = 0;
    bool fin = false;
    bool left = false;
    std::string close_text;
};

std::uint64_t counter(const Host& host, const std::string& name) {
    for (const stack::NamedCounter& entry : host.named_counters())
        if (entry.name == name) return entry.value;
    ADD_FAILURE() << "no counter " << name;
    return 0;
}

stack::MeshConfig mesh(const std::vector<wire::EndpointAddr>& seeds) {
    stack::MeshConfig config;
    config.mesh = "mesh1";
    config.type = "broker";
    config.seeds = seeds;
    config.started_unix_ms = 1;
    return config;
}

TEST(Host, TwoStacksCarryAStreamOverRealSockets) {
    io::Runtime runtime;
    Peer server(runtime, std::nullopt);
    Peer client(runtime, std::nullopt);
    const auto dialled = client.host->stack().connect(server.host->stack().addr(), kAlpn, runtime.now());
    ASSERT_TRUE(dialled) << dialled.error().message;
    client.host->touch();
    ASSERT_TRUE(io::run_until(runtime, [&] { return client.connection && server.connection; }));

    constexpr std::size_t kTotal = 8U * 1024U * 1024U;
    const auto stream = client.host->stack().open_stream(*dialled, quic::Direction::unidirectional);
    ASSERT_TRUE(stream);
    const base::Bytes chunk(64U * 1024U, 'x');
    std::size_t sent = 0;
    client.pump = [&] {
        while (sent < kTotal) {
            const bool last = sent + chunk.size() == kTotal;
            const auto taken =
                client.host->stack().write(*dialled, *stream, base::ByteView(chunk).subspan(sent % chunk.size()), last);
            ASSERT_TRUE(taken);
            sent += *taken;
            if (*taken == 0) break;
        }
        client.host->touch();
    };
    client.pump();
    EXPECT_TRUE(io::run_until(runtime, [&] { return server.received == kTotal; }, 30s));
    EXPECT_EQ(server.received, kTotal);
    if (io::UdpSocket::bind(base::SocketAddr::v4(127, 0, 0, 1, 0)).value()->features().gso)
        EXPECT_GT(counter(*client.host, "udp.datagrams_sent"), 4 * counter(*client.host, "udp.gso_batches_sent"))
            << "batches are sent as batches";
    client.host->stack().close(*dialled, 7, "enough", runtime.now());
    client.host->touch();
    EXPECT_TRUE(io::run_until(runtime, [&] { return server.close_text == "enough"; }));
}

TEST(Host, APortInUseIsAnErrorThatNamesIt) {
    io::Runtime runtime;
    Peer first(runtime, std::nullopt);
    HostConfig config;
    config.bind = first.host->addrs();
    const auto second = Host::start(runtime, config, base::SecretKey::generate(), first);
    ASSERT_FALSE(second);
    EXPECT_EQ(second.error().code, base::ErrorCode::busy);
    EXPECT_NE(second.error().message.find(config.bind[0].text()), std::string::npos);
}

TEST(Host, UnspecifiedAddressesBecomeThoseOfTheInterfaces) {
    io::Runtime runtime;
    Peer listener(runtime, std::nullopt);
    const auto host = Host::start(runtime, HostConfig{}, base::SecretKey::generate(), listener);
    ASSERT_TRUE(host) << host.error().message;
    const auto addrs = (*host)->addrs();
    ASSERT_FALSE(addrs.empty());
    for (const base::SocketAddr& addr : addrs) {
        EXPECT_FALSE(addr.is_unspecified());
        EXPECT_NE(addr.port, 0);
    }
}

TEST(Host, MeshNodesFindEachOtherAndAnswerTheControlSocket) {
    IdleLoadRunner loads;
    io::Runtime runtime;
    Peer one(runtime, mesh({}));
    Peer two(runtime, mesh({one.host->stack().addr()}));
    const auto both = [&] {
        return one.host->stack().node().directory(runtime.now()).size() == 2 &&
               two.host->stack().node().directory(runtime.now()).size() == 2;
    };
    ASSERT_TRUE(io::run_until(runtime, both));

    const io::TempDir temp;
    bool stopped = false;
    NodeRecord record;
    record.data_dir = temp.path().string();
    record.mesh = "mesh1";
    one.control = std::make_unique<NodeControl>(*one.host, record, loads, [&] { stopped = true; });
    ASSERT_TRUE(one.control->listen());
    auto client = ControlClient::connect(temp.path(), 1s);
    ASSERT_TRUE(client);
    const auto ask = [&](const std::string& request) {
        EXPECT_TRUE(client->send(request, 1s));
        base::Result<std::optional<std::string>> line = std::optional<std::string>();
        EXPECT_TRUE(io::run_until(runtime, [&] {
            line = client->try_line();
            return !line || line->has_value();
        }));
        return line && *line ? **line : std::string();
    };
    const std::string other = two.host->stack().node().own_name();
    EXPECT_NE(ask(R"({"op":"ls"})").find("\"name\":\"" + other + "\""), std::string::npos);
    const std::string status = ask(R"({"op":"status"})");
    EXPECT_NE(status.find("\"directory_size\":2"), std::string::npos);
    EXPECT_NE(status.find("\"udp.datagrams_sent\""), std::string::npos);
    EXPECT_NE(status.find("\"ledger\""), std::string::npos);
    EXPECT_NE(ask(R"({"op":"ping","name":")" + other + "\"}").find("\"rtt_us\":"), std::string::npos);
    EXPECT_NE(ask(R"({"op":"ping","name":"mesh1.broker.000000"})").find("\"code\":\"not_found\""), std::string::npos);
    EXPECT_EQ(ask(R"({"op":"watch"})"), R"({"ok":true,"watching":true})");
    two.host->stack().leave(runtime.now());
    two.host->touch();
    EXPECT_TRUE(io::run_until(runtime, [&] { return two.left; }));
    bool saw_left = false;
    EXPECT_TRUE(io::run_until(runtime, [&] {
        const auto line = client->try_line();
        saw_left = saw_left || (line && *line && (*line)->find("\"event\":\"left\"") != std::string::npos);
        return saw_left;
    }));
    ASSERT_TRUE(client->send(R"({"op":"stop"})", 1s));
    EXPECT_TRUE(io::run_until(runtime, [&] { return stopped; }));
}

TEST(Host, EveryCounterBecomesAPointOfAMetric) {
    io::Runtime runtime;
    Peer one(runtime, mesh({}));
    OtelEnvironment environment;
    for (SignalTarget* signal : {&environment.config.traces, &environment.config.metrics, &environment.config.logs}) {
        signal->enabled = true;
        signal->host = "127.0.0.1";
    }
    NodeTelemetry telemetry(runtime, environment, {});
    telemetry.start_export({}, [] { return std::vector<telemetry::Metric>{}; });
    EXPECT_EQ(telemetry::unmapped(one.host->named_counters(), stack::metric_tables()), std::vector<std::string>{});
    EXPECT_EQ(telemetry::unmapped(telemetry.named_counters(), stack::metric_tables()), std::vector<std::string>{});
    std::map<std::string_view, int> names;
    for (const telemetry::Metric& metric : collect_metrics(*one.host, telemetry))
        ++names[metric.spec->name];
    for (const auto& [name, count] : names)
        EXPECT_EQ(count, 1) << name;
    EXPECT_TRUE(names.contains("mesh.directory.size") && names.contains("mesh.export.batches"));
}

TEST(Host, AnIdlePairWakesSeldom) {
    io::Runtime runtime;
    Peer one(runtime, mesh({}));
    Peer two(runtime, mesh({one.host->stack().addr()}));
    ASSERT_TRUE(io::run_until(runtime, [&] { return two.host->stack().node().directory(runtime.now()).size() == 2; }));
    const base::TimePoint settled = runtime.now() + 1s;
    runtime.at(settled, 0ms, [&] { runtime.stop(); });
    runtime.run();
    const std::uint64_t before = runtime.turns();
    runtime.at(runtime.now() + 3s, 0ms, [&] { runtime.stop(); });
    runtime.run();
    // Two nodes for three seconds, at most fifteen wake-ups a node and second.
    EXPECT_LE(runtime.turns() - before, 2U * 3U * 15U);
}

TEST(Host, AnEchoIsAnsweredWithoutATurn) {
    io::Runtime runtime;
    Peer one(runtime, mesh({}));
    stack::MeshConfig rarely = mesh({one.host->stack().addr()});
    rarely.probe_interval = 10s;  // Else both have their turns at the same moments.
    Peer two(runtime, rarely);
    std::array<std::uint64_t, 3> seen{};
    EXPECT_TRUE(io::run_until(runtime, [&] {
        const auto before = seen;
        seen = {counter(*two.host, "host.turns"), counter(*two.host, "udp.datagrams_received"),
                counter(*two.host, "udp.datagrams_sent")};
        return seen[0] == before[0] && seen[1] > before[1] && seen[2] > before[2];
    }));
}

// With 3 % of all ports taken, one of the starts would meet one.
TEST(Host, ARelayFindsAPortThatIsFreeForTcpToo) {
    std::vector<io::Fd> taken;
    for (int n = 0; n < 800; ++n) {
        taken.push_back(io::open_socket(AF_INET, SOCK_STREAM));
        ASSERT_EQ(io::bind_socket(taken.back(), io::to_native(base::SocketAddr::v4(127, 0, 0, 1, 0))), 0);
    }
    io::Runtime runtime;
    Peer listener(runtime, std::nullopt);
    HostConfig config;
    config.bind = {base::SocketAddr::v4(127, 0, 0, 1, 0)};
    config.serve_relay = true;
    for (int n = 0; n < 200; ++n) {
        const auto host = Host::start(runtime, config, base::SecretKey::generate(), listener);
        ASSERT_TRUE(host) << host.error().message;
    }
}

}  // namespace
}  // namespace grapevine::host
