#include "host/http/tls_session.hpp"

#include <array>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "host/http/tls_stream_testing.hpp"
#include "platform/files/fd.hpp"
#include "platform/files/file_calls.hpp"
#include "platform/files/temp_dir_testing.hpp"
#include "platform/net/stream_io.hpp"

namespace grapevine::host {
namespace {

using StreamState = io::StreamStep::State;

// A server and a client at the two ends of a socket, after their handshake.
class TlsSessionTest : public ::testing::Test {
protected:
    void SetUp() override {
        std::tie(near_, far_) = io::socket_pair().value();
        const TestCertificate own = authority_.issue("localhost");
        io::set_mode(own.key_file, 0600);
        auto identity = load_tls_identity(own.certificate_file, own.key_file);
        ASSERT_TRUE(identity) << identity.error().message;
        identity_ = std::move(*identity);
        server_ = std::make_unique<TlsSession>(near_.get(), identity_, TlsSide::server, &spare_);
        client_ = std::move(*open_tls_client(far_.get(), "localhost", {authority_.file(), {}, {}}));
        StreamState server = StreamState::want_read, client = StreamState::want_read;
        for (int i = 0; i < 20 && (server != StreamState::done || client != StreamState::done); ++i) {
            if (client != StreamState::done) client = client_->handshake().state;
            if (server != StreamState::done) server = server_->handshake().state;
        }
        ASSERT_EQ(client, StreamState::done);
        ASSERT_EQ(server, StreamState::done);
    }

    // What the client can read now.
    std::string read_at_client() {
        std::string all;
        std::vector<std::uint8_t> buffer(100'000);
        for (io::StreamStep step = client_->read(buffer); step.state == StreamState::done;
             step = client_->read(buffer)) {
            record_bytes_.push_back(step.bytes);
            all += base::as_text(base::ByteView(buffer).first(step.bytes));
        }
        return all;
    }
    static std::string some_text(std::size_t bytes) {
        std::string text;
        for (std::size_t i = 0; text.size() < bytes; ++i)
            text += std::to_string(i) + ' ';
        text.resize(bytes);
        return text;
    }

    io::TempDir folder_;
    TestAuthority authority_{folder_.path(), "ca"};
    io::Fd near_, far_;
    TlsIdentity identity_;
    base::Bytes spare_;
    std::unique_ptr<TlsSession> server_;
    std::unique_ptr<io::ByteStream> client_;
    std::vector<std::size_t> record_bytes_;
};

TEST_F(TlsSessionTest, SmallPiecesShareRecords) {
    const std::string text = some_text(40'000);
    std::vector<base::ByteView> pieces;
    for (std::size_t at = 0; at < text.size(); at += 1000)
        pieces.push_back(base::as_bytes(text).subspan(at, 1000));
    const io::StreamStep step = server_->write(pieces);
    EXPECT_EQ(step.state, StreamState::done);
    EXPECT_EQ(step.bytes, text.size());
    EXPECT_EQ(read_at_client(), text);
    EXPECT_EQ(record_bytes_, (std::vector<std::size_t>{16384, 16384, 7232}));
}

TEST_F(TlsSessionTest, WhatTheSocketDoesNotTakeIsSentLater) {
    const std::string text = some_text(3'000'000);
    std::size_t written = 0;
    std::string received;
    while (written < text.size()) {
        const std::array<base::ByteView, 1> piece{base::as_bytes(text).subspan(written)};
        const io::StreamStep step = server_->write(piece);
        ASSERT_EQ(step.state, StreamState::done);
        ASSERT_LE(step.bytes, TlsSession::kWriteBytes);
        written += step.bytes;
        if (!server_->has_unsent()) continue;
        EXPECT_EQ(server_->write(piece).state, StreamState::want_write);
        EXPECT_EQ(server_->flush(), StreamState::want_write) << "nobody has read";
        while (server_->has_unsent()) {
            received += read_at_client();
            ASSERT_NE(server_->flush(), StreamState::failed);
        }
    }
    EXPECT_GT(received.size(), 0U) << "the socket was never full";
    EXPECT_TRUE(received + read_at_client() == text);
}

TEST_F(TlsSessionTest, RecordsMayComeInPieces) {
    const std::string text = some_text(300'000);
    std::vector<std::uint8_t> sealed(1000), out(2 * TlsSession::kRecordBytes);
    std::string received;
    for (std::size_t written = 0; received.size() < text.size();) {
        if (written < text.size()) {
            const io::StreamStep sent = client_->write(std::string_view(text).substr(written), io::More::no);
            if (sent.state == StreamState::done) written += sent.bytes;
        }
        const io::StreamStep step = server_->read(sealed, out);
        ASSERT_TRUE(step.state == StreamState::done || step.state == StreamState::want_read) << step.error;
        received += base::as_text(base::ByteView(out).first(step.bytes));
    }
    EXPECT_TRUE(received == text);
}

TEST_F(TlsSessionTest, WhatCameBeforeTheEndIsNotLost) {
    ASSERT_EQ(client_->write("last words", io::More::no).state, StreamState::done);
    client_->close();
    std::vector<std::uint8_t> sealed(100'000), out(100'000);
    const io::StreamStep step = server_->read(sealed, out);
    EXPECT_EQ(step.state, StreamState::closed);
    EXPECT_EQ(base::as_text(base::ByteView(out).first(step.bytes)), "last words");
    server_->close();
    EXPECT_EQ(read_at_client(), "");
}

TEST_F(TlsSessionTest, GarbageFails) {
    const std::string garbage(100, 'x');
    ASSERT_EQ(io::write_some(far_.get(), garbage).bytes, 100U);
    std::vector<std::uint8_t> sealed(100'000), out(100'000);
    const io::StreamStep step = server_->read(sealed, out);
    EXPECT_EQ(step.state, StreamState::failed);
    EXPECT_EQ(step.error.substr(0, 5), "TLS: ");
}

}  // namespace
}  // namespace grapevine::host
