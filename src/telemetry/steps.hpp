#pragma once

// Consecutive child spans that fill their parent without gaps. Each begins where the previous one ended, so time
// without the CPU is attributed to a step too.

#include <cstdint>
#include <utility>

#include "telemetry/recorder.hpp"

namespace grapevine::telemetry {

class Steps {
public:
    // The first step begins at `start_unix_ns`, on the node's own clock. `recorder` and `whole` outlive the steps.
    Steps(Recorder& recorder, const OpenSpan& whole, std::uint64_t start_unix_ns)
        : recorder_(recorder), whole_(whole), at_(start_unix_ns) {}

    [[nodiscard]] OpenSpan begin(const SpanSpec& spec) { return recorder_.begin(spec, whole_, at_); }
    void end(OpenSpan step) { end_at(std::move(step), recorder_.unix_ns()); }
    void end_at(OpenSpan step, std::uint64_t end_unix_ns) {
        at_ = end_unix_ns;
        recorder_.end_at(std::move(step), at_);
    }
    // The time at which the last step ended.
    [[nodiscard]] std::uint64_t at() const { return at_; }

private:
    Recorder& recorder_;
    const OpenSpan& whole_;
    std::uint64_t at_;
};

}  // namespace grapevine::telemetry
