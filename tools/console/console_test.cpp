#include "tools/console/console.hpp"

#include <cstdlib>
#include <thread>

#include <gtest/gtest.h>

#include <boost/json.hpp>

#include "base/json.hpp"
#include "platform/files/temp_dir_testing.hpp"
#include "platform/process/process.hpp"
#include "tools/console/collector/open_metrics_testing.hpp"
#include "tools/console/http/gunzip.hpp"
#include "tools/console/http/plain_client_testing.hpp"
#include "tools/console/schema_testing.hpp"
#include "tools/console/world/world_testing.hpp"

namespace grapevine::console {
namespace {

using namespace testing;
namespace json = boost::json;

// A supervisor that does at once what it is asked, or refuses.
class FakeSupervisor : public SupervisorClient {
public:
    [[nodiscard]] bool present() const override { return present_; }
    [[nodiscard]] std::string why_not() const override { return present_ ? "" : "none runs"; }
    void ask(const json::object& request, Done done) override {
        asked_ = json::serialize(request);
        done(answer(request));
    }
    static base::Result<json::object> answer(const json::object& request) {
        const std::string op = base::text_in(request, "op");
        if (base::number_in(request, "count") > 5) return base::fail(base::ErrorCode::exhausted, "5 at most");
        if (base::text_in(request, "kind") == "test") return base::fail(base::ErrorCode::busy, "one is at work");
        if (op == "spawn") return json::object{{"nodes", json::array{process()}}};
        if (op == "bootstrap") return json::object{{"started", json::array{process()}}, {"present", json::array{}}};
        if (op == "logs") return json::object{{"lines", json::array{"one"}}};
        if (op == "experiment" || op == "experiment-stop") return json::object{{"run", run()}};
        if (op != "experiments") return json::object{{"node", process()}};
        return json::object{{"allows_faults", true},
                            {"primitives", json::array{}},
                            {"tests", json::array{json::object{{"name", "one"}, {"summary", "does it"}}}},
                            {"why_no_tests", nullptr},
                            {"runs", json::array{run()}}};
    }
    static json::object run() {
        return {{"id", 1},
                {"kind", "chaos-run"},
                {"command", "grapevine chaos run kill-node"},
                {"state", "ended"},
                {"started_unix_ms", 5},
                {"ended_unix_ms", 9},
                {"outcome", "passed"},
                {"why", nullptr}};
    }
    static json::object process() {
        return {{"name", "m.t.1"}, {"mesh", "m"}, {"type", "t"}, {"id", nullptr}, {"state", "ready"}, {"pid", 1}};
    }

    bool present_ = true;
    std::string asked_;
};

class ConsoleTest : public ::testing::Test {
protected:
    ConsoleTest() {
        for (const char* name : {"XDG_RUNTIME_DIR", "LOCALAPPDATA"})
            io::set_variable(name, dir_.path().string().c_str());
        start();
    }
    void start() {
        console_.reset();
        ConsoleConfig config;
        config.collector.listen.port = 0;
        config.collector.directory = dir_.path() / "store";
        config.token = kToken;
        auto started = Console::start(runtime_, std::move(config), supervisor_);
        ASSERT_TRUE(started) << started.error().message;
        console_ = std::move(*started);
        host_ = console_->record().url.substr(7);
    }
    void fill(std::uint32_t nodes, std::uint32_t meshes) {
        fabric_.emplace(nodes, meshes);
        fabric_->begin(console_->input(), console_->moment());
        console_->changed();
    }
    // The clients' work in a thread beside the loop.
    void run(const std::function<void()>& clients) {
        std::thread thread([&] {
            clients();
            runtime_.stop();
        });
        runtime_.run();
        thread.join();
    }
    [[nodiscard]] base::SocketAddr address() const { return *base::SocketAddr::parse(host_); }
    [[nodiscard]] std::string get(const std::string& path) const {
        return "GET " + path + " HTTP/1.1\r\nHost: " + host_ + "\r\n\r\n";
    }
    [[nodiscard]] std::string post(const std::string& path, const std::string& body) const {
        return "POST " + path + " HTTP/1.1\r\nHost: " + host_ + "\r\nOrigin: http://" + host_ +
               "\r\nAuthorization: Bearer " + kToken +
               "\r\nContent-Type: application/json\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" +
               body;
    }
    static json::value body_of(const std::string& answer) {
        return json::parse(answer.substr(answer.find("\r\n\r\n") + 4));
    }
    // Asks, and holds the answer against the schema.
    static json::value checked(httpd::testing::Client& client, const std::string& request, const char* status,
                               const std::string& schema) {
        const std::string answer = client.ask(request);
        EXPECT_TRUE(answer.starts_with(std::string("HTTP/1.1 ") + status)) << request << answer.substr(0, 300);
        json::value body = body_of(answer);
        EXPECT_EQ(mismatch(schema, body), "") << request;
        return body;
    }

    static inline const std::string kToken = std::string(64, 'c');
    io::TempDir dir_;
    io::Runtime runtime_;
    FakeSupervisor supervisor_;
    std::unique_ptr<Console> console_;
    std::optional<SimulatedFabric> fabric_;
    std::string host_;
};

TEST_F(ConsoleTest, OfALargeFabricTheOverlayIsToldMeshByMesh) {
    fill(200, 2);
    run([&] {
        httpd::testing::Client client(address());
        const auto links = [&](const std::string& path, const char* schema) {
            return checked(client, get(path), "200", schema).at("links").as_array().size();
        };
        EXPECT_EQ(links("/api/world?links_max=600", "World"), 600U);
        EXPECT_EQ(links("/api/world?links_max=599", "World"), 0U);
        EXPECT_EQ(links("/api/links?mesh=mesh2", "Links"), 300U);
        EXPECT_EQ(links("/api/links?node=" + id_of(7).hex(), "Links"), 6U);
        EXPECT_EQ(links("/api/world/at?unix_ms=9007199254740992&links_max=0&mesh=mesh1", "PastWorld"), 300U);
        checked(client, get("/api/links"), "400", "Error");
        std::string request = get("/api/world?links_max=0");
        const std::string packed = client.ask(request.insert(request.size() - 2, "Accept-Encoding: br, gzip\r\n"));
        const auto plain = httpd::gunzip(packed.substr(packed.find("\r\n\r\n") + 4), 1U << 20U);
        ASSERT_TRUE(plain);
        EXPECT_TRUE(json::parse(*plain).at("overlay_left_out").as_bool());
    });
}

TEST_F(ConsoleTest, EveryAnswerIsAsTheSchemaSays) {
    fill(40, 2);
    console_->input().on_message(message(3, 4), console_->moment());
    console_->input().on_process({"mesh1.t.3", "mesh1", id_of(3).hex(), ProcessState::wedged, "wedged", ""},
                                 console_->moment());
    console_->input().on_source("else", SourceState::down, "gone", console_->moment());
    const std::string node = id_of(3).hex();
    run([&] {
        httpd::testing::Client client(address());
        const json::value world = checked(client, get("/api/world"), "200", "World");
        EXPECT_EQ(world.at("nodes").as_array().size(), 40U);
        EXPECT_GT(world.at("links").as_array().size(), 40U);
        EXPECT_GE(world.at("alerts").as_array().size(), 2U);
        EXPECT_EQ(checked(client, get("/api/messages"), "200", "Messages").at("messages").as_array().size(), 1U);
        EXPECT_EQ(checked(client, get("/api/timeline?kind=wedged"), "200", "Timeline").at("events").as_array().size(),
                  1U);
        const auto past = std::to_string(world.at("now_unix_ms").to_number<std::uint64_t>());
        EXPECT_EQ(
            checked(client, get("/api/world/at?unix_ms=" + past), "200", "PastWorld").at("nodes").as_array().size(),
            40U);
        EXPECT_TRUE(checked(client, get("/api/nodes/" + node), "200", "NodeDetail").at("status").is_null());
        checked(client, get("/api/nodes/" + node + "/log?lines=7"), "200", "Log");
        checked(client, get("/api/pair?from=" + node + "&to=" + id_of(4).hex()), "404", "Error");
        checked(client, get("/api/pair?from=" + node), "400", "Error");
        checked(client, get("/api/topics?node=" + node), "404", "Error");
        checked(client, get("/api/topics"), "400", "Error");
        checked(client, get("/api/members?node=" + node), "404", "Error");
        checked(client, get("/api/services"), "200", "Services");
        checked(client, get("/api/status"), "200", "Status");
        checked(client, get("/api/traces"), "200", "Traces");
        checked(client, get("/api/spans"), "200", "Spans");
        checked(client, get("/api/metrics"), "200", "Metrics");
        checked(client, get("/api/logs"), "200", "Logs");
        checked(client, post("/api/spawn", R"({"mesh":"m","type":"t"})"), "201", "Spawned");
        checked(client, post("/api/bootstrap", R"({"meshes":[{"mesh":"m","per_mesh":{"t":1}}]})"), "200",
                "Bootstrapped");
        for (const char* action : {"stop", "kill", "restart", "wedge", "resume"})
            checked(client, post("/api/nodes/" + node + "/" + action, "{}"), "200", "Acted");
        for (const char* wrong : {"/api/world/at", "/api/world/at?unix_ms=x", "/api/timeline?limit=0", "/api/nodes/x",
                                  "/api/live?after=-1", "/api/messages?limit=99999"}) {
            checked(client, get(wrong), "400", "Error");
        }
        for (const char* absent : {"/api/world/at?unix_ms=1", "/api/none", "/", "/topology"})
            checked(client, get(absent), "404", "Error");
        checked(client, get("/api/experiments"), "200", "Experiments");
        checked(client, post("/api/experiments", R"({"kind":"chaos-run","fault":"kill-node"})"), "201", "Experimented");
        EXPECT_EQ(supervisor_.asked_, R"({"kind":"chaos-run","fault":"kill-node","op":"experiment"})");
        checked(client, post("/api/experiments/stop", R"({"op":"list"})"), "400", "Error");
        checked(client, post("/api/experiments/stop", "{}"), "200", "Experimented");
        checked(client, post("/api/experiments", R"({"kind":"test"})"), "503", "Error");
        checked(client, post("/api/experiments", R"({"fault":"kill-node"})"), "400", "Error");
        checked(client, get("/api/nodes/" + id_of(999).hex()), "404", "Error");
        checked(client, post("/api/spawn", R"({"mesh":"m"})"), "400", "Error");
        checked(client, post("/api/spawn", R"({"mesh":"m","type":"t","count":9})"), "409", "Error");
        EXPECT_NE(client.ask(get("/api/openapi.json")).find("\"openapi\""), std::string::npos);
        const std::string metrics = client.ask(get("/metrics"));
        EXPECT_EQ(open_metrics_fault(metrics.substr(metrics.find("\r\n\r\n") + 4)), "");
        EXPECT_TRUE(client.ask(get("/readyz")).starts_with("HTTP/1.1 503")) << "nothing feeds it";
    });
}

TEST_F(ConsoleTest, WithoutASupervisorNothingIsDone) {
    supervisor_.present_ = false;
    run([&] {
        httpd::testing::Client client(address());
        const json::value world = checked(client, get("/api/world"), "200", "World");
        EXPECT_FALSE(world.at("supervisor").at("can_spawn").as_bool());
        EXPECT_EQ(world.at("supervisor").at("why_not").as_string(), "none runs");
        checked(client, post("/api/spawn", R"({"mesh":"m","type":"t"})"), "404", "Error");
        checked(client, get("/api/nodes/" + id_of(3).hex() + "/log"), "404", "Error");
        checked(client, get("/api/experiments"), "404", "Error");
        checked(client, post("/api/experiments", R"({"kind":"test"})"), "404", "Error");
    });
    EXPECT_EQ(supervisor_.asked_, "");
}

TEST_F(ConsoleTest, TellsChangesAsTheyHappen) {
    fill(40, 2);
    run([&] {
        httpd::testing::Client asker(address());
        const json::value world = checked(asker, get("/api/world"), "200", "World");
        httpd::testing::Client browser(address());
        browser.send(get("/api/live?after=" + std::to_string(world.at("version").to_number<std::uint64_t>())));
        browser.until("event: delta\n");
        runtime_.post([&] {
            fabric_->step(console_->input(), console_->moment());
            console_->input().on_note({0, 0, "note", "", "", "that happened", {}}, console_->moment());
            console_->input().on_experiment({R"({"run":{"id":1},"news":null})", "", {}, {}, false, false},
                                            console_->moment());
            console_->changed();
        });
        const std::string text = browser.until("{\"experiments\":[{\"run\":{\"id\":1},\"news\":null}]}");
        EXPECT_NE(text.find("that happened"), std::string::npos);
        EXPECT_NE(text.find("Content-Security-Policy"), std::string::npos);
        std::size_t deltas = 0;
        for (std::size_t at = text.find("event: delta\n"); at != std::string::npos;
             at = text.find("event: delta\n", at + 1)) {
            const std::size_t begin = text.find("data: ", at) + 6;
            EXPECT_EQ(mismatch("Delta", json::parse(text.substr(begin, text.find('\n', begin) - begin))), "");
            ++deltas;
        }
        EXPECT_GE(deltas, 1U);
    });
}

// A thousand nodes that change all the time, and a browser that does not read: it goes, and the others are served.
TEST_F(ConsoleTest, ABrowserThatDoesNotReadIsDropped) {
    fill(1000, 10);
    bool go_on = true;
    const std::function<void()> churn = [&] {
        for (int i = 0; i < 20; ++i)
            fabric_->step(console_->input(), console_->moment());
        console_->changed();
        if (go_on) runtime_.at(runtime_.now() + std::chrono::milliseconds(20), {}, churn);
    };
    runtime_.post(churn);
    run([&] {
        httpd::testing::Client lazy(address());
        lazy.receive_little();
        lazy.send(get("/api/live"));
        httpd::testing::Client reader(address());
        reader.send(get("/api/live"));
        reader.until("event: delta");
        const std::jthread reading([&](const std::stop_token& stop) {  // It does not pause while the metrics are made.
            while (!stop.stop_requested() && !reader.until("event: delta").empty())
                reader.forget();
        });
        std::string metrics;
        httpd::testing::Client asker(address());
        do
            metrics = asker.ask(get("/metrics"));
        while (metrics.find("{cause=\"browser_behind\"} 0\n") != std::string::npos);
        EXPECT_NE(metrics.find("grapevine_console_browsers 1\n"), std::string::npos) << "the reader stays\n" << metrics;
        EXPECT_TRUE(lazy.closed());
    });
    go_on = false;
}

TEST_F(ConsoleTest, TheTimelineOutlivesIt) {
    console_->input().on_note({0, 0, "note", "", "m", "before", {"x"}}, console_->moment());
    start();
    console_->input().on_note({0, 0, "note", "", "m", "after", {}}, console_->moment());
    run([&] {
        httpd::testing::Client client(address());
        const json::value found = checked(client, get("/api/timeline?kind=note"), "200", "Timeline");
        const json::array& events = found.at("events").as_array();
        ASSERT_EQ(events.size(), 2U);
        EXPECT_EQ(events[0].at("text").as_string(), "after");
        EXPECT_EQ(events[1].at("text").as_string(), "before");
        EXPECT_GT(events[0].at("seq").to_number<std::uint64_t>(), events[1].at("seq").to_number<std::uint64_t>());
    });
}

}  // namespace
}  // namespace grapevine::console
