#pragma once

// The named tests of `grapevine test`, which run against a live cluster. Each reports what it measured or what is
// wrong. docs/reference/battery.md describes them for users.
//
// To add a test, write its function in one of the *_tests.cpp, declare it here, and add a row to battery.cpp.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/named_enum.hpp"
#include "base/time.hpp"
#include "tools/battery/ground.hpp"

namespace grapevine::apps {

GRAPEVINE_NAMED_ENUM(TestOutcome, passed, failed, skipped);

struct Finding {
    TestOutcome outcome = TestOutcome::skipped;
    std::string text;  // Why it did not pass, or what was measured.
};
inline Finding passed(std::string measured) {
    return {TestOutcome::passed, std::move(measured)};
}
inline Finding failed(std::string why) {
    return {TestOutcome::failed, std::move(why)};
}
inline Finding skipped(std::string why) {
    return {TestOutcome::skipped, std::move(why)};
}
// Turns a status into a test result. A pass includes `measured` and the retries.
Finding finding(const base::Status& status, const Ground& ground, std::string measured);

// How a test uses fault injection.
enum class TestFaults : std::uint8_t {
    none,    // Runs without faults.
    also,    // Runs again under faults, if requested.
    needed,  // Injects its own faults.
};

struct TestSpec {
    std::string_view name;
    std::string_view summary;
    std::string_view takes;  // How long the test takes, such as "10 s".
    TestFaults faults = TestFaults::none;
    Finding (*run)(Ground& ground) = nullptr;
};

// Returns all tests, in the order in which they run.
[[nodiscard]] std::span<const TestSpec> battery();
// Errors: invalid, suggesting the most similar name.
base::Result<const TestSpec*> find_test(std::string_view name);

inline constexpr std::size_t kFaultsMeanwhile = 3;

struct TestResult {
    const TestSpec* test = nullptr;
    bool is_under_faults = false;       // The test ran under faults.
    std::vector<std::string> faults{};  // The injected faults.
    Finding finding{};
    std::uint64_t started_unix_ms = 0;
    base::Duration took{};
};
// With State::hurt, runs the test under kFaultsMeanwhile random faults and then requires the cluster to recover.
[[nodiscard]] TestResult run_test(const TestSpec& test, Ground& ground, Ground::State state);

// frame_tests.cpp: how a node handles frames.
Finding framer_roundtrip(Ground& ground);
Finding framer_truncation(Ground& ground);
Finding traced_frame_roundtrip(Ground& ground);
Finding unknown_tag_refused(Ground& ground);
// stream_tests.cpp
Finding stream_echo(Ground& ground);
Finding stream_flood(Ground& ground);
// mesh_tests.cpp: membership and connectivity.
Finding all_types_present(Ground& ground);
Finding swarm_forms(Ground& ground);
Finding mesh_to_mesh(Ground& ground);
// chaos_tests.cpp
Finding remove_resilience(Ground& ground);
Finding soak_1min(Ground& ground);
Finding soak_5min(Ground& ground);

}  // namespace grapevine::apps
