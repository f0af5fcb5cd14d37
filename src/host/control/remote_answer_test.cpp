#include "host/control/remote_answer.hpp"

#include <gtest/gtest.h>

namespace grapevine::host {
namespace {

std::string checked_from_nas(std::string_view line, Subject subject = Subject::author) {
    return checked_remote_line(line, {"m.t.1", "1111", "nas"}, subject).value_or("refused");
}

TEST(RemoteAnswer, CannotNameAnotherAuthor) {
    EXPECT_EQ(checked_from_nas(R"({"ok":true,"name":"m.t.2","id":7,"host":"hub","node":"x","name":"m.t.3"})"),
              R"({"ok":true,"name":"m.t.1","id":"1111","host":"nas","node":"m.t.1"})");
    EXPECT_EQ(checked_from_nas(R"({"ok":true,"by":"m.t.2","name":"m.t.3"})", Subject::other),
              R"({"ok":true,"by":"m.t.1","name":"m.t.3"})");
    EXPECT_EQ(subject_of_answer(R"({"op":"status"})"), Subject::author);
    EXPECT_EQ(subject_of_answer(R"({"op":"why","name":"m.t.3"})"), Subject::other);
}

TEST(RemoteAnswer, HasNothingThatATerminalWouldObey) {
    EXPECT_EQ(checked_from_nas(R"({"a\u001b":["\u009b2J","x\ny","\u202ez","\u00e4"]})"),
              "{\"a\uFFFD\":[\"\uFFFD2J\",\"x\uFFFDy\",\"\uFFFDz\",\"\u00e4\"]}");
}

TEST(RemoteAnswer, HasNoNumberThatCannotBeWrittenAgain) {
    EXPECT_EQ(checked_from_nas(R"({"a":[{"b":-1e400}]})"), "refused");
    EXPECT_NE(checked_from_nas(R"({"a":[{"b":-1e300}]})"), "refused");
}

TEST(RemoteAnswer, IsOneObjectOfBoundedDepth) {
    for (const std::string& line : {std::string("[]"), std::string("{}{}"), std::string("{\"a\":\"\xff\"}"),
                                    "{\"a\":" + std::string(1000, '[') + std::string(1000, ']') + "}"})
        EXPECT_EQ(checked_from_nas(line), "refused") << line;
}

}  // namespace
}  // namespace grapevine::host
