#pragma once

// Positions in a log, and sets of its events.
//
// A log is a chain: each batch names the position at which the one before it ended. It forks when its publisher is
// restored from a backup or loses the end of its log, because offsets then repeat in a new epoch. So what a reader has
// read, or a keeper has stored, is a set of events, and not one position.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <vector>

namespace grapevine::wire {

// A position in a log, just before the event with this offset. A publisher begins a new epoch each time it starts.
// Offsets continue from one epoch to the next.
struct Position {
    std::uint64_t epoch = 0;
    std::uint64_t offset = 0;
    friend auto operator<=>(const Position&, const Position&) = default;
};
inline constexpr Position kBeyondAll{std::numeric_limits<std::uint64_t>::max(), 0};

// The events in the half-open range [from, to).
struct Span {
    Position from, to;
    friend bool operator==(const Span&, const Span&) = default;
};

// Consecutive events. A run over several epochs is *coarse*: it stands for every position between its ends.
struct Run {
    Position from, to;
    std::uint64_t previous_epoch = 0;  // The epoch of the event before `from`; 0 if none or irrelevant.

    [[nodiscard]] Position previous_end() const { return {previous_epoch, from.offset}; }
    [[nodiscard]] bool is_coarse() const { return from.epoch != to.epoch; }
    friend bool operator==(const Run&, const Run&) = default;
};

class RunSet {
public:
    RunSet() = default;
    explicit RunSet(const Run& run) { add(run); }

    void add(const Run& run);
    void remove(const Span& span);
    // Merges runs into coarse ones until at most `runs_max` remain, oldest first, preferring runs that continue each
    // other.
    void limit(std::size_t runs_max);

    [[nodiscard]] const std::vector<Run>& runs() const { return runs_; }  // Ascending; they do not touch.
    [[nodiscard]] bool empty() const { return runs_.empty(); }
    [[nodiscard]] Position end() const { return runs_.empty() ? Position() : runs_.back().to; }
    // at() returns the run with the event at `position`, and before() the run with the event before `end`, or null.
    [[nodiscard]] const Run* at(Position position) const;
    [[nodiscard]] const Run* before(Position end) const;
    // Whether the set has the event before `end`. Also true if there is no such event.
    [[nodiscard]] bool reaches(Position end) const { return end.epoch == 0 || before(end) != nullptr; }
    // Whether the set has the event before `end`, and all of that event's ancestors back to `from`.
    [[nodiscard]] bool has_chain(Position from, Position end) const;
    // The hole containing `position`, which must not be in a run. The last hole ends at kBeyondAll.
    [[nodiscard]] Span hole_at(Position position) const;
    // For each run that follows a gap, the position where the gap ends.
    [[nodiscard]] std::vector<Position> missing_ends() const;

    // Returns the runs as spans, joining consecutive ones. If there are more than `spans_max`, the first span has
    // holes.
    [[nodiscard]] std::vector<Span> spans(std::size_t spans_max) const;
    // Returns the first span, outside `excluded`, in which the `offered` spans may hold events that this set lacks. The
    // span ends at this set's next run. `needed` tells it that the event before that position is known to exist.
    [[nodiscard]] std::optional<Span> first_lacking(std::span<const Span> offered, const RunSet& excluded,
                                                    Position needed = {}) const;
    // Counts the offered events that this set lacks. A nonzero result may be inexact if this set has a branch that the
    // spans do not.
    [[nodiscard]] std::uint64_t count_lacking(std::span<const Span> offered) const;

    friend bool operator==(const RunSet&, const RunSet&) = default;

private:
    std::vector<Run> runs_;
};

}  // namespace grapevine::wire
