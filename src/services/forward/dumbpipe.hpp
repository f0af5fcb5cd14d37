#pragma once

// The protocol of n0's dumbpipe 0.40. For each forwarded connection, whoever dialled opens a bidirectional stream and
// writes kDumbpipeGreeting; all other bytes are those of the programs. Nothing names a service, and there is no answer.
// `dumbpipe connect-unix` opens all streams on one QUIC connection. A listening dumbpipe takes only the first.

#include <compare>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.hpp"
#include "services/forward/tunnel_stream.hpp"

namespace grapevine::services::forward {

inline constexpr std::string_view kDumbpipeAlpn = "DUMBPIPEV0";
inline constexpr std::string_view kDumbpipeGreeting = "hello";
// Limit on forwarded connections, for incoming and outgoing separately. Their windows are fixed, as in iroh.
inline constexpr std::size_t kDumbpipesMax = 256;

[[nodiscard]] bool is_call_of_dumbpipe(const quic::Connected& event);
// Describes why a dumbpipe connection was closed.
[[nodiscard]] std::string reason_of_close(const quic::CloseReason& reason);

struct DumbpipeRef {
    quic::ConnectionRef connection;
    quic::StreamRef stream{0};  // The client's first bidirectional stream (RFC 9000 section 2.1).
    friend auto operator<=>(const DumbpipeRef&, const DumbpipeRef&) = default;
};

// Translates the QUIC events of one stream and its connection into ByteStreamEvents. It is sans-IO.
class DumbpipeReader {
public:
    explicit DumbpipeReader(quic::Origin origin)
        : expected_(origin == quic::Origin::incoming ? kDumbpipeGreeting : "") {}

    // May move the data out of `event`. An error says why the stream failed.
    base::Result<std::optional<ByteStreamEvent>> read(quic::Event& event);
    [[nodiscard]] bool has_greeted() const { return expected_.empty(); }
    // Both directions have finished, and the peer has acknowledged all data.
    [[nodiscard]] bool is_over() const { return is_over_; }

private:
    base::Result<std::optional<ByteStreamEvent>> read_data(quic::StreamData& data);

    std::string_view expected_;  // The rest of the greeting.
    bool is_over_ = false;
};

class Dumbpipe final : public TunnelStream {
public:
    Dumbpipe(const Parts& parts, DumbpipeRef ref, quic::Origin origin)
        : parts_(parts), ref_(ref), origin_(origin), reader_(origin) {}

    // Opens the stream of a connection that this side has dialled, once it is established.
    base::Status greet();
    [[nodiscard]] DumbpipeReader& reader() { return reader_; }

    bool accept() override { return true; }
    void refuse(std::string_view /*reason*/) override {}
    std::size_t write(base::ByteView data, node::Last last) override;
    void consume(std::size_t bytes) override;
    [[nodiscard]] quic::SendState send_state() const override;
    // The dialling side also closes the connection.
    void close(TunnelReset code) override;

private:
    const Parts& parts_;
    DumbpipeRef ref_;
    quic::Origin origin_;
    DumbpipeReader reader_;
};

}  // namespace grapevine::services::forward
