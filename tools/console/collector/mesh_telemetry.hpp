#pragma once

// Takes the telemetry that nodes send over the mesh (tools/console/world/node_reports.hpp), stores it, and passes it on
// to an OTLP endpoint, such as a Jaeger or an OpenTelemetry Collector.
//
// Rules
//  1. A request is refused whole unless every resource in it has the id of the node that sent it, and no other node's
//     name.
//  2. Requests are passed on unchanged, with the retries of host/telemetry/exporter_lane.hpp. At most kWaitingBytesMax
//     wait for each signal; beyond that the oldest are dropped and counted.

#include <array>
#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "host/telemetry/exporter_lane.hpp"
#include "tools/console/collector/store.hpp"

namespace grapevine::console {

class MeshTelemetry {
public:
    static constexpr std::size_t kWaitingBytesMax = 16U << 20U;
    static constexpr std::size_t kRequestBytesMax = 2U << 20U;  // From a node, unpacked; and joined, to the endpoint.

    // The node whose key sent a request, as the directory knows it.
    struct Sender {
        base::EndpointId id;
        std::string mesh;
    };
    using OnSpans = std::function<void(const otlp::Decoded<otlp::SpanRow>&)>;

    // `runtime` and `store` must outlive this object. `forward` says where each signal is passed on, if anywhere.
    MeshTelemetry(io::Runtime& runtime, Store& store, host::ExportConfig forward, OnSpans on_spans);

    // `signal` is "traces", "logs" or "metrics", and `packed` an OTLP request in gzip.
    base::Status take(const Sender& sender, std::string_view signal, std::string_view packed);
    // Items that were passed on, and those that could not be.
    [[nodiscard]] std::uint64_t forwarded() const;
    [[nodiscard]] std::uint64_t not_forwarded() const;

private:
    struct Outlet {
        std::deque<host::ExportBatch> waiting;
        std::size_t bytes = 0, items = 0;
        std::uint64_t dropped = 0;
        std::unique_ptr<host::HttpClient> client;
        std::unique_ptr<host::ExportLane> lane;  // Null if the signal is not passed on.

        host::ExportBatch pop();
    };

    void open(Outlet& outlet, const char* name, const host::SignalTarget& target);
    template <typename Row>
    base::Status keep(const Sender& sender, const base::Result<otlp::Decoded<Row>>& decoded, Outlet& outlet,
                      std::string request);

    io::Runtime& runtime_;
    Store& store_;
    const host::ExportConfig forward_;
    OnSpans on_spans_;
    Outlet traces_, logs_, metrics_;
};

}  // namespace grapevine::console
