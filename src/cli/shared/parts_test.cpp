// The parts of the command that need no process: tables, lines, views.

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "api/toolkit/version.hpp"
#include "cli/shared/node_view.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/stdio.hpp"
#include "cli/shared/terminal.hpp"
#include "cli/shared/text.hpp"
#include "platform/process/spawn_process.hpp"

namespace grapevine::apps {
namespace {

struct Split {
    std::vector<std::string> lines;
    int too_long = 0;

    void push(LineSplitter& splitter, std::string_view data) {
        splitter.push(data, [this](std::string_view line) { lines.emplace_back(line); }, [this] { ++too_long; });
    }
    void finish(LineSplitter& splitter) {
        splitter.finish([this](std::string_view line) { lines.emplace_back(line); }, [this] { ++too_long; });
    }
};

TEST(LineSplitter, JoinsPiecesAndKeepsEmptyLines) {
    LineSplitter splitter(8);
    Split split;
    split.push(splitter, "ab");
    split.push(splitter, "c\n\nde");
    split.finish(splitter);
    EXPECT_EQ(split.lines, (std::vector<std::string>{"abc", "", "de"}));
    EXPECT_EQ(split.too_long, 0);
}

TEST(LineSplitter, ALineMayEndAsOnWindows) {
    LineSplitter splitter(8);
    Split split;
    split.push(splitter, "a\rb\r");
    split.push(splitter, "\n\r\n");
    EXPECT_EQ(split.lines, (std::vector<std::string>{"a\rb", ""}));
}

TEST(LineSplitter, DropsAByteOrderMarkOnlyAtTheStart) {
    LineSplitter splitter(8);
    Split split;
    split.push(splitter, "\xef\xbb");
    split.push(splitter, "\xbfx\n\xef\xbb\xbfy\n");
    EXPECT_EQ(split.lines, (std::vector<std::string>{"x", "\xef\xbb\xbfy"}));
}

TEST(LineSplitter, SkipsALongLineWholeAndOnce) {
    LineSplitter splitter(4);
    Split split;
    split.push(splitter, "1234\n12345\nok\n123");
    split.push(splitter, "45678");
    split.push(splitter, "9\nend");
    split.finish(splitter);
    EXPECT_EQ(split.lines, (std::vector<std::string>{"1234", "ok", "end"}));
    EXPECT_EQ(split.too_long, 2);
}

TEST(Ids, AreReadFromTheAnswer) {
    const auto ids = decode_ids(R"({"ok":true,"nodes":[{"id":"aa","x":[1]},{"id":"bb"}],"neighbors":[]})", "nodes");
    ASSERT_TRUE(ids.has_value());
    EXPECT_EQ(*ids, (IdSet{"aa", "bb"}));
}

TEST(Ids, RefuseWhatIsNone) {
    for (const char* line : {"", "[]", "{}", R"({"nodes":1})", R"({"nodes":[1]})", R"({"nodes":[{"name":"x"}]})"})
        EXPECT_FALSE(decode_ids(line, "nodes").has_value()) << line;
}

TEST(Table, AlignsAndDropsWhatDoesNotFit) {
    Terminal terminal;
    terminal.columns = 20;
    const std::vector<Column> columns{{"NAME"}, {"LONG COLUMN", Align::left, 2}, {"N", Align::right}};
    const auto lines = table_lines(terminal, columns, {{{"a"}, {"x"}, {"10"}}, {{"bbbbb"}, {"y"}, {"5"}}});
    EXPECT_EQ(lines, (std::vector<std::string>{"NAME    N", "a      10", "bbbbb   5"}));
    terminal.columns = 40;
    EXPECT_EQ(table_lines(terminal, columns, {{{"a"}, {"x"}, {"10"}}})[1], "a     x            10");
}

TEST(Table, ColoursOnlyWhereAsked) {
    Terminal terminal;
    EXPECT_EQ(tinted(terminal, Tint::bad, "x"), "x");
    terminal.color = true;
    EXPECT_EQ(tinted(terminal, Tint::bad, "x"), "\x1b[31mx\x1b[0m");
}

TEST(Lines, AreCutByWhatIsSeen) {
    EXPECT_EQ(display_width("\x1b[31mab\x1b[0mc"), 3U);
    EXPECT_EQ(cut_to("abc", 3, ""), "abc");
    EXPECT_EQ(cut_to("abcd", 3, ""), "abc");
    EXPECT_EQ(cut_to("a\x1b[31mbcd\x1b[0me", 3, ""), "a\x1b[31mbc\x1b[0m");
    EXPECT_EQ(cut_to("\x1b[31mabc\x1b[0m", 3, ""), "\x1b[31mabc\x1b[0m");
}

TEST(Texts, AreShort) {
    EXPECT_EQ(short_number(0.0312), "0.031");
    EXPECT_EQ(short_number(12.34), "12.3");
    EXPECT_EQ(memory_text(6800), "6.64 MB");
    EXPECT_EQ(memory_text(0), "-");
    EXPECT_EQ(duration_text(950), "950 ms");
    EXPECT_EQ(duration_text(7'200'000), "2 h");
}

TEST(Query, ANodeOfAnotherReleaseIsNamed) {
    const base::Error refusal{base::ErrorCode::invalid, "request: unknown op 'health'; ls and stop exist"};
    const std::string own = cli::version_number();
    EXPECT_EQ(
        refused_by({{"name", "m.broker.239dc9"}, {"version", "99.0.0"}}, refusal).message,
        "m.broker.239dc9 runs grapevine 99.0.0, which does not know 'health'; this command is from grapevine " + own);
    EXPECT_EQ(refused_by({{"name", "m.broker.239dc9"}, {"version", own}}, refusal), refusal);
}

}  // namespace
}  // namespace grapevine::apps
