#include "services/forward/dumbpipe.hpp"

#include <gtest/gtest.h>

namespace grapevine::services::forward {
namespace {

// What the reader makes of an event, in words.
std::string told(DumbpipeReader& reader, quic::Event event) {
    const auto read = reader.read(event);
    if (!read) return "error: " + read.error().message;
    if (!*read) return "";
    if (const auto* bytes = std::get_if<StreamBytes>(&**read))
        return base::to_text(bytes->data) + (bytes->fin ? "." : "");
    return std::holds_alternative<StreamOver>(**read) ? "over" : "room";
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
    for (const quic::Event& event :
         std::initializer_list<quic::Event>{piped("help"), piped("hell", node::Last::yes), quic::StreamReset{},
                                            quic::StreamStopped{}, closed_by_peer(0)}) {
        DumbpipeReader reader(quic::Origin::incoming);
        EXPECT_TRUE(told(reader, event).starts_with("error")) << event.index();
    }
}

// A peer that is stopped closes with code 0 too, however much of our data it has.
TEST(Dumbpipe, ACloseIsAFailureUntilAllIsAcknowledged) {
    DumbpipeReader reader(quic::Origin::outgoing);
    told(reader, piped("", node::Last::yes));
    EXPECT_EQ(told(reader, closed_by_peer(0)), "error: closed at the other end");
    EXPECT_EQ(told(reader, closed_by_peer(2, "why")), "error: closed at the other end: why");
    EXPECT_EQ(told(reader, quic::StreamClosed{}), "over");
    EXPECT_EQ(told(reader, closed_by_peer(2)), "");
}

}  // namespace
}  // namespace grapevine::services::forward
