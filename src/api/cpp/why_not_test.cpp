// Why a message does not arrive, through the public interface.

#include <optional>
#include <string>

#include <gtest/gtest.h>

#include <grapevine/grapevine.hpp>

#include "api/cpp/node_testing.hpp"

namespace grapevine {
namespace {

TEST(NodeWhyNot, TellsThatANodeHasLeft) {
    Loop loop;
    auto gateway = Node::start(loop, options("gateway"));
    ASSERT_TRUE(gateway) << gateway.error().message;
    auto broker = Node::start(loop, options("broker", {(*gateway)->ticket()}));
    ASSERT_TRUE(broker) << broker.error().message;
    const std::string name = (*broker)->name();
    std::optional<Delivery::Ending> ending;
    (*gateway)->on_event([&](const NodeEvent& event) {
        if (event.kind == NodeEvent::Kind::joined && event.name == name) (*broker)->shutdown([] {});
        if (event.kind != NodeEvent::Kind::left) return;
        const auto sent = (*gateway)->send("mesh1.broker", {}, {}, [&](const Delivery& delivery) {
            ending = delivery.ending;
            loop.stop();
        });
        ASSERT_TRUE(sent) << sent.error().message;
    });
    loop.after(kPatience, [&] { loop.stop(); });
    loop.run();
    EXPECT_EQ(ending, Delivery::Ending::no_such_node);
    EXPECT_TRUE((*gateway)->why_not(name).starts_with("it left ")) << (*gateway)->why_not(name);
    EXPECT_TRUE((*gateway)->why_not("mesh1.broker").starts_with("the last one, " + name + ", left "));
    EXPECT_EQ((*gateway)->why_not("mesh1.brokr"), "");
}

TEST(NodeWhyNot, ANodeThatHasNotJoinedCannotSayThatThereIsNoSuchNode) {
    Loop loop;
    const std::string gone = (*Node::start(loop, options("broker")))->ticket();
    auto node = Node::start(loop, options("gateway", {gone}));
    ASSERT_TRUE(node) << node.error().message;
    std::vector<Delivery::Ending> endings;
    const auto note = [&](const Delivery& delivery) {
        endings.push_back(delivery.ending);
        if (endings.size() == 2) loop.stop();
    };
    const auto unwanted = (*node)->send("mesh1.broker", {}, {}, note);
    ASSERT_TRUE((*node)->send("mesh1.broker", {}, {.deadline = std::chrono::milliseconds(100)}, note));
    (*node)->cancel(*unwanted);
    loop.run();
    EXPECT_EQ(endings, (std::vector{Delivery::Ending::cancelled, Delivery::Ending::unreachable}));
    EXPECT_TRUE((*node)->why_not("mesh1.broker").starts_with("this node is not in its mesh"));
}

}  // namespace
}  // namespace grapevine
