#pragma once

// The protocol of n0's dumbpipe 0.40. Each forwarded connection is a QUIC connection of its own. Whoever dialled
// opens one bidirectional stream and writes kDumbpipeGreeting; all other bytes are those of the programs. Nothing names
// a service, and there is no answer, so a refusal is the reason with which the connection is closed.

#include <optional>
#include <string_view>

#include "base/result.hpp"
#include "io/forward/tunnel_stream.hpp"

namespace grapevine::io {

struct HostConfig;

inline constexpr std::string_view kDumbpipeAlpn = "DUMBPIPEV0";
inline constexpr std::string_view kDumbpipeGreeting = "hello";
// At one node. With iroh's fixed windows, so many can hold about as much as all streams by name may by default.
inline constexpr std::size_t kDumbpipesMax = 256;

// Makes a node of a mesh serve kDumbpipeAlpn, to strangers too, and lets one peer have all these connections.
void speak_dumbpipe(HostConfig& config);
[[nodiscard]] bool is_call_of_dumbpipe(const quic::Connected& event);

// Turns the events of one established connection into those of a stream by name. It does no input or output.
class DumbpipeReader {
public:
    explicit DumbpipeReader(quic::Origin origin)
        : expected_(origin == quic::Origin::incoming ? kDumbpipeGreeting : "") {}

    // It may take the data of the event. An error says why the connection has failed.
    base::Result<std::optional<stack::ByteStreamEvent>> read(quic::Event& event);
    // This side has written its last byte.
    void on_finished() { has_finished_ = true; }
    [[nodiscard]] bool has_greeted() const { return expected_.empty(); }
    // Both sides have said all.
    [[nodiscard]] bool is_over() const { return is_over_; }

private:
    base::Result<std::optional<stack::ByteStreamEvent>> read_data(quic::StreamData& data);

    std::string_view expected_;  // The rest of the greeting.
    bool has_finished_ = false, has_peer_finished_ = false, is_over_ = false;
};

class Dumbpipe final : public TunnelStream {
public:
    Dumbpipe(Host& host, quic::ConnectionRef connection, quic::Origin origin)
        : host_(host), connection_(connection), reader_(origin) {}

    // Opens the stream of a connection that this side has dialled, once it is established.
    base::Status greet();
    [[nodiscard]] DumbpipeReader& reader() { return reader_; }

    bool accept() override { return true; }
    void refuse(std::string_view reason) override { close(TunnelReset::by_rule, reason); }
    std::size_t write(base::ByteView data, node::Last last) override;
    void consume(std::size_t bytes) override;
    [[nodiscard]] quic::SendState send_state() const override;
    void close(TunnelReset code, std::string_view reason) override;

private:
    Host& host_;
    quic::ConnectionRef connection_;
    DumbpipeReader reader_;
};

}  // namespace grapevine::io
