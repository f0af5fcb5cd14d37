// The formats of event streams: names, batches, frames, cursors and files.

#include <gtest/gtest.h>

#include "base/encoding.hpp"
#include "base/wire/vectors_testing.hpp"
#include "kernel/wire/generators_testing.hpp"
#include "services/admission/wire/admission.hpp"
#include "services/delivery/wire/delivery.hpp"
#include "services/topics/wire/event_cursor.hpp"
#include "services/topics/wire/event_files.hpp"
#include "services/topics/wire/event_frames.hpp"
#include "services/topics/wire/event_holders.hpp"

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
    return builder.seal(testing::key_of(1), {acme_log(), {7, 300}, 3, 5, 1'800'000'000'000});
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
              "0000000000000007ac020301000000000000000580a0f1c2b134445581c57b2d7f4f725eb009e0b54c130715d55fa6584e5b"
              "e76f18df569f69c242b5af4e7c391c956cbbb4a2e5503ac842dff6e342e6f91117c94562f76af4090200200b61636d652f6f"
              "72646572730101016b0176036f6e6500017067bd0be755b94d00240d61636d652f7365637265742f7800000668696464656e"
              "020000000293fb96a23a9bfd1c");
}

TEST(EventBatch, GivesItsEventsInOrderAndIsAuthenticOnlyAsItWasSigned) {
    const base::Bytes bytes = two_topic_batch();
    const Batch batch = *read_batch(acme_log(), bytes);
    const auto events = *read_events(batch, {{"**"}});
    ASSERT_EQ(events.size(), 3U);
    EXPECT_EQ(base::as_text(events[0].payload), "hidden");
    EXPECT_EQ(read_headers(events[1]), (EventHeaders{{"k", "v"}}));
    EXPECT_EQ(batch.previous_end(), (Position{5, 300}));
    EXPECT_TRUE(is_authentic(batch));
    EXPECT_FALSE(is_authentic(*read_batch({testing::key_of(2).id(), "acme"}, bytes)));
    for (std::size_t i = 0; i < bytes.size(); ++i) {
        base::Bytes changed = bytes;
        changed[i] ^= 1U;
        const auto read = read_batch(acme_log(), changed);
        EXPECT_FALSE(read && is_authentic(*read)) << i;
        EXPECT_FALSE(read_batch(acme_log(), base::ByteView(bytes).first(i))) << i;
    }
}

TEST(EventBatch, AnOmittedSectionShowsOnlyWhetherItMatches) {
    const base::Bytes whole = two_topic_batch();
    const base::Bytes bytes = filtered(*read_batch(acme_log(), whole), {{"acme/orders"}});
    EXPECT_EQ(base::as_text(bytes).find("secret"), std::string_view::npos);
    const Batch batch = *read_batch(acme_log(), bytes);
    EXPECT_TRUE(is_authentic(batch));
    for (const char* pattern : {"**", "acme/**", "*/secret/**", "acme/*/x", "acme/secret/x/**"})
        EXPECT_TRUE(omits(batch, {{pattern}})) << pattern;
    for (const char* pattern : {"acme/orders/**", "acme/*", "acme/secret/y", "acme/secret/x/*", "other/**", "acme"})
        EXPECT_FALSE(omits(batch, {{pattern}})) << pattern;
}

TEST(LogFrames, EachHasItsBytes) {
    const LogId log{{}, "a"};
    const Span span{{1, 2}, {1, 3}};
    const std::vector<LogFrame> frames{
        OpenLogs{ReaderRole::keeper, {"a/**"}, 1},
        Wake{},
        ReadLog{2, log, ReadStart{7, 300}},
        StopRead{2},
        Survey{3},
        LogKept{"a", span, {{"a/b"}, {1, 3}}, {span}},
        Park{},
        Woken{},
        LogListed{log, {span}, {1, 3}, CopyState::current, true, 2, {1, 1}, {span}, {}, 7},
        ListEnd{3, true, {{}}},
        ReadBegin{2, {1, 2}},
        ReadBatch{2, {9, 9}},
        ReadSkip{2, span},
        ReadEnd{2, {1, 3}},
        Parked{true},
        LogsRefused{"no"},
        LogDescribed{log, 5, {{"a/b", 1, 2, 3}}, {{{}, ReaderRole::keeper, 4}}, {1, 2, 3, 4}},
        ReadTicket{2, {8}},
        Leaving{},
        HandedOver{},
        HolderListed{{}, 1, 2, 3, "s"},
        JoinGroup{"g", "a/**", {7, 8}, 9, 5, true, 6},
        ManageGroups{GroupAction::rewind, "a/**", "g", {7, 8}},
        ShareGroups{},
        GroupAnswer{GroupVerdict::elsewhere, "no", {}, 6},
        GroupSlots{4},
        GroupEvent{2, 1, log, {1, 2}, 7, "a/b", {{"h", "v"}}, {9}},
        GroupAck{2, GroupOutcome::failed, "no"},
        GroupRevoke{2, true},
        GroupGap{log, span, 1},
        GroupCaughtUp{3},
        GroupDescribed{"g", "a/**", 1, false, 2, 3, 4, {{}}, true, 5},
        AskGroup{"g", "a/**", true},
        GroupStatePart{true, {9}},
        ReadLast{2, log, {1, 2}, 7}};
    ASSERT_EQ(frames.size(), std::variant_size_v<LogFrame>);
    base::Bytes bytes;
    for (const LogFrame& frame : frames)
        append_frame(bytes, frame);
    EXPECT_EQ(base::hex_encode(bytes),
              "6108010104612f2a2a0162006327020000000000000000000000000000000000000000000000000000000000000000016101"
              "07ac026401026501036635016100000000000000010200000000000000010301"
              "03612f6200000000000000010301000000000000000102000000000000000103"
              "67006800695e00000000000000000000000000"
              "0000000000000000000000000000000000000001610100000000000000010200000000000000010300000000000000010302"
              "01070200000000000000010101000000000000000102000000000000000103"
              "6a2303010100000000000000000000000000000000000000000000000000000000000000006b0a"
              "020000000000000001026c030209096d13020000000000000001020000000000000001036e0a020000000000000001036f01"
              "017003026e6f715200000000000000000000000000000000000000000000000000000000000000000161050103612f620102"
              "03010000000000000000000000000000000000000000000000000000000000000000010401020304720202087300740101"
              "752500000000000000000000000000000000000000000000000000000000000000000102030173"
              "760d016704612f2a2a070809050106770a016704612f2a2a0708017800792501026e6f00000000000000000000000000000000"
              "00000000000000000000000000000000067a01047b380000000000000000000000000000000000000000000000000000000000"
              "000000016100000000000000010202010703612f620101680176097c050201026e6f7d0202017e3500000000000000000000"
              "000000000000000000000000000000000000000000000161000000000000000102000000000000000103017f0103802f0167"
              "04612f2a2a01000203040100000000000000000000000000000000000000000000000000000000000000000105810801670461"
              "2f2a2a0182020109"
              "832d020000000000000000000000000000000000000000000000000000000000000000016100000000000000010207");
    LogFrameReader reader;
    reader.feed(bytes);
    for (const LogFrame& frame : frames)
        EXPECT_TRUE(**reader.next() == frame) << frame.index();
}

TEST(LogFrames, AListingEndsWithWhatIsRetained) {
    const LogListed listed{.log = {{}, "a"},
                           .spans = {},
                           .end = {},
                           .retained = {{1, 3}, 9, {{}, {1, 2}}, true, {1, 1}, {{1, 2}, {1, 4}}}};
    base::Bytes bytes;
    append_frame(bytes, listed);
    EXPECT_TRUE(
        base::hex_encode(bytes).ends_with("0000000000000001030900000000000000000000000000000000010201"
                                          "000000000000000101000000000000000102000000000000000104"));
    EXPECT_TRUE(*decode_log_frame(bytes[0], base::ByteView(bytes).subspan(2)) == LogFrame(listed));
}

TEST(LogFrames, AReaderCannotSendALargeOne) {
    base::Bytes bytes;
    append_batch_frame(bytes, 1, base::Bytes(100'000));
    LogFrameReader reader(LogFrameReader::Batches::refused);
    reader.feed(base::ByteView(bytes).first(10));
    EXPECT_FALSE(reader.next());
}

TEST(EventCursor, KeepsNoAgeAndATimeOnlyWhileItIsNew) {
    const auto start_after = [](const Cursor& cursor) { return parse_cursor(cursor_text(cursor), "a")->start; };
    EXPECT_EQ(start_after({"a", ReadStart::ago(5)}), ReadStart());
    EXPECT_EQ(start_after({"a", ReadStart::at_time(5)}), ReadStart::at_time(5));
    EXPECT_EQ(start_after({"a", ReadStart::at_time(5), {}, false}), ReadStart());
}

TEST(EventCursor, IsRefusedIfDamagedOrOfAnotherPattern) {
    const Cursor cursor{"a/**", ReadStart::at_time(5), {{{{}, "a"}, {RunSet({{}, {1, 2}}), {1, 4}, 20}}}};
    const std::string text = cursor_text(cursor);
    EXPECT_EQ(text,
              "cursorqftjtxsdl3y6yaiemexsukqbauaqaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaabmeaqaaaaaiaaaa"
              "aaaaaaaaicaecbiaaa");
    EXPECT_EQ(*parse_cursor(text + "\n", "a/**"), cursor);
    EXPECT_EQ(parse_cursor(text, "b/**").error().message, "cursor: is of pattern 'a/**', not of 'b/**'");
    for (std::size_t size = 0; size < text.size(); ++size)
        EXPECT_FALSE(parse_cursor(text.substr(0, size), "a/**"));
}

TEST(EventFiles, NamesHaveOneForm) {
    using enum SegmentName::Kind;
    const LogId log{{}, "a"};
    for (const auto& [name, file] :
         {std::pair(SegmentName{open, 1, {9, 2}, 2}, "0000000000000001-9-2.open"),
          {{sealed, 1, {9, 2}, 3, 8, 4, 5, 26, true}, "0000000000000001-9-2-3-8-4-5-1a-1.log"},
          {{expired, 0, {9, 3}, 3, 0, 4, 6, 0, false, {8, 5}}, "0000000000000000-9-3-4-6-8-5.expired"},
          {{expired, 0, {9, 3}, 3, 0, 4, 6, 7, false, {}, {9, 2}}, "0000000000000000-9-3-4-6-0-0-7-9-2.expired"}}) {
        const std::string path = "a/" + std::string(64, '0') + '/' + file;
        EXPECT_EQ(segment_path(log, name), path);
        EXPECT_EQ(parse_segment_path(path), std::pair(log, name));
        EXPECT_FALSE(parse_segment_path(path + "~"));
    }
}

TEST(EventFiles, ARecordHasOneFormAndBelongsToItsLog) {
    const LogId log{{}, "a"};
    base::Bytes file;
    append_record(file, log, RecordKind::batch, 7, base::as_bytes("batch"));
    EXPECT_EQ(base::hex_encode(file), "4756452a5baf3e000000050000000000076261746368");
    const std::size_t size = file.size();
    append_record(file, log, RecordKind::ticket, 8, base::as_bytes("next"));
    EXPECT_EQ(scan_record(log, base::ByteView(file).first(size - 1), file.size()).kind, ScannedRecord::Kind::partial);
    EXPECT_EQ(scan_record({{}, "b"}, file, file.size()).kind, ScannedRecord::Kind::damaged);
    for (std::size_t i = 0; i < size; ++i) {
        file[i] ^= 1U;
        EXPECT_EQ(scan_record(log, file, file.size()).kind, ScannedRecord::Kind::damaged) << i;
        EXPECT_EQ(scan_record(log, file, file.size()).bytes, size) << i;
        file[i] ^= 1U;
    }
}

TEST(EventFiles, ALoneReadingTakes150BytesAtMost) {
    BatchBuilder builder;
    builder.add("acme/temp/1", {}, base::Bytes(19));
    EXPECT_LE(
        kRecordHeadBytes + builder.seal(testing::key_of(1), {acme_log(), {7, 100'000}, 1, 7, 1'800'000'000'000}).size(),
        150U);
}

TEST(EventFiles, TheStateHasOneForm) {
    const EventState state{5,
                           300,
                           {{{}, {{3}, true, {4}}}},
                           {{{{}, "a"}, {RunSet({{1, 2}, {1, 3}, 1}), {1, 1}, 8, 9, {{"a/c"}, {1, 3}}, {1, 2}}}},
                           {"a/b"},
                           {"**"},
                           7,
                           {"a/d"},
                           {{{}, {6, {{{{}, "b"}, {{{{1, 0}, {1, 4}}}, {1, 5}}}}}}}};
    base::Bytes bytes = encode(state);
    EXPECT_EQ(base::hex_encode(bytes),
              "e939a74ef7a7064205ac02010000000000000000000000000000000000000000000000000000000000000000000000000000"
              "0003010401000000000000000000000000000000000000000000000000000000000000000001610100000000000000010201"
              "00000000000000010108090103612f6300000000000000010300000000000000010200"
              "0000000000000000000103612f6201022a2a070103612f6401"
              "0000000000000000000000000000000000000000000000000000000000000000060100000000000000000000000000000000"
              "00000000000000000000000000000000016201000000000000000100000000000000000104000000000000000105");
    EXPECT_EQ(*decode_event_state(bytes), state);
    bytes.back() ^= 1U;
    EXPECT_FALSE(decode_event_state(bytes));
}

TEST(EventFiles, AnIndexHasOneFormAndPointsIntoItsSegment) {
    SegmentIndex index{100, {8}, {{"a/b", {{1, 3}, 60, 40}}}};
    EXPECT_EQ(base::hex_encode(encode(index)).substr(16), "6401080103612f620000000000000001033c28");
    EXPECT_TRUE(*decode_segment_index(encode(index)) == index);
    --index.segment_bytes;
    EXPECT_FALSE(decode_segment_index(encode(index)));
}

TEST(EventJournal, SkipsATornRecord) {
    const JournalEntry entry{9, {{}, "a"}, {RunSet({{1, 2}, {1, 3}, 1}), {1, 1}, 8, 9, {}, {}, {{{}, {1, 1}}}}};
    const base::Bytes record = encode(entry);
    base::Bytes file(record.begin(), record.end() - 5);
    file.insert(file.end(), record.begin(), record.end());
    EXPECT_EQ(read_journal(file), std::vector{entry});
}

TEST(HoldersPage, ItsNameIsReservedAsThoseOfWatchesAre) {
    EXPECT_TRUE(is_reserved_name(holders_target({})) && is_reserved_name("mesh2.gateway#directory"));
}

TEST(HoldersPage, TheLargestFitsAReply) {
    const TenantSet all{~std::uint64_t{0}};
    const LogHolder holder{{}, std::string(63, 't'), ~std::uint64_t{0}, {all, all, 0, all}};
    const HoldersPage page{{}, std::vector(kHoldersPageMax, holder), true};
    EXPECT_LE(encode(page).size(), kDeliverPayloadMax);
    EXPECT_EQ(*decode_holders_page(encode(page)), page);
}

TEST(TopicGrants, MustFitATicket) {
    AdmissionTicket ticket{"mesh1", {}, AdmissionUse::member, {}, 1'800'000'000, 1, {{TopicRight::keep, "a/**"}}};
    EXPECT_EQ(open_ticket(sign_ticket(testing::key_of(1), ticket).envelope)->value, ticket);
    for (const char letter : {'b', 'c', 'd'})
        ticket.topics.push_back({TopicRight::keep, "b/" + std::string(200, letter)});
    EXPECT_FALSE(check(ticket));
}

}  // namespace
}  // namespace grapevine::wire
