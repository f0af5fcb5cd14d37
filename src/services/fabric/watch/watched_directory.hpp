#pragma once

// A mirror of another mesh's directory, fed by one of its gateways at a time. It is a directory::Directory without an
// entry of its own.
//
// Rules
//  1. Signed messages are validated as in the own mesh, including admission. So a gateway can withhold but not forge,
//     and a death needs the signed accusations.
//  2. An entry's age is what the gateway reported, plus our monotonic time since. A digest that should have been
//     refreshed by now is ignored. A member that is kept alive by its links stays until the gateway removes it.
//  3. Entries die or go stale only after a full snapshot, and within kWatchedFresh of the gateway's last frame, because
//     otherwise a refutation could be missed. Without a gateway, entries stay and suspicions are withdrawn.
//  4. At the end of a snapshot, the entries that it did not list are removed. So are those that the gateway reports as
//     gone. A suspected member that it reports as dead is left to our own timeout, which the accusations have started.
//  5. on_frame() returns an error for a malformed stream, a bad signature, another mesh's message, or a rate above
//     kWatchedRate. Duplicate, outdated and unadmitted messages are only ignored, because they can be the fault of
//     others.
//  6. An unadmitted digest may have arrived before its authority was known, and its author will not repeat it. So it is
//     kept, and kWatchedRetries of them are checked again in each kWatchBeat.
//
// It holds at most kWatchedEntriesMax members. Its key is a dummy, which the Directory requires.

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ed25519.hpp"
#include "base/rng.hpp"
#include "base/token_bucket.hpp"
#include "base/verification_memo.hpp"
#include "kernel/directory/directory.hpp"
#include "services/fabric/watch/watch_types.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::services {

inline constexpr std::size_t kWatchedEntriesMax = 8192;
inline constexpr base::RateLimit kWatchedRate{2000,
                                              2 * kWatchedEntriesMax};  // In frames; the burst fits two snapshots.
inline constexpr std::size_t kWatchedRetries = 64;
inline constexpr base::Duration kWatchedFresh = std::chrono::milliseconds(250);
// The staleness timeout that a mesh reports is clamped to this range.
inline constexpr base::Duration kWatchedStalenessMin = std::chrono::seconds(2);
inline constexpr base::Duration kWatchedStalenessMax = std::chrono::minutes(10);

struct WatchedCounters {
    std::uint64_t told = 0;      // Signed messages received.
    std::uint64_t accepted = 0;  // Signed messages accepted.
    std::uint64_t passed_over = 0;
    std::uint64_t bytes = 0;  // Of signed messages.
};

class WatchedDirectory {
public:
    // `admission` and `verified` may be null. Otherwise they must outlive this object.
    WatchedDirectory(std::string mesh, directory::Admission* admission, base::VerificationMemo* verified,
                     base::Rng& rng, telemetry::Ledger& ledger);

    // Starts a new stream from this gateway.
    void begin(const base::EndpointId& gateway);
    // Returns the protocol violation, if any.
    std::optional<std::string> on_frame(const wire::WatchFrame& frame, base::TimePoint now,
                                        std::vector<WatchedChanged>& out);
    // Call when the stream has ended.
    void end(std::vector<WatchedChanged>& out);

    void on_deadline(base::TimePoint now, std::vector<WatchedChanged>& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    [[nodiscard]] bool whole() const { return whole_; }
    [[nodiscard]] std::size_t size() const { return directory_ ? directory_->size() : 0; }
    [[nodiscard]] std::vector<directory::Row> rows(base::TimePoint now) const;
    [[nodiscard]] base::ByteView ticket_of(const base::EndpointId& member) const;
    [[nodiscard]] const WatchedCounters& counters() const { return counters_; }

private:
    using Changes = std::vector<WatchedChanged>;
    using Fault = std::optional<std::string>;

    Fault on(const wire::WatchBegin& begin);
    Fault on(const wire::WatchEntry& told, base::TimePoint now, Changes& out);
    void on(const wire::WatchGone& gone, base::TimePoint now, Changes& out);
    void retry_unadmitted(base::TimePoint now, Changes& out);
    void become_whole(base::TimePoint now, Changes& out);
    // Applies the effects. Returns a fault if they show that the gateway sent a bad signed message.
    Fault apply(const directory::Effects& effects, Changes& out);
    Fault on_refused(const directory::Refused& refused);
    void tell(WatchedChange change, const base::EndpointId& id, std::vector<base::EndpointId> accusers, Changes& out);

    std::string mesh_;
    directory::Admission* admission_;
    base::VerificationMemo* verified_;
    base::Rng& rng_;
    telemetry::Ledger& ledger_;
    base::SecretKey nobody_;
    std::unique_ptr<directory::Directory> directory_;  // Null until the first WatchBegin.
    std::optional<base::EndpointId> gateway_;
    bool begun_ = false;
    bool whole_ = false;
    std::set<base::EndpointId> listed_;                        // The entries of an incomplete snapshot.
    std::map<base::EndpointId, wire::WatchEntry> unadmitted_;  // At most kWatchedEntriesMax.
    base::EndpointId retried_;                                 // The last unadmitted entry that was rechecked.
    base::TimePoint retried_at_;
    base::TokenBucket rate_;
    base::TimePoint heard_at_;
    WatchedCounters counters_;
};

}  // namespace grapevine::services
