#include "net/relay/websocket.hpp"

#include <string>

#include <gtest/gtest.h>

#include "base/encoding.hpp"
#include "base/rng.hpp"

namespace grapevine::relay {
namespace {

base::Bytes unhex(std::string_view digits) {
    return *base::hex_decode(digits);
}

// All messages of `stream`, which comes in pieces of `piece` bytes; "error: ..." at the end if it is broken.
std::vector<std::string> messages_of(WebSocketReads from, base::Bytes stream, std::size_t piece,
                                     std::size_t payload_max = 70'000) {
    WebSocketReader reader(from, payload_max);
    std::vector<std::string> out;
    for (std::size_t at = 0; at < stream.size(); at += piece) {
        reader.put(std::span<std::uint8_t>(stream).subspan(at, std::min(piece, stream.size() - at)));
        while (true) {
            const auto message = reader.next();
            if (!message) {
                out.push_back("error: " + message.error().message);
                return out;
            }
            if (!*message) break;
            const auto opcode = static_cast<unsigned>((*message)->opcode);
            out.push_back(std::to_string(opcode) + ' ' + base::to_text((*message)->payload));
        }
        reader.finish();
    }
    return out;
}

TEST(WebSocket, ReadsTheExamplesOfTheStandard) {  // RFC 6455, section 5.7, as binary.
    using Texts = std::vector<std::string>;
    EXPECT_EQ(messages_of(WebSocketReads::servers, unhex("820548656c6c6f"), 99), Texts{"2 Hello"});
    EXPECT_EQ(messages_of(WebSocketReads::clients, unhex("828537fa213d7f9f4d5158"), 99), Texts{"2 Hello"});
    EXPECT_EQ(messages_of(WebSocketReads::servers,
                          unhex("020348656c"
                                "89016180026c6f"),
                          99),
              (Texts{"9 a", "2 Hello"}));
}

TEST(WebSocket, RefusesWhatIsNotAllowed) {
    const auto error = [](std::string_view bytes) {
        const auto out = messages_of(WebSocketReads::servers, unhex(bytes), 99, 200);
        return out.empty() ? std::string() : out.back();
    };
    EXPECT_EQ(error("828137fa213d7f"), "error: WebSocket frame: a server must not mask");
    EXPECT_EQ(error("8100"), "error: WebSocket frame: has text, and only binary messages are taken");
    EXPECT_EQ(error("c200"), "error: WebSocket frame: uses an extension");
    EXPECT_EQ(error("8300"), "error: WebSocket frame: opcode 3 is unknown");
    EXPECT_EQ(error("8000"), "error: WebSocket frame: a continuation frame without a message");
    EXPECT_EQ(error("02006200"), "error: WebSocket frame: uses an extension");
    EXPECT_EQ(error("02008200"), "error: WebSocket frame: a message begins within another");
    EXPECT_EQ(error("0900"), "error: WebSocket frame: a control frame is fragmented or too long");
    EXPECT_EQ(error("827e00c9"), "error: WebSocket frame: has 201 bytes, at most 200");
    EXPECT_EQ(error("827f00000000ffffffff"), "error: WebSocket frame: has 4294967295 bytes, at most 200");
    EXPECT_EQ(error("827e0005"), "error: WebSocket frame: its length is not in the shortest encoding");
    EXPECT_EQ(messages_of(WebSocketReads::clients, unhex("8201"), 99).back(),
              "error: WebSocket frame: a client must mask");
}

TEST(WebSocket, AMessageInFragmentsHasTheSameLimit) {
    base::Bytes stream{0x02, 100};
    stream.resize(102, 'a');
    base::Bytes more{0x80, 101};
    more.resize(103, 'b');
    stream.insert(stream.end(), more.begin(), more.end());
    EXPECT_EQ(messages_of(WebSocketReads::servers, stream, 99, 200).back(),
              "error: WebSocket frame: a message has more than 200 bytes");
    EXPECT_EQ(messages_of(WebSocketReads::servers, stream, 99, 201).back().size(), 203U);
}

TEST(WebSocket, PiecesMakeNoDifference) {
    base::Rng rng(7);
    base::Bytes stream;
    for (const std::size_t size : {0U, 1U, 125U, 126U, 127U, 65535U, 65536U, 3000U}) {
        base::Bytes payload(size, 0);
        rng.fill(payload);
        append_masked(WebSocketOpcode::binary, base::ByteView(payload).first(size / 3),
                      base::ByteView(payload).subspan(size / 3), {1, 2, 3, 4}, stream);
    }
    const auto whole = messages_of(WebSocketReads::clients, stream, stream.size());
    ASSERT_EQ(whole.size(), 8U);
    for (const std::size_t piece : {1U, 2U, 13U, 4096U, 65536U})
        EXPECT_EQ(messages_of(WebSocketReads::clients, stream, piece), whole) << piece;
}

TEST(WebSocket, AClientsMessageIsSentOnFromItsPlace) {
    for (const std::size_t size : {0U, 125U, 126U, 65535U, 65536U}) {
        const std::string text(size, 'x');
        base::Bytes stream;
        append_masked(WebSocketOpcode::binary, {}, base::as_bytes(text), {9, 8, 7, 6}, stream);
        WebSocketReader reader(WebSocketReads::clients, 70'000);
        reader.put(stream);
        const auto message = reader.next();
        ASSERT_TRUE(message && *message);
        const base::ByteView frame = frame_in_place(**message);
        EXPECT_GE(frame.data(), stream.data());
        base::Bytes expected;
        append_unmasked(WebSocketOpcode::binary, base::as_bytes(text), expected);
        EXPECT_TRUE(std::equal(frame.begin(), frame.end(), expected.begin(), expected.end())) << size;
    }
}

TEST(WebSocket, MemoryFollowsWhatCameAndIsGivenBack) {
    WebSocketReader reader(WebSocketReads::servers, 65536);
    base::Bytes begin = unhex("827f0000000000010000");  // Announces 64 KiB.
    reader.put(begin);
    EXPECT_FALSE(*reader.next());
    reader.finish();
    EXPECT_LE(reader.held_bytes(), 64U);
    base::Bytes rest(65536, 1);
    reader.put(rest);
    EXPECT_TRUE(*reader.next());
    EXPECT_FALSE(*reader.next());
    reader.finish();
    EXPECT_EQ(reader.held_bytes(), 0U);
}

}  // namespace
}  // namespace grapevine::relay
