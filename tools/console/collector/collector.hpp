#pragma once

// The collector receives OTLP/HTTP, keeps it in a bounded store, and answers queries about it.

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <boost/json/object.hpp>

#include "base/result.hpp"
#include "base/socket_addr.hpp"
#include "platform/loop/runtime.hpp"
#include "tools/console/collector/collector_registry.hpp"
#include "tools/console/collector/otlp_receiver.hpp"
#include "tools/console/collector/store.hpp"
#include "tools/console/http/http_server.hpp"

namespace grapevine::console {

struct CollectorConfig {
    base::SocketAddr listen = base::SocketAddr::v4(127, 0, 0, 1, 4318);  // OTLP/HTTP's port.
    std::filesystem::path directory;                                     // Of the store; made if absent.
    StoreLimits store;
    httpd::HttpLimits http;
    std::string version;  // For /api/status.
};

// Extra routes and callbacks for a server that shares the collector's port.
struct CollectorGuests {
    std::vector<httpd::HttpRoute> routes{};  // Matched after the collector's own.
    httpd::HttpPolicy policy{};
    std::function<void(const otlp::Decoded<otlp::SpanRow>&)> on_spans{};    // Gets the stored spans.
    std::function<void(const otlp::Decoded<otlp::PointRow>&)> on_points{};  // Gets the stored points.
};

class Collector {
public:
    static constexpr base::Duration kMaintainEvery = std::chrono::seconds(30);
    // Maintenance interval while work remains.
    static constexpr base::Duration kMaintainMore = std::chrono::milliseconds(50);

    // Locks the directory, opens the store, listens, and registers the collector. `runtime` outlives it. Fails if
    // another collector has the directory (busy), the store cannot be opened, or the address is in use.
    static base::Result<std::unique_ptr<Collector>> start(io::Runtime& runtime, const CollectorConfig& config);
    // start() in two steps: open() opens the store, and listen() starts the server.
    static base::Result<std::unique_ptr<Collector>> open(io::Runtime& runtime, const CollectorConfig& config);
    virtual base::Status listen(CollectorGuests guests) = 0;
    // Leaves the registry, closes the connections and the store.
    virtual ~Collector() = default;
    Collector(const Collector&) = delete;
    Collector& operator=(const Collector&) = delete;

    [[nodiscard]] virtual const CollectorRecord& record() const = 0;
    // Returns the answer to /api/status: counters by cause, and the store's size.
    [[nodiscard]] virtual boost::json::object status() = 0;
    [[nodiscard]] virtual Store& store() = 0;
    // Valid only after listen().
    [[nodiscard]] virtual httpd::HttpServer& server() = 0;
    [[nodiscard]] virtual const OtlpReceiver::Counters& received() const = 0;

protected:
    Collector() = default;
};

}  // namespace grapevine::console
