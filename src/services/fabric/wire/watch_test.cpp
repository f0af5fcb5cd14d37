#include "services/fabric/wire/watch.hpp"

#include <gtest/gtest.h>

#include "base/wire/vectors_testing.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::wire {
namespace {

using base::EndpointId;
using testing::filled;
using testing::hex;

struct Vector {
    std::string name;
    WatchFrame frame;
    std::string bytes;  // Tag, length, payload.
};

std::vector<Vector> vectors() {
    const std::string id(64, '7');
    return {
        {"begin", WatchBegin{1, "mesh2", 30000}, "50 0a 01 05 6d65736832 b0ea01"},
        {"told", WatchEntry{300, hex("aabbcc")}, "51 06 ac02 03 aabbcc"},
        {"whole", WatchWhole{}, "52 00"},
        {"gone", WatchGone{filled<EndpointId>(0x77), WatchGoneCause::died}, "53 21 " + id + " 01"},
        {"beat", WatchBeat{}, "54 00"},
        {"mesh", WatchMesh{"mesh3", WatchMeshChange::gone}, "55 07 05 6d65736833 01"},
    };
}

TEST(Watch, FramesHaveTheirGoldenBytes) {
    for (const auto& v : vectors()) {
        EXPECT_EQ(encode(v.frame), hex(v.bytes)) << v.name;
        WatchFrameReader reader;
        reader.feed(hex(v.bytes));
        const auto read = reader.next();
        ASSERT_TRUE(read && *read) << v.name;
        EXPECT_TRUE(**read == v.frame) << v.name;
        EXPECT_TRUE(reader.at_boundary());
    }
}

TEST(Watch, EveryTruncationOfAPayloadIsAnError) {
    for (const auto& v : vectors()) {
        const base::Bytes whole = encode(v.frame);
        const base::ByteView payload = base::ByteView(whole).subspan(2);
        for (std::size_t size = 0; size < payload.size(); ++size) {
            const auto read = decode_watch_frame(whole.front(), payload.first(size));
            ASSERT_FALSE(read) << v.name << " " << size;
            EXPECT_FALSE(read.error().message.empty());
        }
    }
}

TEST(Watch, FieldsOfLaterVersionsAreIgnored) {
    for (const auto& v : vectors()) {
        base::Bytes whole = encode(v.frame);
        whole.push_back(0x55);
        const auto read = decode_watch_frame(whole.front(), base::ByteView(whole).subspan(2));
        ASSERT_TRUE(read) << v.name;
        EXPECT_TRUE(*read == v.frame) << v.name;
    }
}

std::string error_of(std::string_view frame) {
    const base::Bytes bytes = hex(frame);
    const auto read = decode_watch_frame(bytes.front(), base::ByteView(bytes).subspan(1));
    return read ? "" : read.error().message;
}

TEST(Watch, WhatBreaksARuleIsNamed) {
    EXPECT_EQ(error_of("4f"), "watch frame: unknown tag 79");
    EXPECT_NE(error_of("50 01 05 4d65736832 00").find("mesh: is not a mesh name"), std::string::npos);
    EXPECT_NE(error_of("55 05 6d65736833 02").find("change"), std::string::npos);
}

TEST(Watch, WhatLaterReleasesAddIsPassedOver) {
    WatchFrameReader reader;
    reader.feed(hex("56 01 00  50 08 02 05 6d65736832 00  53 21 " + std::string(64, '7') + "05"));
    EXPECT_EQ(**reader.next(), WatchFrame(WatchBegin{2, "mesh2", 0}));
    EXPECT_EQ(**reader.next(), WatchFrame(WatchGone{filled<EndpointId>(0x77), WatchGoneCause::stale}));
    EXPECT_EQ(reader.take_unknown(), 1U);
}

TEST(Watch, AFrameOverItsLimitIsRefusedBeforeItsBodyComes) {
    WatchFrameReader told;
    told.feed(hex("51 8112"));  // 2305
    ASSERT_FALSE(told.next());
    WatchFrameReader largest;
    largest.feed(encode(WatchEntry{4'294'967'295, base::Bytes(kSignedMessageMax, 1)}));
    EXPECT_TRUE(largest.next());
    WatchFrameReader beat;
    beat.feed(hex("54 8102"));
    EXPECT_FALSE(beat.next());
}

TEST(Watch, NamesAreTheLibrarysOwn) {
    const WatchTarget target{filled<EndpointId>(0xab), WatchSubject::meshes};
    const std::string name = watch_target(target);
    EXPECT_EQ(name, target.gateway.hex() + "#meshes");
    EXPECT_EQ(parse_watch_target(name), target);
    EXPECT_EQ(parse_watch_target(target.gateway.hex() + "#directory"),
              (WatchTarget{target.gateway, WatchSubject::directory}));
    EXPECT_FALSE(parse_watch_target("mesh2.gateway#directory")) << "reserved all the same";
    EXPECT_TRUE(is_watch_name("mesh2.gateway#directory") && is_watch_name(name));
    EXPECT_FALSE(is_watch_name("mesh2.gateway"));
}

}  // namespace
}  // namespace grapevine::wire
