#pragma once

// Creates the spans of connections. mesh.peer.connected covers a handshake and the node's reaction to it.
// mesh.peer.connect_failed covers a failed handshake. mesh.peer.disconnected covers the reaction to a close, and gives
// its reason. Without a recorder, a call costs a branch.
//
// Failed incoming handshakes get spans at most at kRefusedRate, and are otherwise only counted, so that an attacker
// cannot displace the node's own records. Requiring a validated address would not bound them. It would also hide the
// most common mistake, a client without a common protocol, which fails on its first packet.
//
// A dial is a child of the span that requested it, such as a join or a ping, if that is still open. Work that a
// connection or its end causes is a child of its span.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "kernel/node/node.hpp"
#include "net/quic/endpoint.hpp"
#include "telemetry/catalogue.hpp"
#include "telemetry/recorder.hpp"

namespace grapevine::transport {

class ConnectionSpans {
public:
    // Connections tracked at once, matching the endpoint's limit. The close of any further one is not traced.
    static constexpr std::size_t kConnectionsMax = 4096;
    // Rate limit on spans for failed incoming handshakes. A guess: enough for a human reader, and only 60 of the 2048
    // records a minute (RecorderConfig::spans_max).
    static constexpr base::RateLimit kRefusedRate{1, 16};

    // `recorder` may be null. It and the arguments passed by reference must outlive this object.
    ConnectionSpans(telemetry::Recorder* recorder, const node::Node& node, const quic::Endpoint& endpoint)
        : recorder_(recorder), node_(node), endpoint_(endpoint) {}

    void dialled(quic::ConnectionRef connection, const base::EndpointId& peer, std::string_view alpn);
    // Begins a span that the caller ends after handling the event. Empty if filtered out. `cause` may be null.
    telemetry::OpenSpan connected(const quic::Connected& event, const telemetry::OpenSpan* cause, base::TimePoint now);
    // `cause_of` tells the cause of a dial by its protocol and peer.
    using CauseOf = std::function<const telemetry::OpenSpan*(std::string_view alpn, const base::EndpointId& peer)>;
    telemetry::OpenSpan closed(const quic::Closed& event, const CauseOf& cause_of, base::TimePoint now);
    // The number of failed incoming handshakes that got no span because of kRefusedRate.
    [[nodiscard]] std::uint64_t refused_untold() const { return refused_untold_; }

    // The context for a frame sent now on this connection; invalid if nothing was recorded.
    [[nodiscard]] base::TraceContext outgoing(quic::ConnectionRef connection) const;

private:
    struct Known {
        base::EndpointId peer;
        std::string alpn;
        std::uint64_t since_unix_ns = 0;  // When it was dialled or, once connected, established.
        bool connected = false;
        quic::Origin origin = quic::Origin::outgoing;
        base::SocketAddr remote;
        base::TraceContext context;  // The context of its mesh.peer.connected span.
    };
    [[nodiscard]] bool wants() const {
        return recorder_ != nullptr && recorder_->wants(telemetry::spans::kPeerDialled);
    }
    void describe(telemetry::OpenSpan& span, const Known& known) const;
    telemetry::OpenSpan failed(const quic::Closed& event, const Known& known, const telemetry::OpenSpan* cause);
    telemetry::OpenSpan refused(const quic::Closed& event, base::TimePoint now);

    telemetry::Recorder* recorder_;
    const node::Node& node_;
    const quic::Endpoint& endpoint_;
    std::map<quic::ConnectionRef, Known> known_;
    base::TokenBucket refused_limit_;
    std::uint64_t refused_untold_ = 0;
};

}  // namespace grapevine::transport
