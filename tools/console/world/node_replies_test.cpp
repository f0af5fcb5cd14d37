#include "tools/console/world/node_replies.hpp"

#include <gtest/gtest.h>

#include "base/json.hpp"
#include "services/common/operation.hpp"
#include "tools/console/supervisor_socket.hpp"
#include "tools/console/world/world_testing.hpp"

namespace grapevine::console {
namespace {

using namespace testing;

std::string row(const std::string& more = "") {
    return R"({"id":")" + id_of(7).hex() + R"(","name":"m.t.7","mesh":"m","type":"t")" + more + "}";
}

std::string directory(const std::string& rows) {
    return R"({"ok":true,"name":"m.t.1","nodes":[)" + rows + "]}";
}

std::optional<MeshEvent> event(const std::string& text) {
    return decode_event(*base::parse_json_object("event", text));
}

TEST(NodeReplies, ARowOfADirectory) {
    const std::string other = id_of(8).hex();
    const auto rows = decode_directory(
        directory(row(R"(,"addrs":["127.0.0.1:5"],"neighbors":[")" + other +
                      R"("],"cpu_millicores":1,"memory_kib":2,"cpu_budget_millicores":3,"memory_budget_kib":4,)"
                      R"("sequence":5,"started_unix_ms":6,"messages_sent":7,"messages_received":8,"age_ms":900,)"
                      R"("known_via":"sync","suspected_by":[")" +
                      other + R"("],"later":true)")),
        start().now);
    ASSERT_TRUE(rows) << rows.error().message;
    ASSERT_EQ(rows->size(), 1U);
    const DirectoryRow& found = rows->front();
    EXPECT_EQ(found.id, id_of(7));
    EXPECT_EQ(found.digest.neighbors, std::vector{id_of(8)});
    EXPECT_EQ(found.digest.load, (Load{1, 3, 2, 4}));
    EXPECT_EQ(found.digest.sequence, 5U);
    EXPECT_EQ(found.digest.heard, start().now - std::chrono::milliseconds(900));
    EXPECT_EQ(found.digest.via, KnownVia::sync);
    EXPECT_EQ(found.suspected_by, std::vector{id_of(8)});
}

TEST(NodeReplies, WhatIsNoDirectoryIsAnError) {
    for (const std::string& bad :
         {std::string(), std::string("[]"), std::string(R"({"ok":true})"), std::string(R"({"nodes":{}})"),
          directory("1"), directory("{}"), directory(R"({"id":"x","name":"n","mesh":"m"})"),
          directory(R"({"id":")" + id_of(7).hex() + R"(","mesh":"m"})")}) {
        EXPECT_FALSE(decode_directory(bad, start().now)) << bad;
    }
    const std::string whole = directory(row());
    for (std::size_t size = 0; size < whole.size(); ++size)
        EXPECT_FALSE(decode_directory(whole.substr(0, size), start().now)) << size;
}

TEST(NodeReplies, Neighbors) {
    const auto found = decode_neighbors(R"({"ok":true,"neighbors":[{"id":")" + id_of(1).hex() +
                                        R"(","eager":true},{"id":")" + id_of(2).hex() + R"("}]})");
    ASSERT_TRUE(found);
    ASSERT_EQ(found->size(), 2U);
    EXPECT_TRUE((*found)[0].eager);
    EXPECT_FALSE((*found)[1].eager);
    const auto relayed =
        decode_neighbors(R"({"neighbors":[{"remote":"relay http://r/","rtt_us":7,"id":")" + id_of(1).hex() + R"("}]})");
    EXPECT_EQ(relayed->at(0).path, (LinkPath{"http://r/", 7}));
    EXPECT_FALSE(decode_neighbors(R"({"ok":true})"));
    EXPECT_FALSE(decode_neighbors(R"({"neighbors":[1]})"));
}

TEST(NodeReplies, Issues) {
    const auto found = decode_issues(
        R"({"ok":true,"health":{"issues":[{"code":"no_neighbor","severity":"critical","text":"alone","age_ms":7}]}})");
    ASSERT_TRUE(found);
    ASSERT_EQ(found->size(), 1U);
    EXPECT_EQ((*found)[0].code, "no_neighbor");
    EXPECT_EQ((*found)[0].severity, Severity::critical);
    EXPECT_TRUE(decode_issues(R"({"ok":true})")->empty()) << "of an older release";
    EXPECT_FALSE(decode_issues(R"({"health":{"issues":[1]}})"));
}

TEST(NodeReplies, Events) {
    const std::string id = id_of(7).hex(), by = id_of(8).hex();
    const auto died = event(R"({"event":"died","id":")" + id + R"(","name":"m.t.7","accusers":[")" + by + R"("]})");
    ASSERT_TRUE(died);
    EXPECT_EQ(died->kind, MeshEvent::Kind::died);
    EXPECT_EQ(died->who, std::vector{id_of(8)});
    const auto suspected =
        event(R"({"event":"suspected","id":")" + id + R"(","accuser":")" + by + R"(","reason":"silent"})");
    ASSERT_TRUE(suspected);
    EXPECT_EQ(suspected->who, std::vector{id_of(8)});
    EXPECT_EQ(suspected->detail, "silent");
    EXPECT_EQ(event(R"({"event":"mesh_gone","mesh":"n"})")->detail, "n");
    const auto invariant =
        event(R"({"event":"invariant_broken","kind":"timer","invariant":"64 a node","alive":65,"limit":64})");
    ASSERT_TRUE(invariant);
    EXPECT_EQ(invariant->name, "timer");
    EXPECT_EQ(invariant->detail, "65 'timer', allowed 64: 64 a node");
    EXPECT_FALSE(event(R"({"event":"updated","id":")" + id + R"("})"));
    EXPECT_FALSE(event(R"({"event":"died","id":"x"})"));
    EXPECT_FALSE(event("{}"));
}

TEST(NodeReplies, ProcessesOfTheSupervisor) {
    const auto row_of_list = decode_process(*base::parse_json_object(
        "row", R"({"name":"m.broker-2","mesh":"m","type":"broker","id":null,"pid":1,"state":"starting","how":null})"));
    ASSERT_TRUE(row_of_list);
    EXPECT_EQ(row_of_list->state, ProcessState::starting);
    EXPECT_EQ(row_of_list->id, "");
    EXPECT_EQ(row_of_list->event, "");
    const auto ended = decode_process(*base::parse_json_object(
        "event", R"({"event":"ended","name":"m.broker.ab","mesh":"m","id":"ab","how":"signal 9"})"));
    ASSERT_TRUE(ended);
    EXPECT_EQ(ended->state, ProcessState::ended);
    EXPECT_EQ(ended->text, "signal 9");
    EXPECT_FALSE(decode_process(*base::parse_json_object("event", R"({"event":"line","name":"m"})")));
}

TEST(NodeReplies, AnswersOfTheSupervisor) {
    EXPECT_TRUE(services::decode_control_answer("supervisor", R"({"ok":true,"nodes":[]})")->contains("nodes"));
    const auto refused = services::decode_control_answer(
        "supervisor", R"({"ok":false,"error":{"code":"exhausted","message":"256 run"},"nodes":[]})");
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error(), (base::Error{base::ErrorCode::exhausted, "256 run"}));
    EXPECT_EQ(services::decode_control_answer("supervisor", R"({"ok":false,"error":{"message":""}})").error().message,
              "supervisor: refused without a reason");
    for (const char* bad : {"", "{}", R"({"ok":1})", "[]"})
        EXPECT_FALSE(services::decode_control_answer("supervisor", bad)) << bad;
}

}  // namespace
}  // namespace grapevine::console
