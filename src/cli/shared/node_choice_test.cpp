#include "cli/shared/node_choice.hpp"

#include <gtest/gtest.h>

namespace grapevine::apps {
namespace {

using Of = NodeSelector::Of;

host::NodeRecord node(const std::string& mesh, const std::string& type, const std::string& digits) {
    host::NodeRecord record;
    record.name = mesh + "." + type + "." + digits;
    record.id = digits + std::string(58, '0');
    record.mesh = mesh;
    record.type = type;
    return record;
}

const std::vector<host::NodeRecord> kRunning{node("mesh1", "broker", "aaaaaa"),  node("mesh1", "broker", "bbbbbb"),
                                             node("mesh1", "console", "cccccc"), node("mesh2", "broker", "dddddd"),
                                             node("mesh2", "gateway", "eeeeee"), node("mesh2", "gateway", "ffffff")};

std::string chosen(const NodeSelector& selector, const std::vector<host::NodeRecord>& running = kRunning) {
    const auto found = choose_node(running, selector);
    return found ? found->name : found.error().message;
}

TEST(NodeChoice, ANameAnIdOrWhatFitsOneOnly) {
    EXPECT_EQ(chosen({"status", "mesh1.broker.bbbbbb"}), "mesh1.broker.bbbbbb");
    EXPECT_EQ(chosen({"status", kRunning[4].id}), "mesh2.gateway.eeeeee");
    EXPECT_EQ(chosen({"status", "mesh2.broker"}), "mesh2.broker.dddddd");
    EXPECT_EQ(chosen({"status", ""}, {kRunning[1]}), "mesh1.broker.bbbbbb");
}

TEST(NodeChoice, AConsoleIsNotMeantUnlessItIsNamedOrAlone) {
    EXPECT_EQ(chosen({"status", ""}, {kRunning[1], kRunning[2]}), "mesh1.broker.bbbbbb");
    EXPECT_EQ(chosen({"status", ""}, {kRunning[2]}), "mesh1.console.cccccc");
    EXPECT_EQ(chosen({"status", "mesh1.console"}), "mesh1.console.cccccc");
}

TEST(NodeChoice, OfSeveralTheErrorSaysWhatToType) {
    EXPECT_EQ(chosen({"status", ""}),
              "5 nodes run here: say which one, as in `grapevine status --node mesh1.broker.aaaaaa`; there are "
              "mesh1.broker.aaaaaa, mesh1.broker.bbbbbb, mesh2.broker.dddddd, mesh2.gateway.eeeeee and 1 more");
    EXPECT_EQ(chosen({"debug cache", "mesh2.gateway"}),
              "'mesh2.gateway' matches several running nodes: say which one, as in `grapevine debug cache --node "
              "mesh2.gateway.eeeeee`; there are mesh2.gateway.eeeeee, mesh2.gateway.ffffff");
    EXPECT_EQ(choose_node(kRunning, {"status", ""}).error().code, base::ErrorCode::invalid);
}

TEST(NodeChoice, TwoWithOneKeyAreKnownByTheirDirectories) {
    std::vector<host::NodeRecord> clones{kRunning[0], kRunning[0]};
    clones[0].data_dir = "/one";
    clones[1].data_dir = "/two";
    EXPECT_EQ(
        chosen({"mesh trust", "mesh1.broker", Of::one_node, {}, "--to"}, clones),
        "'mesh1.broker' matches several running nodes: say which one, as in `grapevine mesh trust --to /one`; there "
        "are /one, /two");
    EXPECT_EQ(choose_node(clones, {"status", "/two"})->data_dir, "/two");
}

TEST(NodeChoice, WhatAnyNodeCanDoIsDoneByTheNearest) {
    EXPECT_EQ(chosen({"ping", "", Of::any_node, "mesh2.gateway.eeeeee"}), "mesh2.broker.dddddd");
    EXPECT_EQ(chosen({"ping", "", Of::any_node, "mesh1.broker.aaaaaa"}), "mesh1.broker.bbbbbb");
    EXPECT_EQ(chosen({"request", "", Of::any_node, "mesh3.broker"}), "mesh1.broker.aaaaaa");
    EXPECT_EQ(chosen({"request", "mesh2", Of::any_node, "mesh1.broker"}), "mesh2.broker.dddddd");
}

TEST(NodeChoice, WhatConcernsAMeshMustNotChooseTheMesh) {
    EXPECT_EQ(chosen({"pub", "mesh2", Of::any_node}), "mesh2.broker.dddddd");
    EXPECT_EQ(chosen({"pub", "", Of::any_node}, {kRunning[0], kRunning[1]}), "mesh1.broker.aaaaaa");
    EXPECT_NE(chosen({"pub", "", Of::any_node}).find("`grapevine pub --node mesh1`"), std::string::npos);
}

TEST(NodeChoice, WhereNothingFitsTheErrorSaysWhatThereIs) {
    const auto none = choose_node({}, {"ls", ""});
    ASSERT_FALSE(none);
    EXPECT_EQ(none.error().code, base::ErrorCode::not_found);
    EXPECT_NE(none.error().message.find("`grapevine node`"), std::string::npos);
    const auto other = choose_node(kRunning, {"ls", "mesh9\x1b"});
    ASSERT_FALSE(other);
    EXPECT_EQ(other.error().code, base::ErrorCode::not_found);
    EXPECT_NE(other.error().message.find("there are mesh1.broker.aaaaaa"), std::string::npos);
    EXPECT_EQ(other.error().message.find('\x1b'), std::string::npos);
}

}  // namespace
}  // namespace grapevine::apps
