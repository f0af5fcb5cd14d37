#include "telemetry/leak_limits.hpp"

#include <algorithm>

#include "base/units.hpp"
#include "telemetry/catalogue.hpp"

namespace grapevine::telemetry {

namespace {

base::Duration age(const Count& count, base::TimePoint now) {
    return count.oldest && *count.oldest < now ? now - *count.oldest : base::Duration(0);
}

bool breaks(const Count& count, const Allowance& allowed, base::TimePoint now) {
    return count.tally.alive() > allowed.alive_max || (allowed.age_max && age(count, now) > *allowed.age_max);
}

std::string seconds_text(base::Duration duration) {
    return std::to_string(std::chrono::duration_cast<std::chrono::seconds>(duration).count()) + " s";
}

}  // namespace

std::string describe(const LimitExceeded& broken) {
    std::string text(name(broken.kind));
    text += ": " + std::to_string(broken.alive) + " alive, at most " + std::to_string(broken.allowed.alive_max) +
            " allowed";
    if (broken.allowed.age_max)
        text += "; the oldest " + seconds_text(broken.oldest) + ", at most " + seconds_text(*broken.allowed.age_max);
    return text + " (" + std::string(invariant(broken.kind)) + ")";
}

void record(Recorder& recorder, const LimitExceeded& broken) {
    const std::uint64_t now = recorder.unix_ns();
    const auto lasting = static_cast<std::uint64_t>(std::max<base::Duration::rep>(broken.lasting.count(), 0));
    OpenSpan span = recorder.begin_at(spans::kLimitExceeded, now > lasting ? now - lasting : now);
    if (!span) return;
    span.set("kind", name(broken.kind)).set("invariant", invariant(broken.kind));
    span.set("alive", static_cast<std::int64_t>(broken.alive));
    span.set("limit", static_cast<std::int64_t>(broken.allowed.alive_max));
    span.set("oldest_ms", base::in_ms(broken.oldest));
    if (broken.allowed.age_max) span.set("oldest_limit_ms", base::in_ms(*broken.allowed.age_max));
    span.fail(describe(broken));
    recorder.end(std::move(span));
}

void LeakLimits::check(const Census& census, const Allowances& allowances, base::TimePoint now,
                       std::vector<LimitChange>& out) {
    for (std::size_t i = 0; i < kKinds; ++i) {
        const auto kind = static_cast<Kind>(i);
        if (const auto& allowed = allowances[kind]) judge(kind, census[i], *allowed, now, out);
    }
    plan(census, allowances, now);
}

void LeakLimits::judge(Kind kind, const Count& count, const Allowance& allowed, base::TimePoint now,
                       std::vector<LimitChange>& out) {
    State& state = states_[static_cast<std::size_t>(kind)];
    if (!breaks(count, allowed, now)) {
        if (state.told) out.emplace_back(LimitKept{kind, now - *state.told});
        state = {};
        return;
    }
    if (!state.since) state.since = now;
    if (state.told || now < *state.since + kGrace) return;
    state.told = now;
    ++ever_;
    out.emplace_back(LimitExceeded{kind, count.tally.alive(), allowed, age(count, now), now - *state.since});
}

void LeakLimits::plan(const Census& census, const Allowances& allowances, base::TimePoint now) {
    checked_ = true;
    waiting_ = false;
    due_ = now + kCheckEvery;
    deadline_.reset();
    for (std::size_t i = 0; i < kKinds; ++i) {
        if (!allowances[static_cast<Kind>(i)]) continue;
        const State& state = states_[i];
        if (census[i].tally.alive() > 0) deadline_ = base::earliest(deadline_, now + kLookAgain);
        if (!state.since || state.told) continue;
        waiting_ = true;
        deadline_ = base::earliest(deadline_, *state.since + kGrace);
    }
    if (deadline_) due_ = std::min(due_, *deadline_);
}

std::size_t LeakLimits::broken() const {
    return static_cast<std::size_t>(
        std::count_if(states_.begin(), states_.end(), [](const State& state) { return state.told.has_value(); }));
}

}  // namespace grapevine::telemetry
