// A loop and what lives on it, as other threads and other loops use them, and callbacks that throw.

#include <atomic>
#include <future>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include <grapevine/grapevine.hpp>

#include "api/cpp/node_testing.hpp"
#include "platform/loop/runtime.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/process/process.hpp"

namespace grapevine {
namespace {

std::unique_ptr<Node> start(Loop& loop, std::string type, std::vector<std::string> seeds = {}) {
    auto node = Node::start(loop, options(std::move(type), std::move(seeds)));
    EXPECT_TRUE(node) << node.error().message;
    return std::move(*node);
}

TEST(ThreadsDeathTest, ACallFromAnotherThreadIsNamed) {
    GTEST_FLAG_SET(death_test_style, "threadsafe");
    const auto call_elsewhere = [](const std::function<void(Node&)>& call) {
        Loop loop;
        const auto node = start(loop, "broker");
        loop.post([&] { std::thread([&] { call(*node); }).join(); });
        loop.run();
    };
    EXPECT_DEATH(call_elsewhere([](Node& node) { (void)node.directory(); }),
                 "Node::directory was called from a thread that does not run the loop");
    EXPECT_DEATH(call_elsewhere([](Node& node) { (void)node.ticket(); }), "Endpoint::ticket was called");
    EXPECT_DEATH(call_elsewhere([](Node& node) { node.loop().after(kPatience, [] {}); }), "Loop::after was called");
}

TEST(Threads, WhoSetsUpAndTakesDownMayBeAnotherThanWhoRuns) {
    Loop loop;
    const auto node = start(loop, "broker");
    std::thread runner([&] { loop.run(); });
    loop.post([&] { loop.stop(); });
    runner.join();
    EXPECT_EQ(node->directory().size(), 1U);
    std::thread driver([&] { EXPECT_TRUE(loop.run_ready()); });
    driver.join();
    EXPECT_EQ(node->directory().size(), 1U) << "the thread that drove it has ended";
}

TEST(Threads, RequestsFromManyThreadsAreAnsweredByAnother) {
    constexpr int kThreads = 4;
    constexpr int kEach = 50;
    Loop loop;
    const auto node = start(loop, "broker");
    std::vector<std::thread> workers;
    ASSERT_TRUE(node->serve("", [&](const Incoming& incoming, const Answerer& answer) {
        workers.emplace_back([payload = incoming.payload, answer] { answer({Answer::Disposition::done, payload}); });
    }));
    const NodeHandle handle = node->handle();
    std::thread runner([&] { loop.run(); });
    std::atomic<int> right{0};
    std::vector<std::thread> senders;
    for (int thread = 0; thread < kThreads; ++thread) {
        senders.emplace_back([&, handle, thread] {
            for (int i = 0; i < kEach; ++i) {
                const std::vector<std::uint8_t> payload{static_cast<std::uint8_t>(thread),
                                                        static_cast<std::uint8_t>(i)};
                const auto promise = std::make_shared<std::promise<Result<Delivery>>>();
                auto reply = promise->get_future();
                ASSERT_TRUE(handle.request("mesh1.broker", payload, {}, [promise](Result<Delivery> ended) {
                    promise->set_value(std::move(ended));
                }));
                const auto ended = reply.get();
                right += ended && ended->ending == Delivery::Ending::acknowledged && ended->payload == payload ? 1 : 0;
            }
        });
    }
    for (auto& sender : senders)
        sender.join();
    loop.stop();
    runner.join();
    for (auto& worker : workers)
        worker.join();
    EXPECT_EQ(right, kThreads * kEach);
}

TEST(Threads, AHandleOutlivesItsNodeAndSaysSo) {
    Loop loop;
    auto node = start(loop, "broker");
    const NodeHandle handle = node->handle();
    std::optional<Error> refused;
    ASSERT_TRUE(handle.send("no name!", {}, {}, [&](Result<Delivery> ended) {
        refused = ended.error();
        loop.stop();
    }));
    loop.run();
    ASSERT_TRUE(refused);
    EXPECT_EQ(refused->code, Error::Code::invalid) << "what Node::send returns";
    std::future<void> broken;
    {
        const auto promise = std::make_shared<std::promise<void>>();
        broken = promise->get_future();
        ASSERT_TRUE(handle.post([promise](Node&) { promise->set_value(); }));
    }
    node.reset();
    loop.post([&] { loop.stop(); });
    loop.run();
    EXPECT_THROW(broken.get(), std::future_error) << "it broke and does not hang";
    const auto late = handle.post([](Node&) { FAIL(); });
    ASSERT_FALSE(late);
    EXPECT_EQ(late.error().code, Error::Code::not_found);
}

TEST(Threads, CallsThatNobodyTakesAreBounded) {
    Loop loop;
    const auto node = start(loop, "broker");
    const NodeHandle handle = node->handle();
    std::size_t taken = 0;
    while (handle.post([](Node&) {}))
        ASSERT_LT(++taken, 100'000U);
    EXPECT_EQ(handle.post([](Node&) {}).error().code, Error::Code::exhausted);
    ASSERT_TRUE(loop.run_ready());
    while (!handle.post([](Node&) {}))
        ASSERT_TRUE(loop.run_ready());
}

// Runs the loop by poll(), without a timeout that it needs, until `done`.
void drive(Loop& loop, const std::function<bool()>& done) {
    const auto descriptor = loop.descriptor();
    ASSERT_TRUE(descriptor) << descriptor.error().message;
    ASSERT_TRUE(loop.run_ready());
    while (!done()) {
        ASSERT_TRUE(io::wait_for({*descriptor}, std::chrono::seconds(30))) << "nothing wakes the loop";
        ASSERT_TRUE(loop.run_ready());
    }
}

TEST(ForeignLoop, WakesForTimersAndForOtherThreads) {
    if (!io::kIsLinux) GTEST_SKIP() << "a loop has a descriptor only on Linux";
    Loop loop;
    int timers = 0;
    loop.after(std::chrono::milliseconds(20), [&] {
        ++timers;
        loop.after(std::chrono::milliseconds(20), [&] { ++timers; });
    });
    drive(loop, [&] { return timers == 2; });
    for (int i = 0; i < 20; ++i) {
        bool posted = false;
        std::thread other([&] { loop.post([&] { posted = true; }); });
        drive(loop, [&] { return posted; });
        other.join();
    }
}

TEST(ForeignLoop, DrivesTwoNodesThatFindEachOther) {
    if (!io::kIsLinux) GTEST_SKIP() << "a loop has a descriptor only on Linux";
    Loop loop;
    const auto broker = start(loop, "broker");
    const auto gateway = start(loop, "gateway", {broker->ticket()});
    ASSERT_TRUE(broker->serve("", echo_handler()));
    drive(loop, [&] { return broker->directory().size() == 2 && gateway->directory().size() == 2; });
    std::optional<Delivery> ended;
    const std::vector<std::uint8_t> payload(10'000, 7);
    ASSERT_TRUE(gateway->request("mesh1.broker", payload, {}, [&](const Delivery& delivery) { ended = delivery; }));
    drive(loop, [&] { return ended.has_value(); });
    EXPECT_EQ(ended->ending, Delivery::Ending::acknowledged);
    EXPECT_EQ(ended->payload, payload);
}

TEST(ForeignLoop, WorkWithoutEndLetsTheOtherLoopHaveItsTurn) {
    if (!io::kIsLinux) GTEST_SKIP() << "a loop has a descriptor only on Linux";
    Loop loop;
    std::function<void()> again = [&] { loop.post(again); };
    loop.post(again);
    std::size_t turns = 0;
    drive(loop, [&] { return ++turns == 10; });
    again = [&] { loop.stop(); };
    while (loop.run_ready()) {
    }
}

void run_until(Loop& loop, const std::function<bool()>& done) {
    while (!done())
        ASSERT_TRUE(loop.run_ready());
}

TEST(Exceptions, EndTheirCallbackAndNothingElse) {
    Loop loop;
    const auto broker = start(loop, "broker");
    const auto gateway = start(loop, "gateway", {broker->ticket()});
    ASSERT_TRUE(broker->serve("", [](const Incoming&, const Answerer&) { throw std::runtime_error("no such file"); }));
    int events = 0;
    gateway->on_event([&](const NodeEvent&) {
        ++events;
        throw 7;
    });
    loop.post([] { throw std::runtime_error("posted"); });
    loop.after(std::chrono::milliseconds(1), [] { throw std::runtime_error("later"); });
    std::optional<Delivery> ended;
    run_until(loop, [&] { return gateway->directory().size() == 2; });
    ASSERT_TRUE(gateway->send("mesh1.broker", {}, {}, [&](const Delivery& delivery) {
        ended = delivery;
        throw std::runtime_error("heard it");
    }));
    run_until(loop, [&] { return ended.has_value(); });
    EXPECT_EQ(ended->ending, Delivery::Ending::handler_failed);
    EXPECT_EQ(std::string(ended->payload.begin(), ended->payload.end()),
              "the handler has failed; its node's log says why");
    EXPECT_GT(events, 0);
    EXPECT_EQ(loop.runtime().exceptions(), static_cast<std::uint64_t>(events) + 4);
}

}  // namespace
}  // namespace grapevine
