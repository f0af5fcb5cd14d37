#pragma once

// Detects leaks, by limiting the number and the age of the objects of each kind in the ledger. The owner of the objects
// provides an Allowance for each kind. Commands print such a limit as an "invariant".
//
//  1. A kind without an allowance is not checked.
//  2. A breach is reported once it has lasted for kGrace, so objects that are being torn down do not count. That takes
//     at most kLookAgain + kGrace, less than a minute.
//  3. LimitExceeded and LimitKept alternate, and each is reported once.
//  4. Checks run on the owner's own wake-ups, at most once in kCheckEvery. next_deadline() asks for a wake-up only to
//     report a breach, or if objects exist and there was no check for kLookAgain.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/time.hpp"
#include "telemetry/ledger.hpp"
#include "telemetry/recorder.hpp"

namespace grapevine::telemetry {

struct Allowance {
    std::uint64_t alive_max = 0;
    std::optional<base::Duration> age_max;  // Limits the age of the oldest object.
    friend bool operator==(const Allowance&, const Allowance&) = default;
};

class Allowances {
public:
    void set(Kind kind, std::uint64_t alive_max, std::optional<base::Duration> age_max = std::nullopt) {
        of_[static_cast<std::size_t>(kind)] = Allowance{alive_max, age_max};
    }
    [[nodiscard]] const std::optional<Allowance>& operator[](Kind kind) const {
        return of_[static_cast<std::size_t>(kind)];
    }

private:
    std::array<std::optional<Allowance>, kKinds> of_{};
};

struct LimitExceeded {
    Kind kind = Kind::count_;
    std::uint64_t alive = 0;
    Allowance allowed;
    base::Duration oldest{};
    base::Duration lasting{};  // Since the breach was first seen.
    friend bool operator==(const LimitExceeded&, const LimitExceeded&) = default;
};
struct LimitKept {
    Kind kind = Kind::count_;
    base::Duration broken_for{};  // Since the breach was reported.
    friend bool operator==(const LimitKept&, const LimitKept&) = default;
};
using LimitChange = std::variant<LimitExceeded, LimitKept>;

// One line for people: "stream: 40 alive, at most 12 allowed (each has an owner)".
std::string describe(const LimitExceeded& broken);
// Records the span mesh.ledger.invariant_broken, from when the breach was first seen until now.
void record(Recorder& recorder, const LimitExceeded& broken);

class LeakLimits {
public:
    static constexpr base::Duration kCheckEvery = std::chrono::seconds(5);
    static constexpr base::Duration kGrace = std::chrono::seconds(20);
    static constexpr base::Duration kLookAgain = std::chrono::seconds(25);

    [[nodiscard]] bool due(base::TimePoint now) const { return !checked_ || now >= due_; }
    // Compares the census with the allowances, and appends a report for each breach that began or ended.
    void check(const Census& census, const Allowances& allowances, base::TimePoint now, std::vector<LimitChange>& out);
    // Returns nothing before the first check().
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const { return deadline_; }

    // Whether a breach has been seen but not yet reported.
    [[nodiscard]] bool is_waiting() const { return waiting_; }
    [[nodiscard]] bool is_broken(Kind kind) const { return states_[static_cast<std::size_t>(kind)].told.has_value(); }
    [[nodiscard]] std::size_t broken() const;                          // Current breaches.
    [[nodiscard]] std::uint64_t broken_ever() const { return ever_; }  // Total breaches reported.

private:
    struct State {
        std::optional<base::TimePoint> since;  // When the breach was first seen.
        std::optional<base::TimePoint> told;
    };
    void judge(Kind kind, const Count& count, const Allowance& allowed, base::TimePoint now,
               std::vector<LimitChange>& out);
    void plan(const Census& census, const Allowances& allowances, base::TimePoint now);

    std::array<State, kKinds> states_{};
    bool checked_ = false;
    bool waiting_ = false;
    base::TimePoint due_{};
    std::optional<base::TimePoint> deadline_;
    std::uint64_t ever_ = 0;
};

}  // namespace grapevine::telemetry
