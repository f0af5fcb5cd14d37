// The C interface with real nodes. python/tests has more of it, through the Python package.

#include <array>
#include <set>
#include <thread>

#include <gmock/gmock.h>

#include "api/c/api_testing.hpp"
#include "platform/net/stream_io.hpp"

namespace grapevine::capi {
namespace {

using testing::HasSubstr;

TEST(CApi, ABadSettingIsNamed) {
    EXPECT_EQ(said(grapevine_start(nullptr, nullptr)), "2 node: is NULL");
    EXPECT_EQ(start_with({"type=t"}), "2 mesh: is required");
    EXPECT_EQ(start_with({"mesh"}), "2 settings: 'mesh' is not KEY=VALUE");
    EXPECT_EQ(start_with({"mesh=m", "type=\xff"}), "2 settings[1]: is not UTF-8");
    EXPECT_THAT(start_with({"mesh=m", "type=t", "sedes=x"}),
                HasSubstr("2 sedes: is not a setting; did you mean seeds?"));
    EXPECT_THAT(start_with({"mesh=m", "type=t", "zzz=x"}), HasSubstr("the settings are mesh, type"));
    EXPECT_THAT(start_with({"mesh=m", "type=t", "seeds=x"}), HasSubstr("2 seeds: "));
    EXPECT_THAT(start_with({"mesh=m", "type=t", "mesh=n"}), HasSubstr("2 mesh: more than 1"));
    EXPECT_EQ(start_with({"mesh=m", "type=t", "serve_relay=yes"}), "2 serve_relay: must be true or false");
}

TEST(CApi, ABadArgumentIsNamed) {
    TestNode node("a");
    EXPECT_EQ(said(grapevine_send(node.id, 1, nullptr, "", 0, nullptr)), "2 name: is NULL");
    EXPECT_EQ(said(grapevine_send(node.id, 1, "m.a", nullptr, 1, nullptr)), "2 data: is NULL");
    EXPECT_EQ(said(grapevine_publish(node.id, 1, "t/\xc0\x80", "", 0, nullptr)), "2 topic: is not UTF-8");
    EXPECT_THAT(said(grapevine_publish(node.id, 1, "t/a", "", SIZE_MAX, nullptr)), HasSubstr("more than 16 MiB"));
    EXPECT_EQ(said(grapevine_receive(node.id, 0, nullptr)), "2 batch: is NULL");

    grapevine_handle service = 0;
    ASSERT_EQ(said(grapevine_serve(node.id, 1, "", nullptr, &service)), "");
    EXPECT_EQ(code_in(grapevine_serve(node.id, 1, "", nullptr, &service)), GRAPEVINE_BUSY);
    EXPECT_THAT(said(grapevine_read(node.id, 1, service)), HasSubstr("another kind"));
    EXPECT_EQ(code_in(grapevine_close(TestNode("b").id, service)), GRAPEVINE_CLOSED);
    EXPECT_EQ(said(grapevine_close(node.id, service)), "");
    EXPECT_THAT(said(grapevine_close(node.id, service)), HasSubstr("8 handle "));
    EXPECT_EQ(said(grapevine_stop(node.id)), "");
    EXPECT_THAT(said(grapevine_stop(node.id)), HasSubstr("8 node "));
}

TEST(CApi, OptionsMayBeOfAnOlderOrANewerRelease) {
    TestNode node("a");
    struct {
        grapevine_send_options known;
        std::uint64_t added;
    } newer{{sizeof newer, 1, 0, nullptr}, 0};
    EXPECT_EQ(said(grapevine_send(node.id, 1, "m.a", "", 0, &newer.known)), "");
    newer.added = 1;
    EXPECT_THAT(said(grapevine_send(node.id, 1, "m.a", "", 0, &newer.known)), HasSubstr("does not know"));
    newer.known = {offsetof(grapevine_send_options, traceparent), 1, 0, "\xff"};
    EXPECT_EQ(said(grapevine_send(node.id, 1, "m.a", "", 0, &newer.known)), "");
    newer.known.size = 0;
    EXPECT_THAT(said(grapevine_send(node.id, 1, "m.a", "", 0, &newer.known)), HasSubstr("2 options.size: "));
}

TEST(CApi, ARequestIsAnsweredOnceAndCarriesItsTrace) {
    TestNode server("server");
    grapevine_handle service = 0;
    ASSERT_EQ(said(grapevine_serve(server.id, 5, "", nullptr, &service)), "");
    TestNode client("client", {server.seed()});
    const char* trace = "00-0102030405060708090a0b0c0d0e0f10-0102030405060708-01";
    const grapevine_send_options options{sizeof options, 60'000, 0, trace};
    ASSERT_EQ(said(grapevine_request(client.id, 7, "m.server", "a\0b", 3, &options)), "");

    const Item message = server.next();
    EXPECT_EQ(message.tag, 5U);
    EXPECT_EQ(message.data, std::string("a\0b", 3));
    EXPECT_EQ(message.flags, GRAPEVINE_IS_REQUEST);
    EXPECT_EQ(message.peer, client.list(grapevine_self).at(0).peer);
    EXPECT_EQ(message.fields, (Headers{{"traceparent", trace}}));
    EXPECT_EQ(said(grapevine_answer(server.id, message.handle, GRAPEVINE_OK, "c", 1)), "");
    EXPECT_EQ(code_in(grapevine_answer(server.id, message.handle, GRAPEVINE_OK, "d", 1)), GRAPEVINE_CLOSED);

    const Item done = client.next();
    EXPECT_EQ(std::tuple(done.kind, done.tag, done.code, done.data), std::tuple(GRAPEVINE_DONE, 7U, 0U, "c"));
    int descriptor = -1;
    ASSERT_EQ(said(grapevine_descriptor(client.id, &descriptor)), "");
    EXPECT_FALSE(io::wait_for({descriptor}, std::chrono::milliseconds(0)));
}

// Invariant 1, with operations of each kind that cannot end by themselves.
TEST(CApi, EveryOperationEndsOnceBeforeTheNodeHasStopped) {
    TestNode node("a");
    grapevine_handle service = 0;
    grapevine_handle subscription = 0;
    ASSERT_EQ(said(grapevine_serve(node.id, 0, "", nullptr, &service)), "");
    ASSERT_EQ(said(grapevine_subscribe(node.id, "other/**", nullptr, &subscription)), "");
    const grapevine_publish_options copied{sizeof copied, nullptr, 0, 1};
    std::uint64_t tags = 0;
    ASSERT_EQ(said(grapevine_read(node.id, ++tags, subscription)), "");
    ASSERT_EQ(said(grapevine_publish(node.id, ++tags, "t/a", "", 0, &copied)), "");
    std::uint32_t refusal = 0;
    while ((refusal = code_in(grapevine_send(node.id, tags + 1, "m.a", "", 0, nullptr))) == 0)
        ++tags;
    EXPECT_EQ(refusal, GRAPEVINE_AGAIN);
    EXPECT_EQ(tags, 2U + 4096U);
    ASSERT_EQ(said(grapevine_leave(node.id)), "");

    std::set<std::uint64_t> ended;
    for (Item item = node.next(); item.kind != GRAPEVINE_STOPPED; item = node.next())
        EXPECT_TRUE(item.kind != GRAPEVINE_DONE || ended.insert(item.tag).second);
    EXPECT_EQ(ended.size(), tags);
    EXPECT_EQ(node.next().kind, GRAPEVINE_STOPPED);
    EXPECT_EQ(code_in(grapevine_send(node.id, 1, "m.a", "", 0, nullptr)), GRAPEVINE_CLOSED);
}

TEST(CApi, ThreadsShareANodeAndStoppingWakesThem) {
    constexpr int kThreads = 4;
    constexpr int kEach = 500;
    TestNode node("a");
    std::atomic<int> stored = 0;
    std::vector<std::jthread> threads;
    for (int thread = 0; thread < kThreads; ++thread) {
        threads.emplace_back([&] {
            for (int i = 0; i < kEach; ++i)
                EXPECT_EQ(said(grapevine_publish(node.id, 1, "t/a", "x", 1, nullptr)), "");
            for (grapevine_batch* batch = nullptr; code_in(grapevine_receive(node.id, -1, &batch)) == 0;)
                for (const Item& item : unpack(batch))
                    if (item.kind == GRAPEVINE_DONE && item.code == GRAPEVINE_OK && ++stored == kThreads * kEach)
                        EXPECT_EQ(said(grapevine_stop(node.id)), "");
        });
    }
    threads.clear();
    EXPECT_EQ(stored, kThreads * kEach);
}

}  // namespace
}  // namespace grapevine::capi
