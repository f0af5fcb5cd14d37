#include "io/forward/dumbpipe.hpp"

#include <gtest/gtest.h>

namespace grapevine::io {
namespace {

// What the reader makes of an event, in words.
std::string told(DumbpipeReader& reader, quic::Event event) {
    const auto read = reader.read(event);
    if (!read) return "error: " + read.error().message;
    if (!*read) return "";
    if (const auto* bytes = std::get_if<stack::StreamBytes>(&**read))
        return base::to_text(bytes->data) + (bytes->fin ? "." : "");
    return std::holds_alternative<stack::StreamOver>(**read) ? "over" : "room";
}

quic::StreamData piped(std::string_view text, node::Last last = node::Last::no) {
    return {{}, {0}, base::to_bytes(text), last == node::Last::yes};
}

quic::Closed closed_by_peer(std::uint64_t code, std::string text = {}) {
    return {{}, {quic::CloseCause::application_remote, code, std::move(text)}};
}

TEST(Dumbpipe, TheGreetingIsDroppedWhereverItIsCut) {
    const std::string bytes = "hellohello";
    for (std::size_t cut = 0; cut <= bytes.size(); ++cut) {
        DumbpipeReader reader(quic::Origin::incoming);
        const std::string first = told(reader, piped(bytes.substr(0, cut)));
        EXPECT_EQ(reader.has_greeted(), cut >= 5);
        EXPECT_EQ(first + told(reader, piped(bytes.substr(cut), node::Last::yes)), "hello.") << cut;
    }
    DumbpipeReader dialler(quic::Origin::outgoing);
    EXPECT_EQ(told(dialler, piped("hello")), "hello");
}

TEST(Dumbpipe, AnythingElseIsAnError) {
    for (const quic::Event& event : std::initializer_list<quic::Event>{
             piped("help"), piped("hell", node::Last::yes), quic::StreamOpened{{}, {4}}, quic::StreamOpened{{}, {2}},
             quic::StreamReset{}, quic::StreamStopped{}, closed_by_peer(0)}) {
        DumbpipeReader reader(quic::Origin::incoming);
        EXPECT_TRUE(told(reader, event).starts_with("error")) << event.index();
    }
}

TEST(Dumbpipe, ACloseIsAnOrderlyEndOnlyAfterBothSidesHaveFinished) {
    DumbpipeReader half(quic::Origin::outgoing);
    told(half, piped("", node::Last::yes));
    DumbpipeReader whole = half;
    whole.on_finished();
    DumbpipeReader refused = whole, acknowledged = whole;
    EXPECT_EQ(told(half, closed_by_peer(0)), "error: closed at the other end");
    EXPECT_EQ(told(refused, closed_by_peer(2, "why")), "error: closed at the other end: why");
    EXPECT_EQ(told(whole, closed_by_peer(0)), "over");
    EXPECT_EQ(told(acknowledged, quic::StreamClosed{}), "over");
    EXPECT_EQ(told(acknowledged, closed_by_peer(2)), "");
}

}  // namespace
}  // namespace grapevine::io
