// Event streams through the public interface, over real sockets on loopback.

#include <string>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include <grapevine/grapevine.hpp>

#include "api/cpp/node_testing.hpp"
#include "base/bytes.hpp"

namespace grapevine {
namespace {

class NodeTopics : public ::testing::Test {
protected:
    NodeTopics() {
        loop_.after(kPatience, [this] { loop_.stop(); });
    }

    // The first byte of each of the next `count` events.
    std::string take(Node& node, std::size_t count, std::string& cursor) {
        std::string firsts;
        const auto subscription = node.subscribe(
            "acme/**", {.from = SubscribeOptions::From::start, .cursor = cursor}, [&](Subscription& events) {
                while (const auto told = firsts.size() < count ? events.next() : std::nullopt)
                    if (const auto* event = std::get_if<Event>(&*told)) firsts += static_cast<char>(event->payload[0]);
                if (firsts.size() == count) loop_.stop();
            });
        loop_.run();
        cursor = (*subscription)->cursor();
        return firsts;
    }

    Loop loop_;
    std::unique_ptr<Node> writer_ = *Node::start(loop_, options("writer"));
};

TEST_F(NodeTopics, ACursorGoesOnInAnotherSubscription) {
    const auto reader = *Node::start(loop_, options("reader", {writer_->ticket()}));
    for (const char first : std::string("abcde"))
        ASSERT_TRUE(writer_->publish("acme/x", std::vector(100, static_cast<std::uint8_t>(first))));
    std::string cursor;
    EXPECT_EQ(take(*reader, 2, cursor), "ab");
    EXPECT_EQ(take(*writer_, 3, cursor), "cde");
    EXPECT_EQ(reader->subscribe("other/**", {.cursor = cursor}, {}).error().code, Error::Code::invalid);
}

TEST_F(NodeTopics, ANodeThatLeavesHandsOverToItsSubscriber) {
    auto job = *Node::start(loop_, options("job", {writer_->ticket()}));
    const auto subscription = *writer_->subscribe("acme/**", {}, {});
    for (int i = 0; i < 30; ++i)
        ASSERT_TRUE(job->publish("acme/x", std::vector<std::uint8_t>(10'000)));
    Status handed_over = tl::unexpected(Error{});
    job->shutdown([&](const Status& result) {
        handed_over = result;
        loop_.stop();
    });
    loop_.run();
    job.reset();
    EXPECT_TRUE(handed_over) << handed_over.error().message;
    int events = 0;
    while (const auto told = subscription->next())
        events += std::holds_alternative<Event>(*told) ? 1 : 0;
    EXPECT_EQ(events, 30);
}

TEST_F(NodeTopics, ABusyLogSaysWhenToGoOn) {
    const std::vector<std::uint8_t> payload(1U << 20U);
    Result<Position> last = writer_->publish("acme/x", payload);
    for (int i = 0; i < 100 && last; ++i)
        last = writer_->publish("acme/x", payload);
    ASSERT_FALSE(last);
    EXPECT_EQ(last.error().code, Error::Code::busy);
    writer_->on_publish_room(
        [&] { last = writer_->publish("acme/x", payload, {}, [&](const Status&) { loop_.stop(); }); });
    loop_.run();
    EXPECT_TRUE(last);
}

TEST_F(NodeTopics, AnotherThreadPublishesThroughAHandle) {
    std::optional<Result<Position>> stored;
    std::thread other([&, handle = writer_->handle()] {
        EXPECT_TRUE(handle.publish("acme/x", base::as_bytes("x"), {}, [&](Result<Position> position) {
            stored = std::move(position);
            loop_.stop();
        }));
    });
    loop_.run();
    other.join();
    ASSERT_TRUE(stored && *stored);
    EXPECT_EQ((*stored)->offset, 0U);
}

TEST_F(NodeTopics, ASubscriptionMayEndInItsCallbackOrOutliveItsNode) {
    ASSERT_TRUE(writer_->publish("acme/x", {}));
    const auto lasting = *writer_->subscribe("acme/x", {}, [](Subscription&) {});
    std::unique_ptr<Subscription> brief = *writer_->subscribe("acme/x", {}, [&](Subscription&) {
        brief.reset();
        loop_.stop();
    });
    loop_.run();
    EXPECT_FALSE(brief);
    writer_.reset();
    EXPECT_FALSE(lasting->next());
}

TEST_F(NodeTopics, WhatBreaksARuleIsRefusedAtOnce) {
    EXPECT_EQ(writer_->publish("acme//x", {}).error().code, Error::Code::invalid);
    EXPECT_EQ(writer_->publish("acme", std::vector<std::uint8_t>((16U << 20U) + 1)).error().code, Error::Code::invalid);
    EXPECT_EQ(writer_->publish("acme", {}, {.headers = {{"a b", ""}}}).error().code, Error::Code::invalid);
    EXPECT_EQ(writer_->publish("acme", {}, {.copies = 17}, [](const Status&) {}).error().code, Error::Code::invalid);
    const std::string reserved = writer_->id() + "#holders";
    EXPECT_NE(writer_->serve(reserved, echo_handler()).error().message.find("reserved"), std::string::npos);
    EXPECT_FALSE(writer_->serve_streams(reserved, echo_streams()));
}

}  // namespace
}  // namespace grapevine
