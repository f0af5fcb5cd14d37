// A producer on a real node.

#include "api/cpp/producer.hpp"

#include <gtest/gtest.h>

#include "api/cpp/node_testing.hpp"

namespace grapevine {
namespace {

using namespace std::chrono_literals;

TEST(Producer, SubmitsAllItsMessagesIfItStartsLateInATurn) {
    Loop loop;
    const auto node = Node::start(loop, options("broker", {}));
    ASSERT_TRUE(node && (*node)->serve("", echo_handler()));
    std::unique_ptr<Producer> producer;
    ProducerReport last;
    const auto on_end = [&](const ProducerReport& report) {
        last = report;
        loop.stop();
    };
    loop.after(0ms, [&] {
        const auto busy_until = std::chrono::steady_clock::now() + 20ms;
        while (std::chrono::steady_clock::now() < busy_until) {
        }
        const ProducerOptions asked{.name = (*node)->name(), .rate = 1000, .duration = 50ms, .report_every = 0ms};
        producer = Producer::start(**node, asked, [](const ProducerReport&) {}, on_end).value();
    });
    loop.run();
    EXPECT_EQ(last.submitted, 50U);
}

}  // namespace
}  // namespace grapevine
