#pragma once

// Whom this node asks, apart from its neighbours, whether they live and what they know. A probe is a directory
// exchange, so that it also heals what either side has missed.
//
// Rules, with their reasons:
//  1. A member that was linked and is cut off (overlay.hpp) is probed by the two linked members that follow it in the
//     order of ids; for each half of kProbeWait that it stays so, by one more. So a mass failure costs each survivor a
//     few probes. Who was never linked is not probed: a digest alone buys no packet.
//  2. Who does not answer within kProbeWait is accused. But not by a node without neighbours, nor by one that would
//     have more than kCutOffPerLinkedMax members to probe: then it is probably the one that is cut off.
//  3. About once in Config::probe_interval a random member that is no neighbour is probed (Das, Gupta, Motivala:
//     "SWIM", DSN 2002, section 3). That finds the dead whom a liar names as its neighbours, and differences that leave
//     no flaw. A firewall may be in the way, so only kProbesMissedMax misses in a row make an accusation, and none if
//     the member has refuted one within kRefutationKept.
//  4. While there are flaws, or members are cut off for long, directories are compared with a random neighbour: at
//     once, then more and more rarely. New flaws bring the first pace back only after a pause: a liar can make them.
//     For a member that was linked, kProbeWait is long: by then somebody has accused it, and this node has missed that.
//     If over kProbesMax such members are cut off and not accused, it has missed a mass failure, and does not wait.
//  5. Gossip loses some accusations of a mass failure, while links change. The dead then seem linked until their
//     neighbours say new digests. So a node that sees over kProbesMax deaths within kProbeWait compares directories at
//     the end of that time, and does not wait for a while either.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "directory/overlay.hpp"

namespace grapevine::directory {

// A handshake of which one packet is lost. The values here are our own choice.
inline constexpr base::Duration kProbeWait = std::chrono::milliseconds(2500);
inline constexpr std::size_t kProbesMax = 16;      // At a time.
inline constexpr std::size_t kProbesAloneMax = 2;  // The same without any link: after an outage, all nodes are so.
inline constexpr std::size_t kCutOffPerLinkedMax = 8;
inline constexpr std::uint32_t kProbesMissedMax = 3;
inline constexpr base::Duration kRefutationKept = std::chrono::hours(1);
inline constexpr base::Duration kCompareWaitMin = std::chrono::seconds(1);

class Probes {
public:
    Probes(const Config& config, base::Rng& rng) : config_(config), rng_(rng) {}

    void start(base::TimePoint now);
    // Rules 1 and 4. `patience` is that of the survey.
    void on_survey(const Survey& survey, const Suspicions& suspicions, base::Duration patience, base::TimePoint now,
                   Effects& out);
    // Rule 5.
    void on_death(base::TimePoint now);
    // Whether it was probed because it is cut off.
    bool on_answer(const base::EndpointId& id);
    // Returns those who are to be accused.
    std::vector<base::EndpointId> on_deadline(const Table& table, const base::EndpointId& self,
                                              std::span<const base::EndpointId> neighbors, base::TimePoint now,
                                              Effects& out);
    // This node is late: answers may wait unread, and nothing here is urgent.
    void postpone(base::TimePoint until);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    // By the last survey: the once linked members of rule 4; nobody if it is this node that is cut off (rule 2).
    [[nodiscard]] const std::vector<base::EndpointId>& lost() const { return lost_; }

private:
    enum class Reason : std::uint8_t { cut_off, chance };
    struct Open {
        base::TimePoint until;
        Reason reason = Reason::chance;
    };

    void begin(const base::EndpointId& id, Reason reason, base::TimePoint now, Effects& out);
    void probe_at_random(const Table& table, const base::EndpointId& self, std::span<const base::EndpointId> neighbors,
                         base::TimePoint now, Effects& out);
    [[nodiscard]] bool accuses(const base::EndpointId& id, Reason reason, const Entry& entry, base::TimePoint now);
    [[nodiscard]] std::optional<base::TimePoint> mass_failure_ends_at() const;
    void note_flaws(std::size_t flaws, base::TimePoint now);

    const Config& config_;
    base::Rng& rng_;
    std::map<base::EndpointId, Open> open_;  // At most kProbesMax, and one of rule 3.
    bool is_majority_ = true;                // Rule 2, by the last survey.
    std::vector<base::EndpointId> lost_;     // Sorted.
    std::optional<base::TimePoint> random_at_;
    base::EndpointId missing_;  // Rule 3: who did not answer,
    std::uint32_t missed_ = 0;  // so many times.
    std::size_t flaws_ = 0;
    base::TimePoint hurry_until_ = base::TimePoint::min();  // Rule 4: it has missed a mass failure.
    std::optional<base::TimePoint> compare_at_;
    base::TimePoint deaths_until_ = base::TimePoint::min();  // Rule 5: the end of the time,
    std::size_t deaths_ = 0;                                 // and how many have died in it.
    base::TimePoint compared_at_ = base::TimePoint::min();
    base::Duration compare_wait_ = kCompareWaitMin;
};

}  // namespace grapevine::directory
