#pragma once

// The endpoint behind `listen` and `connect`. It gives the peer flow-control credit only for bytes that were passed on,
// which the public API does not offer. So neither command buffers more than one window per stream.

#include <memory>
#include <string>

#include "api/toolkit/flags.hpp"
#include "base/bytes.hpp"
#include "base/result.hpp"
#include "host/host.hpp"
#include "platform/loop/runtime.hpp"

namespace grapevine::apps {

inline constexpr std::string_view kDefaultAlpn = "grapevine/echo/1";

struct CloseWords {
    std::uint64_t code = 0;
    std::string reason;
};

struct EndpointSettings {
    std::vector<base::SocketAddr> bind;
    std::vector<std::string> relays;
    std::string relay_ca;
    std::string key_file;
    std::string alpn;
    CloseWords close;
};

// --alpn, --key, --bind, --close-code, --close-reason.
std::vector<cli::Flag> app_flags();
// --key, --bind, --relay and --relay-ca alone.
std::vector<cli::Flag> endpoint_flags();
base::Result<EndpointSettings> app_settings(const cli::Parsed& parsed);

// Starts an endpoint that serves `settings.alpn` and no gossip.
base::Result<std::unique_ptr<host::Host>> start_app_host(io::Runtime& runtime, const EndpointSettings& settings,
                                                         host::HostListener& listener);

// One JSON line on stderr: {"event":"closed","code":..,"reason":..,"cause":..}.
void report_closed(const quic::CloseReason& reason);

// {"event":"ready","id":..,"ticket":..,"addrs":[..]}
std::string endpoint_ready_line(const std::string& id, const std::string& ticket,
                                const std::vector<std::string>& addrs);
std::string endpoint_ready_line(const host::Host& host);

// The sending side of a stream. Queues the data that does not fit into the stream's send buffer.
class StreamSender {
public:
    StreamSender(host::Host& host, quic::ConnectionRef connection, quic::StreamRef stream)
        : host_(host), connection_(connection), stream_(stream) {}

    [[nodiscard]] quic::StreamRef stream() const { return stream_; }
    void push(base::ByteView data) { pending_.insert(pending_.end(), data.begin(), data.end()); }
    // Ends the stream once all pushed data has been sent.
    void finish() { finishing_ = true; }
    // Moves pending data to the send buffer and returns the byte count. If the stream is gone, all data counts as sent.
    std::size_t pump();
    [[nodiscard]] bool empty() const { return pending_.empty(); }

private:
    host::Host& host_;
    quic::ConnectionRef connection_;
    quic::StreamRef stream_;
    base::Bytes pending_;
    bool finishing_ = false;
    bool finished_ = false;
};

}  // namespace grapevine::apps
