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

// A place in a log, before the event with this offset. A publisher begins a new epoch after each start. Offsets go on
// from one epoch to the next.
struct Position {
    std::uint64_t epoch = 0;
    std::uint64_t offset = 0;
    friend auto operator<=>(const Position&, const Position&) = default;
};
inline constexpr Position kBeyondAll{std::numeric_limits<std::uint64_t>::max(), 0};

// The events from `from` up to, but without, `to`.
struct Span {
    Position from, to;
    friend bool operator==(const Span&, const Span&) = default;
};

// Consecutive events. A run over several epochs is *coarse*: it stands for every position between its ends.
struct Run {
    Position from, to;
    std::uint64_t previous_epoch = 0;  // Of the event before `from`. 0: there is none, or it does not matter.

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
    // Makes coarse runs until there are at most so many: of the oldest that continue each other, else of the oldest.
    void limit(std::size_t runs_max);

    [[nodiscard]] const std::vector<Run>& runs() const { return runs_; }  // Ascending; they do not touch.
    [[nodiscard]] bool empty() const { return runs_.empty(); }
    [[nodiscard]] Position end() const { return runs_.empty() ? Position() : runs_.back().to; }
    // The run with the event at `position`, and the one with the event before `end`. Null: there is none.
    [[nodiscard]] const Run* at(Position position) const;
    [[nodiscard]] const Run* before(Position end) const;
    // Whether it has the event before `end`, or there is no such event.
    [[nodiscard]] bool reaches(Position end) const { return end.epoch == 0 || before(end) != nullptr; }
    // Whether it has the event before `end` and all its ancestors from `from` on.
    [[nodiscard]] bool has_chain(Position from, Position end) const;
    // The space between two runs that has `position`, which is in no run. The last one ends at kBeyondAll.
    [[nodiscard]] Span hole_at(Position position) const;
    // The ends of the events that it lacks although it has the ones that follow them.
    [[nodiscard]] std::vector<Position> missing_ends() const;

    // With runs that continue each other joined. If there are more than `spans_max`, the first has holes.
    [[nodiscard]] std::vector<Span> spans(std::size_t spans_max) const;
    // The first place, outside `excluded`, where somebody whose spans() are `offered` may have events that this set
    // lacks. It ends where this set goes on. The event before `needed` is known to exist.
    [[nodiscard]] std::optional<Span> first_lacking(std::span<const Span> offered, const RunSet& excluded,
                                                    Position needed = {}) const;
    // How many of these events it lacks. It may be more if this set has a branch that the spans do not, but not if the
    // result is 0.
    [[nodiscard]] std::uint64_t count_lacking(std::span<const Span> offered) const;

    friend bool operator==(const RunSet&, const RunSet&) = default;

private:
    std::vector<Run> runs_;
};

}  // namespace grapevine::wire
