#pragma once

// The server of the web console. It serves the collector, the state of the fabric (the *world*), its changes, the
// actions and the pages, all on one port.
//
// It owns no processes. Its data arrives through input(), and after start_feed() also from the nodes (feed.hpp).
// The timeline and the audit log are kept in the collector's directory.

#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "host/telemetry/otel_environment.hpp"
#include "platform/loop/runtime.hpp"
#include "tools/console/collector/collector.hpp"
#include "tools/console/http/guard.hpp"
#include "tools/console/http/static_files.hpp"
#include "tools/console/supervisor_client.hpp"
#include "tools/console/world/alert_notices.hpp"
#include "tools/console/world/feed.hpp"
#include "tools/console/world/world_input.hpp"

namespace grapevine::console {

struct ConsoleConfig {
    CollectorConfig collector;
    httpd::Access access = httpd::Access::full;
    std::string token;
    std::string fabric = "default";
    std::string jaeger;                      // Base URL of a Jaeger with the same traces, for links; may be empty.
    std::string certificate_file, key_file;  // For TLS, which is required unless listening on loopback.
    std::vector<std::string> hosts;          // Names allowed in a request's Host header.
    std::string roaming{World::kRoamingTypes};
    host::ExportConfig forward{};  // Where the nodes' telemetry is passed on.
    httpd::StaticFiles pages = httpd::StaticFiles::absent("the pages are not here");
};

class Console {
public:
    static constexpr base::Duration kFlushAfter = std::chrono::milliseconds(200);
    static constexpr base::Duration kFlushAgain = std::chrono::seconds(5);  // Retry delay after a store error.

    // Opens the store and listens. `runtime` and `supervisor` outlive the console. Fails if a non-loopback address
    // lacks TLS or a token, and as Collector::start() does.
    static base::Result<std::unique_ptr<Console>> start(io::Runtime& runtime, ConsoleConfig config,
                                                        SupervisorClient& supervisor);
    // Saves pending state and shuts down.
    virtual ~Console() = default;
    Console(const Console&) = delete;
    Console& operator=(const Console&) = delete;

    // Starts to follow the nodes.
    virtual void start_feed(Feed::Seats seats) = 0;
    // Names the console's own node, if it has one.
    virtual void set_own(const base::EndpointId& self) = 0;
    // Calls `tell` for each active or future alert, and again when it ends.
    virtual void on_alert(std::function<void(const AlertNotice& notice)> tell) = 0;
    // Call changed() after feeding input.
    [[nodiscard]] virtual WorldInput& input() = 0;
    virtual void changed() = 0;
    [[nodiscard]] virtual Moment moment() const = 0;

    [[nodiscard]] virtual const CollectorRecord& record() const = 0;

protected:
    Console() = default;
};

}  // namespace grapevine::console
