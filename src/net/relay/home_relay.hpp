#pragma once

// Chooses the relays to which a node stays connected: its *home* relay, through which others reach it, and a spare one
// that can take over at once.
//
// Rules
//  1. The home is the fastest relay that answers.
//  2. It changes only for a relay with less than two thirds of its latency, because every change has to reach all
//     peers.
//  3. Relays whose last attempt failed are used only if there are not enough others.
//  4. If there are more candidates than connections, a candidate is connected only after an attempt to measure its
//     latency.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/time.hpp"

namespace grapevine::relay {

inline constexpr std::size_t kRelaysKept = 2;

struct RelayCandidate {
    enum class State : std::uint8_t {
        unknown,    // Not tried yet, or an attempt is in progress.
        answering,  // Connected, and it answered a ping.
        failed,     // The last attempt or connection failed.
    };
    State state = State::unknown;
    bool measured = false;                  // A latency measurement has finished, successfully or not.
    std::optional<base::Duration> latency;  // Round-trip time.
};

struct HomeChoice {
    std::optional<std::size_t> home;  // Index of the candidate.
    std::vector<std::size_t> keep;    // Relays to stay connected to: at most kRelaysKept, home first.
};
// `home` is the index of the current home relay.
HomeChoice choose_home(const std::vector<RelayCandidate>& candidates, std::optional<std::size_t> home);

}  // namespace grapevine::relay
