#pragma once

// Asks each node that is present about itself, and receives its telemetry. Each has one stream, on which it reports
// changes of its health and its links.
//
// Rules
//  1. `status` is asked kStatusSoon after such a change, and when the node has been declared dead. It is also asked
//     every kStatusEvery while a page is open, and every kIdleEvery otherwise. Metrics are asked every kMetricsEvery or
//     kIdleEvery. Among many nodes the intervals grow, so that at most about kAsksPerSecond requests are sent.
//  2. A node that fails or refuses is tried again with a backoff up to kRetryMax, and at once when it has restarted.
//  3. A node's lines have at most kLineMax bytes. One that exceeds kByteRate or kEventRate is disconnected for
//     kRetryMax.
//  4. At most kNodesMax nodes are followed, and kOpeningMax are being connected at a time.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/token_bucket.hpp"
#include "host/control/node_follower.hpp"
#include "platform/loop/process_ledger.hpp"
#include "telemetry/counters.hpp"
#include "tools/console/world/world.hpp"

namespace grapevine::console {

class NodeReports {
public:
    static constexpr std::size_t kNodesMax = 1024;
    static constexpr std::size_t kOpeningMax = 32;
    static constexpr std::size_t kLineMax = 512U << 10U;
    static constexpr std::size_t kAsksPerSecond = 10;
    static constexpr base::RateLimit kByteRate{1024, 8192};  // In KiB.
    static constexpr base::RateLimit kEventRate{10, 200};
    static constexpr base::Duration kStatusSoon = std::chrono::milliseconds(200);
    static constexpr base::Duration kStatusEvery = std::chrono::seconds(5);
    static constexpr base::Duration kMetricsEvery = std::chrono::seconds(10);
    static constexpr base::Duration kIdleEvery = std::chrono::minutes(1);
    static constexpr base::Duration kRetryMax = std::chrono::seconds(30);
    // How long attend() keeps a user counted as watching. Longer than Live::kAlive.
    static constexpr base::Duration kAttendedFor = std::chrono::seconds(20);

    using Routes = std::function<std::optional<host::ControlRoute>(const base::EndpointId&)>;
    // Takes an OTLP request in gzip. `signal` is "traces", "logs" or "metrics". The node is not trusted.
    using Telemetry =
        std::function<base::Status(const base::EndpointId& node, std::string_view signal, std::string_view body)>;

    struct Counters {
        GRAPEVINE_COUNTERS(batches_missed, batches_refused, nodes_cut_off);
    };

    NodeReports(io::Runtime& runtime, World& world, Routes routes, std::function<void()> changed, Telemetry telemetry);

    // Follows the nodes that have come, and drops those that have gone. Call after the world's directories have
    // changed.
    void review();
    void clear();
    void attend();
    [[nodiscard]] bool is_attended() const { return runtime_.now() < attended_until_; }
    [[nodiscard]] bool is_complete() const { return opening_ == 0 && !review_.is_pending(); }
    // Whether some node does not allow the seat to observe it.
    [[nodiscard]] bool is_refused() const;
    [[nodiscard]] std::size_t followed() const { return nodes_.size(); }
    [[nodiscard]] const Counters& counters() const { return counters_; }

private:
    using Id = base::EndpointId;
    using Query = host::NodeFollower::Query;
    struct Followed {
        std::unique_ptr<host::NodeFollower> follower;
        std::uint64_t started_unix_ms = 0;
        std::uint64_t sequence = 0;  // Of the last batch.
        bool is_opening = true, is_dead = false, has_refused = false;
        base::TokenBucket bytes, events;
        io::Task status_due, metrics_due;
    };

    void follow_present();
    void follow(const Id& id, const NodeRow& row);
    void drop(const Id& id);
    void end_opening(Followed& node);
    void poll(const Id& id, Query question);
    void on_event(const Id& id, const boost::json::object& event);
    void on_status(const Id& id, std::string_view line);
    void take_telemetry(const Id& id, std::string_view signal, const boost::json::object& carrier);
    void on_lost(const Id& id, const base::Error& error);
    [[nodiscard]] Moment moment() const { return {runtime_.now(), runtime_.wall_now()}; }

    io::Runtime& runtime_;
    World& world_;
    Routes routes_;
    std::function<void()> changed_;
    Telemetry telemetry_;
    base::TimePoint attended_until_{};
    io::ConnectionRoom room_{3 * kNodesMax};
    std::map<Id, Followed> nodes_;
    std::size_t opening_ = 0;
    io::Task review_;
    Counters counters_;
};

}  // namespace grapevine::console
