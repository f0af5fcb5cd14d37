#pragma once

// The failure detector of the links to active neighbours.
//
// Rules, with their reasons:
//  1. All links share one tick (default 1 s), so that a node wakes once for all of them.
//  2. At a tick, a link not heard from for half a period is probed. A peer's probe proves life as well as an answer, so
//     one probe per link and period suffices for both ends, whichever end's tick comes first.
//  3. A probed link not heard from within `verdict` of the probe is Silent. The transport repeats the probe by itself
//     (RFC 9002, section 6.2), so 1 s covers several attempts even when packets are lost. A silent peer is thus
//     noticed 1.5 to 2.5 s after its last packet.
//  4. A hint that the peer is unreachable (ICMP) probes at once with the short verdict: a dead process on a live host
//     is noticed in a fraction of a second. The hint alone decides nothing, since it can be forged.
//  5. A verdict that comes later than `stall_max` after it was due says that this process did not run, not that the
//     peers were silent: their answers may wait unread. All open probes start again.
//  6. A tick that comes more than `lag_max` after it was due says that this process is *late*: it is short of CPU time,
//     and so may its peers be. It counts as late for four times that delay, within `late_min` and `late_max`. Other
//     timers tell the same. Meanwhile probes start again instead of ending in Silent, unless the peer has been silent
//     for `silence_max` more than usual, for four times the delay, and for 16 times the delay or 24 s (Dadgar,
//     Phillips, Currey: "Lifeguard", 2018, section IV-A).
//  7. Silent is said once per silence; when such a link is heard again, Recovered is said once.
//
// What was heard is pulled: before on_deadline, the owner reports for each link when a packet last came, so that the
// arrival of a packet costs nothing here.

#include <cstdint>
#include <functional>
#include <optional>
#include <variant>
#include <vector>

#include "base/bounded.hpp"
#include "base/ids.hpp"
#include "base/time.hpp"

namespace grapevine::paths {

inline constexpr int kVerdictRoundTrips = 6;

struct LinkMonitorConfig {
    base::Duration period = std::chrono::seconds(1);
    base::Duration verdict = std::chrono::seconds(1);
    base::Duration verdict_short = std::chrono::milliseconds(300);
    base::Duration stall_max = std::chrono::milliseconds(500);
    // Our own choice: with less delay on both sides, an answer still comes within the verdict.
    base::Duration lag_max = std::chrono::milliseconds(200);
    base::Duration late_min = std::chrono::milliseconds(3500);  // Three more ticks: one may be on time by chance.
    base::Duration late_max = std::chrono::seconds(5);
    base::Duration silence_max = std::chrono::milliseconds(8500);  // After the probe was due.
    std::size_t links_max = 256;
    // The smoothed round trip of a link; may be empty. The verdict of rule 3 is at least kVerdictRoundTrips of them,
    // and at most `verdict_max`: on a slow link, a probe waits behind other packets.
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
    std::uint64_t stalls = 0;
    std::uint64_t late_ticks = 0;
    std::uint64_t refused_full = 0;
    friend bool operator==(const LinkCounters&, const LinkCounters&) = default;
};

class LinkMonitor {
public:
    explicit LinkMonitor(const LinkMonitorConfig& config) : config_(config), links_(config.links_max) {}

    // A link counts as heard when it comes up. Repeating it renews that and nothing else.
    base::Admitted link_up(const base::EndpointId& peer, base::TimePoint now);
    void link_down(const base::EndpointId& peer);
    // A packet from the peer came at `at`. Older reports than the last are ignored.
    void heard(const base::EndpointId& peer, base::TimePoint at);
    void unreachable(const base::EndpointId& peer, base::TimePoint now, LinkEffects& out);

    void on_timer_lag(base::Duration lag, base::TimePoint now);
    void on_deadline(base::TimePoint now, LinkEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    // Rule 6: until when this process counts as late, and the delay of the last tick that was.
    [[nodiscard]] base::TimePoint late_until() const { return late_until_; }
    [[nodiscard]] base::Duration lag() const { return lag_; }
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
        base::TimePoint verdict_at;
        SilenceCause cause = SilenceCause::silent;
    };
    enum class Standing : std::uint8_t { heard, silent };
    struct Link {
        base::TimePoint heard_at;
        std::optional<OpenProbe> probe;
        Standing standing = Standing::heard;
        base::TimePoint silent_at;  // heard_at when the link was found silent.
    };

    void settle(const base::EndpointId& peer, Link& link, base::TimePoint now, LinkEffects& out);
    void tick(base::TimePoint now, LinkEffects& out);
    void probe(const base::EndpointId& peer, Link& link, base::TimePoint now, base::Duration verdict,
               SilenceCause cause, LinkEffects& out);

    LinkMonitorConfig config_;
    base::BoundedMap<base::EndpointId, Link> links_;
    base::TimePoint next_tick_;
    base::TimePoint late_until_ = base::TimePoint::min();
    base::Duration lag_{};
    LinkCounters counters_;
};

}  // namespace grapevine::paths
