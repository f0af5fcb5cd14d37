#pragma once

// Schedules the attempts to join through *seeds*, the configured contacts of a mesh.
//
// Rules
//  1. All seeds are tried at the start, and never given up. Retries use an exponential backoff from 1 s to 30 s with
//     "equal jitter" (Brooker, "Exponential Backoff And Jitter", 2015), so that a thousand nodes do not return in step.
//  2. When a seed is lost, its backoff starts over.
//  3. While the node has no neighbour, the backoff starts at 200 ms. On losing its last neighbour, it retries all seeds
//     at once, though at least 200 ms after their last attempt.
//  4. SeedRetry reports each wait, with its cause.
//  5. A seed that is this node itself is skipped. A seed that is named twice gets the newer addresses.
//
// A seed is *live* if it is a neighbour or has a fresh entry in the directory. A live seed is not dialled, or a
// thousand nodes would compete for its few slots. An attempt without a result fails after attempt_timeout. Without
// neighbours it fails after the shorter isolated_timeout, because a Join can be lost on the link of an earlier
// incarnation.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bounded.hpp"
#include "base/ids.hpp"
#include "base/rng.hpp"
#include "base/time.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::paths {

struct SeedConfig {
    base::Duration backoff_first = std::chrono::seconds(1);
    base::Duration backoff_max = std::chrono::seconds(30);
    base::Duration isolated_first = std::chrono::milliseconds(200);
    base::Duration attempt_timeout = std::chrono::seconds(10);
    base::Duration isolated_timeout = std::chrono::seconds(1);  // Attempt timeout while there are no neighbours.
    std::size_t seeds_max = 64;
};

// Dial the seed and join the mesh through it.
struct JoinVia {
    wire::EndpointAddr seed;
    friend bool operator==(const JoinVia&, const JoinVia&) = default;
};

// Attempt number `attempt` follows after `delay`, because of `reason`. Attempts count from 1 since the seed was last
// live.
struct SeedRetry {
    base::EndpointId id;
    std::uint32_t attempt = 0;
    base::Duration delay{};
    std::string reason;
    friend bool operator==(const SeedRetry&, const SeedRetry&) = default;
};

using SeedEffect = std::variant<JoinVia, SeedRetry>;
using SeedEffects = std::vector<SeedEffect>;

struct SeedCounters {
    std::uint64_t attempts = 0;
    std::uint64_t failures = 0;
    std::uint64_t losses = 0;
    std::uint64_t skipped_self = 0;
    std::uint64_t refused_full = 0;
    friend bool operator==(const SeedCounters&, const SeedCounters&) = default;
};

enum class Connectivity : std::uint8_t { isolated, connected };

// The status of a seed.
struct SeedProgress {
    wire::EndpointAddr addr;
    std::optional<base::TimePoint> missed_since;  // When the seed was added or lost; absent while it is live.
};

class SeedDialer {
public:
    SeedDialer(const base::EndpointId& self, const SeedConfig& config, base::Rng& rng);

    // `no` when the seed is this node itself or seeds_max is reached; both are counted.
    base::Admitted add_seed(const wire::EndpointAddr& seed, base::TimePoint now, SeedEffects& out);

    void remove_seed(const base::EndpointId& id) { seeds_.erase(id); }

    void on_seed_live(const base::EndpointId& id);
    void on_seed_lost(const base::EndpointId& id, std::string reason, base::TimePoint now, SeedEffects& out);
    void on_attempt_failed(const base::EndpointId& id, std::string reason, base::TimePoint now, SeedEffects& out);
    void set_connectivity(Connectivity connectivity, base::TimePoint now, SeedEffects& out);
    // Retries the seeds soon, because this machine's address or relay has changed.
    void on_new_address(base::TimePoint now, SeedEffects& out);

    void on_deadline(base::TimePoint now, SeedEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    [[nodiscard]] bool is_seed(const base::EndpointId& id) const { return seeds_.find(id) != nullptr; }
    [[nodiscard]] std::size_t size() const { return seeds_.size(); }
    [[nodiscard]] std::vector<SeedProgress> standings() const;
    [[nodiscard]] const SeedCounters& counters() const { return counters_; }

private:
    enum class Phase : std::uint8_t { waiting, dialing, live };
    struct Seed {
        wire::EndpointAddr addr;
        Phase phase = Phase::waiting;
        std::uint32_t attempts = 0;
        std::uint32_t backoff_step = 0;
        base::TimePoint due;  // Waiting: the next attempt. Dialing: when the attempt counts as failed.
        base::TimePoint last_attempt;
        base::TimePoint missed_since;  // Not meaningful while the seed is live.
    };

    void hurry(base::TimePoint now, SeedEffects& out);
    void dial(Seed& seed, base::TimePoint now, SeedEffects& out);
    void wait(Seed& seed, std::string reason, base::TimePoint now, SeedEffects& out);
    [[nodiscard]] base::Duration backoff(std::uint32_t step);

    base::EndpointId self_;
    SeedConfig config_;
    base::Rng& rng_;
    Connectivity connectivity_ = Connectivity::isolated;
    base::BoundedMap<base::EndpointId, Seed> seeds_;
    SeedCounters counters_;
};

}  // namespace grapevine::paths
