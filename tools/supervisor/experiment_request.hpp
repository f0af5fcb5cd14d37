#pragma once

// A client's request that the supervisor run an *experiment*: a fault, a soak or named tests. It is fully validated
// before it is turned into a command line, so that it cannot inject options.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"
#include "tools/chaos/fault.hpp"
#include "tools/supervisor/request_reader.hpp"

namespace grapevine::apps {

inline constexpr std::size_t kExperimentNamesMax = 256;           // Tests or primitives of one request.
inline constexpr std::uint64_t kExperimentRateMax = 100'000;      // Messages a second.
inline constexpr std::uint64_t kExperimentSeedMax = 1ULL << 53U;  // JSON's numbers are exact up to here.
inline constexpr std::size_t kExperimentCommandMax = 4096;        // Bytes.
inline constexpr base::Duration kExperimentLengthMax = std::chrono::hours(24);

enum class ExperimentKind : std::uint8_t { chaos_run, chaos_soak, test };
// "chaos-run", "chaos-soak", "test".
std::string_view name(ExperimentKind kind);

struct ExperimentRequest {
    static constexpr std::string_view kOp = "experiment";
    ExperimentKind kind = ExperimentKind::chaos_run;
    std::vector<std::string> words{};  // The arguments after "grapevine", without --events and --up.
    bool needs_faults = false;         // The nodes must allow faults.
};
// An event of a command that somebody else has started. Nothing of it is executed.
struct ExperimentEventRequest {
    static constexpr std::string_view kOp = "experiment-event";
    ExperimentKind kind = ExperimentKind::chaos_run;
    std::string command{};
    std::string event{};  // As JSON.
};
struct StopExperimentRequest {
    static constexpr std::string_view kOp = "experiment-stop";
};
struct ExperimentsRequest {
    static constexpr std::string_view kOp = "experiments";
};

ExperimentRequest decode_experiment(RequestReader& in);
ExperimentEventRequest decode_reported_event(RequestReader& in);

}  // namespace grapevine::apps
