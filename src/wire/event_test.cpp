// The formats of event streams: names, batches, frames, cursors and files.

#include <gtest/gtest.h>

#include "base/encoding.hpp"
#include "wire/admission.hpp"
#include "wire/delivery.hpp"
#include "wire/event_cursor.hpp"
#include "wire/event_files.hpp"
#include "wire/event_frames.hpp"
#include "wire/event_holders.hpp"
#include "wire/generators_testing.hpp"
#include "wire/vectors_testing.hpp"

namespace grapevine::wire {
namespace {

LogId acme_log() {
    return {testing::key_of(1).id(), "acme"};
}

base::Bytes two_topic_batch() {
    BatchBuilder builder;
    builder.add("acme/secret/x", {}, base::as_bytes("hidden"));
    builder.add("acme/orders", {{"k", "v"}}, base::as_bytes("one"));
    builder.add("acme/secret/x", {}, {});
    return builder.seal(testing::key_of(1), {acme_log(), {7, 300}, 3, 5, 1'800'000'000'000}, {});
}

TEST(TopicNames, RulesAreNamed) {
    for (const char* good : {"acme", "acme/orders/eu", "a/B_c.d:e@f=g+h"})
        EXPECT_TRUE(check_topic(good)) << good;
    for (const char* bad :
         {"", "/a", "a/", "a//b", "Acme/x", "a/b c", "a/*", "a/\xc3\xa4", "a/1/2/3/4/5/6/7/8/9/0/1/2/3/4/5/6"})
        EXPECT_FALSE(check_topic(bad)) << bad;
    EXPECT_FALSE(check_topic("a/" + std::string(254, 'x')));
    EXPECT_EQ(check_pattern("a/**/b").error().message, "pattern 'a/**/b': '**' must be the last part");
    EXPECT_EQ(check_pattern("a/b*").error().message, "pattern 'a/b*': '*' and '**' must be whole parts");
}

// All patterns of up to three parts, against all topics of up to four.
TEST(TopicNames, CoveringAndOverlappingAgreeWithMatching) {
    const auto all = [](const std::vector<std::string>& parts, int depth) {
        std::vector<std::string> names = parts;
        for (std::size_t i = 0; i < names.size(); ++i)
            if (std::ranges::count(names[i], '/') + 1 < depth && !names[i].ends_with("**"))
                for (const std::string& part : parts)
                    names.push_back(names[i] + '/' + part);
        return names;
    };
    const auto topics = all({"a", "b", "c"}, 4);
    for (const std::string& one : all({"a", "b", "*", "**"}, 3)) {
        for (const std::string& other : all({"a", "b", "*", "**"}, 3)) {
            const auto in_both = [&](const std::string& topic) { return covers(one, topic) && covers(other, topic); };
            const auto is_extra = [&](const std::string& topic) { return !covers(one, topic) && covers(other, topic); };
            EXPECT_EQ(overlaps(one, other), std::ranges::any_of(topics, in_both)) << one << ' ' << other;
            EXPECT_EQ(covers(one, other), std::ranges::none_of(topics, is_extra)) << one << ' ' << other;
        }
    }
    EXPECT_TRUE(covers("a/**", "a") && covers("*/b", "a/b") && !covers("a/*", "a") && !covers("a/*", "a/b/c"));
}

TEST(EventBatch, HasOneFormForEver) {
    EXPECT_EQ(base::hex_encode(two_topic_batch()),
              "9b01018a88e3dd7409f195fd52db2d3cba5d72ca6709bf1d94121bf3748801b40f6f5c0461636d650000000000000007ac02"
              "03000000000000000580a0f1c2b134000201779014b6d676295425759605976373344b77e4aa1f6418924cb723df0148a182"
              "adeeef87e5cfc0ac02a5381861b0ee570b476776f99efb2f5cbab70881e0e7e6647508a51cba8850f50b80d19125062d8f6e"
              "56c7b60d7385ff388d5722dc610f2ee63eac20172315abdbad236ba40f85fb9457aeaa6a6c368d8e8c23d5bfe6782d59c9b6"
              "7ebdfcd2439c1dbd7b1636d1f4fdf22c86bcd252041f7067bd0be755b94d0b61636d652f6f7264657273010101016b017603"
              "6f6e652393fb96a23a9bfd1c0d61636d652f7365637265742f780200000668696464656e020000");
}

TEST(EventBatch, GivesItsEventsInOrderAndIsAuthenticOnlyAsItWasSigned) {
    const base::Bytes bytes = two_topic_batch();
    const Batch batch = *read_batch(bytes);
    const auto events = *read_events(batch, {{"**"}});
    ASSERT_EQ(events.size(), 3U);
    EXPECT_EQ(base::as_text(events[0].payload), "hidden");
    EXPECT_EQ(read_headers(events[1]), (EventHeaders{{"k", "v"}}));
    EXPECT_EQ(batch.previous_end(), (Position{5, 300}));
    EXPECT_TRUE(is_authentic(batch));
    for (std::size_t i = 0; i < bytes.size(); ++i) {
        base::Bytes changed = bytes;
        changed[i] ^= 1U;
        const auto read = read_batch(changed);
        EXPECT_FALSE(read && is_authentic(*read)) << i;
        EXPECT_FALSE(read_batch(base::ByteView(bytes).first(i))) << i;
    }
}

TEST(EventBatch, AnOmittedSectionShowsOnlyWhetherItMatches) {
    const base::Bytes whole = two_topic_batch();
    const base::Bytes bytes = filtered(*read_batch(whole), {{"acme/orders"}});
    EXPECT_EQ(base::as_text(bytes).find("secret"), std::string_view::npos);
    const Batch batch = *read_batch(bytes);
    EXPECT_TRUE(is_authentic(batch));
    for (const char* pattern : {"**", "acme/**", "*/secret/**", "acme/*/x", "acme/secret/x/**"})
        EXPECT_TRUE(omits(batch, {{pattern}})) << pattern;
    for (const char* pattern : {"acme/orders/**", "acme/*", "acme/secret/y", "acme/secret/x/*", "other/**", "acme"})
        EXPECT_FALSE(omits(batch, {{pattern}})) << pattern;
}

TEST(LogFrames, EachHasItsBytes) {
    const LogId log{{}, "a"};
    const Span span{{1, 2}, {1, 3}};
    const std::vector<LogFrame> frames{OpenLogs{ReaderRole::keeper, {"a/**"}, 1},
                                       Wake{},
                                       ReadLog{2, log, ReadStart{ReadStart::Kind::stored, 300}},
                                       StopRead{2},
                                       Survey{3},
                                       LogKept{"a", span},
                                       Park{},
                                       Woken{},
                                       LogListed{log, {span}, {1, 3}, CopyState::current, true},
                                       ListEnd{3, true},
                                       ReadBegin{2, {1, 2}},
                                       ReadBatch{2, {9, 9}},
                                       ReadSkip{2, span},
                                       ReadEnd{2, {1, 3}},
                                       Parked{true},
                                       LogsRefused{"no"},
                                       LogDescribed{log, 5, {{"a/b", 1, 2, 3}}, {{{}, ReaderRole::keeper, 4}}}};
    ASSERT_EQ(frames.size(), std::variant_size_v<LogFrame>);
    base::Bytes bytes;
    for (const LogFrame& frame : frames)
        append_frame(bytes, frame);
    EXPECT_EQ(base::hex_encode(bytes),
              "6108010104612f2a2a0162006327020000000000000000000000000000000000000000000000000000000000000000016101"
              "02ac026401026501036614016100000000000000010200000000000000010367006800694000000000000000000000000000"
              "0000000000000000000000000000000000000001610100000000000000010200000000000000010300000000000000010302"
              "016a0203016b0a020000000000000001026c030209096d13020000000000000001020000000000000001036e0a0200000000"
              "00000001036f01017003026e6f714e0000000000000000000000000000000000000000000000000000000000000000016105"
              "0103612f620102030100000000000000000000000000000000000000000000000000000000000000000104");
    LogFrameReader reader;
    reader.feed(bytes);
    for (const LogFrame& frame : frames)
        EXPECT_TRUE(**reader.next() == frame) << frame.index();
}

TEST(LogFrames, AReaderCannotSendALargeOne) {
    base::Bytes bytes;
    append_batch_frame(bytes, 1, base::Bytes(100'000));
    LogFrameReader reader(LogFrameReader::Batches::refused);
    reader.feed(base::ByteView(bytes).first(10));
    EXPECT_FALSE(reader.next());
}

TEST(EventCursor, KnowsWhatLiesBetweenItsSpans) {
    LogCursor log;
    log.add({{1, 0}, {1, 5}});
    log.add({{2, 5}, {2, 9}});
    EXPECT_EQ(log.missed_until({1, 8}), (Span{{1, 5}, {1, 8}}));
    EXPECT_FALSE(log.missed_until({1, 5}) || log.missed_until({2, 7}) || log.missed_until({2, 20}));
    log.add({{1, 5}, {1, 8}});
    EXPECT_FALSE(log.missed_until({1, 8}));
    for (std::uint64_t epoch = 3; epoch < 30; ++epoch)
        log.add({{epoch, 9}, {epoch, 10}});
    EXPECT_EQ(log.done.size(), kCursorSpansMax);
    EXPECT_EQ(log.position(), (Position{29, 10}));
}

TEST(EventCursor, IsRefusedIfDamagedOrOfAnotherPattern) {
    const Cursor cursor{"a/**", {ReadStart::Kind::stored, 5}, {{{{}, "a"}, {{{{}, {1, 2}}}, {1, 4}, 20'000}}}};
    const std::string text = cursor_text(cursor);
    EXPECT_EQ(text,
              "cursorvufp2jkefbzpoaiemexsukqcauaqaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaabmeaqaaaaaaaaaa"
              "aaaaaaaaaaaaaaaaicaaaaaaaaaaaacbfatqaq");
    EXPECT_EQ(*parse_cursor(text + "\n", "a/**"), cursor);
    EXPECT_EQ(parse_cursor(text, "b/**").error().message, "cursor: is of pattern 'a/**', not of 'b/**'");
    for (std::size_t size = 0; size < text.size(); ++size)
        EXPECT_FALSE(parse_cursor(text.substr(0, size), "a/**"));
}

TEST(EventFiles, NamesAndRecordsHaveOneForm) {
    const SegmentName name{{{}, "a"}, {1, 2}, true, 3, 4, 5};
    const std::string path =
        "a/" + std::string(64, '0') +
        "/0000000000000001-0000000000000002-0000000000000003-0000000000000004-0000000000000005.log";
    EXPECT_EQ(segment_path(name), path);
    EXPECT_EQ(parse_segment_path(path), name);
    EXPECT_FALSE(parse_segment_path(path + "~"));
    base::Bytes file;
    append_record(file, 7, base::as_bytes("batch"));
    EXPECT_EQ(base::hex_encode(file), "47564556fc5230080f23d9d7000000000000000500000000000000076261746368");
    const std::size_t size = file.size();
    append_record(file, 8, base::as_bytes("next"));
    EXPECT_EQ(scan_record(base::ByteView(file).first(size - 1), file.size()).kind, ScannedRecord::Kind::partial);
    file[size - 1] ^= 1U;
    EXPECT_EQ(scan_record(file, file.size()).kind, ScannedRecord::Kind::damaged);
    EXPECT_EQ(scan_record(file, file.size()).bytes, size);
}

TEST(HoldersPage, TheLargestFitsAReply) {
    const LogHolder holder{{}, std::string(63, 't'), ~std::uint64_t{0}, {{~std::uint64_t{0}}, {~std::uint64_t{0}}}};
    const HoldersPage page{{}, std::vector(kHoldersPageMax, holder), true};
    EXPECT_LE(encode(page).size(), kDeliverPayloadMax);
    EXPECT_EQ(*decode_holders_page(encode(page)), page);
}

TEST(TopicGrants, MakeATicketOfVersionTwoThatIsNoLargerThanOthers) {
    AdmissionTicket ticket{kTopicGrantsVersion,         "mesh1", {}, AdmissionUse::member, {}, 1'800'000'000, 1,
                           {{TopicRight::keep, "a/**"}}};
    EXPECT_EQ(open_ticket(sign_ticket(testing::key_of(1), ticket).envelope)->value, ticket);
    for (const char letter : {'b', 'c', 'd'})
        ticket.topics.push_back({TopicRight::keep, "b/" + std::string(200, letter)});
    EXPECT_FALSE(check(ticket));
    ticket.topics.clear();
    EXPECT_FALSE(check(ticket));
}

}  // namespace
}  // namespace grapevine::wire
