#include "tools/commands/console/alert_hook.hpp"

#include <gtest/gtest.h>

#include <csignal>
#include <fstream>
#include <iterator>

#include <boost/json.hpp>

#include "host/http/http_client_testing.hpp"
#include "platform/files/temp_dir_testing.hpp"
#include "platform/loop/runtime_testing.hpp"

namespace grapevine::apps {
namespace {

using namespace std::chrono_literals;

struct AlertHookTest : ::testing::Test {
    AlertHookTest() { std::signal(SIGPIPE, SIG_IGN); }  // As the program does.

    static console::AlertNotice notice(const std::string& text) {
        return {console::AlertNotice::Event::begins,
                {console::Severity::critical, "node_dead", std::string(64, 'a'), text, 1},
                "mesh1.broker.aaaaaa",
                "mesh1",
                2};
    }
    [[nodiscard]] std::string written() const {
        std::ifstream file(path);
        return {std::istreambuf_iterator<char>(file), {}};
    }
    void expect_written(const std::string& text) {
        EXPECT_TRUE(io::run_until(runtime, [&] { return written() == text; })) << written();
    }

    io::TempDir dir;
    std::string path = dir.path() / "out";
    io::Runtime runtime;
};

TEST_F(AlertHookTest, ACommandGetsItAsJsonAndInItsEnvironment) {
    AlertHook hook(runtime, {"cat >> " + path + "; echo \" $GRAPEVINE_ALERT $GRAPEVINE_ALERT_KIND " +
                                 "$GRAPEVINE_ALERT_SEVERITY $GRAPEVINE_ALERT_NODE $GRAPEVINE_ALERT_MESH " +
                                 "$GRAPEVINE_ALERT_TEXT\" >> " + path,
                             {}});
    const console::AlertNotice one = notice("it \"died\"; $(false)\n");
    hook.tell(one);
    hook.tell(one);
    const std::string line = boost::json::serialize(console::notice_json(one)) +
                             " begins node_dead critical mesh1.broker.aaaaaa mesh1 " + "it \"died\"; $(false)\\x0a\n";
    expect_written(line + line);
}

TEST_F(AlertHookTest, ACommandThatHangsOrFailsHoldsUpNobodyForLong) {
    AlertHookOptions options{"read -r line; echo \"$GRAPEVINE_ALERT_TEXT\" >> " + path +
                                 "; case $GRAPEVINE_ALERT_TEXT in hang) sleep 1000 ;; fail) exit 3 ;; esac",
                             {}};
    options.time_max = 300ms;
    AlertHook hook(runtime, options);
    for (const char* text : {"hang", "fail", "last"})
        hook.tell(notice(text));
    expect_written("hang\nfail\nlast\n");
}

TEST_F(AlertHookTest, AtMostSoManyWait) {
    AlertHookOptions options{"echo x >> " + path, {}};
    AlertHook hook(runtime, options);
    for (std::size_t i = 0; i < AlertHook::kWaitingMax + 5; ++i)
        hook.tell(notice("many"));
    std::string all;
    for (std::size_t i = 0; i < AlertHook::kWaitingMax; ++i)
        all += "x\n";
    expect_written(all);
}

TEST_F(AlertHookTest, AUrlGetsItAndIsTriedAgain) {
    int refusals = 2;
    host::TestHttpServer server(runtime, [&](const host::ServedRequest&) {
        return host::ServedAnswer{host::http_answer(refusals-- > 0 ? 503 : 204)};
    });
    AlertHookOptions options;
    options.url = "http://127.0.0.1:" + std::to_string(server.port()) + "/hook?key=1";
    options.try_again = 1ms;
    AlertHook hook(runtime, options);
    hook.tell(notice("first"));
    hook.tell(notice("second"));
    ASSERT_TRUE(io::run_until(runtime, [&] { return server.requests().size() == 4; }));
    const auto& requests = server.requests();
    EXPECT_EQ(requests[0].method, "POST");
    EXPECT_EQ(requests[0].path, "/hook?key=1");
    EXPECT_EQ(requests[0].headers.at("content-type"), "application/json");
    for (const std::size_t at : {0U, 1U, 2U})
        EXPECT_EQ(boost::json::parse(requests[at].body).at("text").as_string(), "first");
    EXPECT_EQ(boost::json::parse(requests[3].body).at("text").as_string(), "second");
}

TEST_F(AlertHookTest, AUrlThatNobodyAnswersIsGivenUp) {
    AlertHookOptions options{"echo told >> " + path, "http://127.0.0.1:" + std::to_string(host::closed_port())};
    options.try_again = 1ms;
    AlertHook hook(runtime, options);
    hook.tell(notice("x"));
    expect_written("told\n");
}

TEST(AlertOptions, NameTheRule) {
    cli::Parsed parsed;
    parsed.values["--alert-url"] = {"ftp://x"};
    EXPECT_EQ(alert_options(parsed).error().message, "--alert-url: must begin with http:// or https://");
    parsed.values = {{"--alert-command", {""}}};
    EXPECT_EQ(alert_options(parsed).error().message, "--alert-command: must not be empty");
}

}  // namespace
}  // namespace grapevine::apps
