#pragma once

// Probes of members that are not this node's neighbours. A probe is a round of anti-entropy, so it also repairs what
// either side has missed.
//
// Rules
//  1. A member that was linked and is cut off (overlay.hpp) is probed by the two linked members that follow it in the
//     order of ids, and by more the longer it stays so. So a mass failure costs each survivor only a few probes. If it
//     does not answer, it is accused, unless most members are cut off: then this node is probably the isolated one.
//  2. About once in Config::probe_interval a random member is probed, as in SWIM. That finds dead members that a
//     malicious node still lists as its neighbours. A firewall may be in the way, so it takes kProbesMissedMax misses
//     in a row to accuse, and a member that has refuted is left alone for kRefutationKept.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.hpp"
#include "base/rng.hpp"
#include "base/timeout.hpp"
#include "kernel/directory/overlay.hpp"

namespace grapevine::directory {

// A probe's timeout: enough for a handshake with one lost packet. The values here are our own choice.
inline constexpr base::Duration kProbeWait = std::chrono::milliseconds(2500);
inline constexpr std::size_t kProbesMax = 16;      // Concurrent probes.
inline constexpr std::size_t kProbesAloneMax = 2;  // The limit for a node without links, as after an outage.
inline constexpr std::size_t kCutOffPerLinkedMax = 8;
inline constexpr std::uint32_t kProbesMissedMax = 3;
inline constexpr base::Duration kRefutationKept = std::chrono::hours(1);

class Probes {
public:
    Probes(const Config& config, base::Rng& rng) : config_(config), rng_(rng) {}

    void start(base::TimePoint now);
    // `patience`: how long a member may take to name new neighbours.
    void on_survey(const Survey& survey, const Suspicions& suspicions, base::Duration patience, base::TimePoint now,
                   Effects& out);
    // Returns true if the member was probed because it is cut off.
    bool on_answer(const base::EndpointId& id);
    // Returns the members to accuse.
    std::vector<base::EndpointId> on_deadline(const Table& table, const base::EndpointId& self,
                                              std::span<const base::EndpointId> neighbors, base::Now now, Effects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

private:
    enum class Reason : std::uint8_t { cut_off, chance };
    struct Open {
        base::TimePoint sent;
        base::Timeout timeout;
        Reason reason = Reason::chance;
    };

    void begin(const base::EndpointId& id, Reason reason, base::TimePoint now, Effects& out);
    void probe_at_random(const Table& table, const base::EndpointId& self, std::span<const base::EndpointId> neighbors,
                         base::TimePoint now, Effects& out);
    [[nodiscard]] bool accuses(const base::EndpointId& id, Reason reason, const Entry& entry, base::TimePoint now);

    const Config& config_;
    base::Rng& rng_;
    std::map<base::EndpointId, Open> open_;  // At most kProbesMax, plus one probe of a random member.
    bool is_majority_ = true;                // Enough members are linked, by the last survey.
    std::optional<base::TimePoint> random_at_;
    base::EndpointId missing_;  // The last randomly probed member that did not answer.
    std::uint32_t missed_ = 0;  // How many probes in a row it has missed.
};

}  // namespace grapevine::directory
