#pragma once

// Probes the links to this node's neighbours, and reports those that stop answering. This is SWIM's direct probe, on
// connections that exist anyway. docs/concepts/failure-detection.md has the time to a verdict.
//
// Rules
//  1. All links share one tick, so that a node wakes once for all of them. At a tick, each link that was quiet for half
//     a period is probed. A probe from the peer also shows that it is alive, so only one end needs to probe.
//  2. A link that stays quiet for the probe's timeout (base/timeout.hpp) is Silent. QUIC repeats a lost probe by itself
//     (RFC 9002, section 6.2). If the link is heard again, it is Recovered. Each is reported once.
//  3. An ICMP error for the peer starts a probe with a short timeout, so a dead process on a live host is noticed in a
//     fraction of a second. The error alone decides nothing, because it can be forged.
//
// Before each on_deadline(), the owner reports when each link last received a packet. So there is no work per packet.

#include <cstdint>
#include <functional>
#include <optional>
#include <variant>
#include <vector>

#include "base/bounded.hpp"
#include "base/ids.hpp"
#include "base/timeout.hpp"

namespace grapevine::paths {

inline constexpr int kVerdictRoundTrips = 6;

struct LinkMonitorConfig {
    base::Duration period = std::chrono::seconds(1);
    base::Duration verdict = std::chrono::seconds(1);
    base::Duration verdict_short = std::chrono::milliseconds(300);
    std::size_t links_max = 256;
    // Optional; returns a link's smoothed RTT. A probe's timeout is at least kVerdictRoundTrips RTTs, because on a slow
    // link it waits behind other packets. The timeout never exceeds `verdict_max`.
    std::function<std::optional<base::Duration>(const base::EndpointId&)> rtt_of{};
    base::Duration verdict_max = std::chrono::seconds(3);
};

// Send the peer a packet that it must answer.
struct Probe {
    base::EndpointId peer;
    friend bool operator==(const Probe&, const Probe&) = default;
};
enum class SilenceCause : std::uint8_t { silent, unreachable };
// Nothing was heard for `silence`, although the peer was probed.
struct Silent {
    base::EndpointId peer;
    base::Duration silence{};
    SilenceCause cause = SilenceCause::silent;
    bool hears_nobody = false;  // All other links are quiet too, so the fault is probably local.
    friend bool operator==(const Silent&, const Silent&) = default;
};
struct Recovered {
    base::EndpointId peer;
    friend bool operator==(const Recovered&, const Recovered&) = default;
};

using LinkEffect = std::variant<Probe, Silent, Recovered>;
using LinkEffects = std::vector<LinkEffect>;

struct LinkCounters {
    std::uint64_t ticks = 0;
    std::uint64_t probes = 0;
    std::uint64_t silent = 0;
    std::uint64_t recovered = 0;
    std::uint64_t hints = 0;
    std::uint64_t refused_full = 0;
    friend bool operator==(const LinkCounters&, const LinkCounters&) = default;
};

class LinkMonitor {
public:
    explicit LinkMonitor(const LinkMonitorConfig& config) : config_(config), links_(config.links_max) {}

    // Adds a link and treats it as just heard. For a known link, only updates the time at which it was last heard.
    base::Admitted link_up(const base::EndpointId& peer, base::TimePoint now);
    void link_down(const base::EndpointId& peer);
    // Records that a packet from the peer arrived at `at`. Ignored if a later time was already reported.
    void heard(const base::EndpointId& peer, base::TimePoint at);
    void unreachable(const base::EndpointId& peer, base::Now now, LinkEffects& out);

    void on_deadline(base::Now now, LinkEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    [[nodiscard]] std::size_t size() const { return links_.size(); }
    [[nodiscard]] const LinkCounters& counters() const { return counters_; }
    // Calls visit(peer) for each link, in order of ids, so that the owner can report what it heard.
    template <typename Visit>
    void for_each(Visit visit) const {
        for (const auto& [peer, link] : links_)
            visit(peer);
    }

private:
    struct OpenProbe {
        base::TimePoint sent;
        base::Timeout timeout;
        SilenceCause cause = SilenceCause::silent;
    };
    struct Link {
        base::TimePoint heard_at;
        std::optional<OpenProbe> probe;
        bool is_silent = false;
        base::TimePoint silent_at;  // heard_at when the link was found silent.
    };

    void settle(const base::EndpointId& peer, Link& link, base::Now now, LinkEffects& out);
    [[nodiscard]] bool hears_nobody(base::TimePoint since) const;
    void tick(base::TimePoint now, LinkEffects& out);
    void probe(const base::EndpointId& peer, Link& link, base::TimePoint now, base::Duration verdict,
               SilenceCause cause, LinkEffects& out);

    LinkMonitorConfig config_;
    base::BoundedMap<base::EndpointId, Link> links_;
    base::TimePoint next_tick_;
    LinkCounters counters_;
};

}  // namespace grapevine::paths
