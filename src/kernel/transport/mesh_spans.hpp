#pragma once

// Creates the spans of hellos, adds their contexts to the frames, and measures the peer's clock from the answers.
// Without a recorder, hellos carry no context, and a call costs a branch.

#include <cstdint>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "kernel/node/node.hpp"
#include "kernel/transport/connection_spans.hpp"
#include "kernel/wire/mesh.hpp"
#include "net/quic/endpoint.hpp"
#include "telemetry/recorder.hpp"

namespace grapevine::transport {

class MeshSpans {
public:
    // `recorder` may be null. It and the arguments passed by reference must outlive this object.
    MeshSpans(telemetry::Recorder* recorder, node::Node& node, const quic::Endpoint& endpoint,
              const ConnectionSpans& connections)
        : recorder_(recorder), node_(node), endpoint_(endpoint), connections_(connections) {}

    // Build the dialler's hello and the answer to it. `ours_sent_unix_ns` is when our hello was sent, or 0 if it was
    // not traced.
    [[nodiscard]] wire::Hello hello(const wire::Hello& own, quic::ConnectionRef connection) const;
    telemetry::OpenSpan hello_came(quic::ConnectionRef connection, const base::EndpointId& peer,
                                   const wire::Hello& hello, std::uint64_t ours_sent_unix_ns, base::TimePoint now);
    [[nodiscard]] wire::Hello hello_back(const wire::Hello& own, const wire::Hello& theirs,
                                         const telemetry::OpenSpan& span) const;

    void end(telemetry::OpenSpan span) {
        if (recorder_ != nullptr) recorder_->end(std::move(span));
    }

private:
    [[nodiscard]] std::optional<telemetry::ClockOffset> offset_of(quic::ConnectionRef connection,
                                                                  const base::EndpointId& peer,
                                                                  const base::TraceContext& context,
                                                                  base::TimePoint now);

    telemetry::Recorder* recorder_;
    node::Node& node_;
    const quic::Endpoint& endpoint_;
    const ConnectionSpans& connections_;
    std::uint64_t came_unix_ns_ = 0;  // When the frame being answered arrived.
};

}  // namespace grapevine::transport
