#include "platform/loop/end_guard.hpp"

#include <csignal>

#include <gtest/gtest.h>
#include <unistd.h>

#include "platform/loop/runtime.hpp"

namespace grapevine::io {
namespace {

using namespace std::chrono_literals;

[[noreturn]] void be_stuck() {
    for (;;)
        ::pause();  // Returns from each signal, and the loop does not.
}

// Each runs in a process of its own, since a signal ends it.
class EndGuardDeathTest : public testing::Test {
protected:
    EndGuardDeathTest() { GTEST_FLAG_SET(death_test_style, "threadsafe"); }
};

TEST_F(EndGuardDeathTest, OneSignalEndsAProcessWhoseLoopIsStuck) {
    EXPECT_EXIT(
        {
            Runtime runtime;
            runtime.on_signal({Signal::interrupt, Signal::terminate}, [](Signal) {});
            runtime.post([] {
                ::raise(SIGTERM);
                be_stuck();
            });
            runtime.run();
        },
        testing::KilledBySignal(SIGTERM), "its event loop has been stuck");
}

// The handler has begun to leave when the loop gets stuck.
TEST_F(EndGuardDeathTest, ALoopThatGetsStuckLaterIsNoticedToo) {
    EXPECT_EXIT(
        {
            Runtime runtime;
            runtime.on_signal({Signal::interrupt, Signal::terminate},
                              [&](Signal) { runtime.at(runtime.now() + 10ms, 0ms, [] { be_stuck(); }); });
            runtime.post([] { ::raise(SIGTERM); });
            runtime.run();
        },
        testing::KilledBySignal(SIGTERM), "its event loop has been stuck");
}

TEST_F(EndGuardDeathTest, ALoopThatOnlyWaitsIsNotStuck) {
    EXPECT_EXIT(
        {
            Runtime runtime;
            runtime.on_signal({Signal::interrupt, Signal::terminate}, [&](Signal) {
                runtime.at(runtime.now() + kEndPatience + 1s, 0ms, [&] { runtime.stop(); });
            });
            runtime.post([] { ::raise(SIGTERM); });
            runtime.run();
            ::_exit(7);
        },
        testing::ExitedWithCode(7), "");
}

TEST_F(EndGuardDeathTest, IgnoredHangupsStayIgnored) {
    EXPECT_EXIT(
        {
            std::signal(SIGHUP, SIG_IGN);
            Runtime runtime;
            runtime.on_signal({Signal::hangup, Signal::terminate}, [&](Signal signal) { ::_exit(number_of(signal)); });
            runtime.post([] {
                ::raise(SIGHUP);
                ::raise(SIGTERM);
            });
            runtime.run();
        },
        testing::ExitedWithCode(SIGTERM), "");
}

TEST(SignalEcho, IsOneRequestThatCameTwice) {
    SignalEcho echo;
    const base::TimePoint start{1h};
    EXPECT_FALSE(echo.is_echo(Signal::terminate, start));
    EXPECT_TRUE(echo.is_echo(Signal::terminate, start + 1ms));
    EXPECT_FALSE(echo.is_echo(Signal::hangup, start + 2ms));
    EXPECT_FALSE(echo.is_echo(Signal::interrupt, start + 1s));
}

}  // namespace
}  // namespace grapevine::io
