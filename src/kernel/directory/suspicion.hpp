#pragma once

// The open suspicions: who is accused, by whom, and when it will be declared dead. The timeout shrinks with the number
// of independent accusers, as in Lifeguard (Dadgar, Phillips, Currey 2018, section IV-B). With C accusers beyond the
// first, and K = suspicion_accusers - 1, it is
//
//   max(min, max - (max - min) * log(C + 1) / log(K + 1))
//
// from the first accusation. A confirmed accusation shortens the remaining time to suspicion_min, never to zero, so the
// accused can always refute. An accuser may have half weight or none, and then its confirmation shortens nothing. If
// all neighbours of the accused accuse it with full weight, nobody could hear a refutation, and the timeout is
// suspicion_unanimous.
//
// A suspicion keeps the sequence number with which it began. Otherwise a stream of accusations could outrun every
// refutation.

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.hpp"
#include "base/timeout.hpp"
#include "kernel/directory/directory_types.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::directory {

struct Suspicion {
    std::vector<Accuser> accusers;  // The first kAccusersMax.
    wire::Sequence sequence;        // The accused's sequence number when the suspicion began.
    base::TimePoint since;
    base::Timeout timeout;
    telemetry::LedgerEntry ledger_entry;
    std::size_t weight = 0;  // The sum of the accusers' Weight values; a full accuser counts 2.
};

enum class Weight : std::uint8_t { none = 0, half = 1, full = 2 };
enum class Accepted : std::uint8_t { begun, joined, known, full };

class Suspicions {
public:
    Suspicions(const Config& config, telemetry::Ledger& ledger) : config_(config), ledger_(ledger) {}

    Accepted accuse(const base::EndpointId& accused, wire::Sequence sequence, const Accuser& accuser,
                    base::TimePoint now, Weight weight = Weight::full);
    // `neighbors` are those in the accused's digest.
    void check_unanimity(const base::EndpointId& accused, const std::vector<base::EndpointId>& neighbors);
    bool erase(const base::EndpointId& accused);
    // Returns the accused members whose timeout has expired, sorted by id.
    [[nodiscard]] std::vector<base::EndpointId> expire(base::Now now);

    [[nodiscard]] const Suspicion* find(const base::EndpointId& accused) const;
    [[nodiscard]] bool accused_by(const base::EndpointId& accused, const base::EndpointId& accuser) const;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    [[nodiscard]] std::size_t size() const { return suspicions_.size(); }
    [[nodiscard]] base::Duration timeout(std::size_t accusers) const;

private:
    void refresh_next();

    const Config& config_;
    telemetry::Ledger& ledger_;
    std::map<base::EndpointId, Suspicion> suspicions_;
    std::optional<base::TimePoint> next_;
};

}  // namespace grapevine::directory
