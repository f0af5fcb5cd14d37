#include "tools/battery/battery.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "api/toolkit/text.hpp"
#include "base/encoding.hpp"
#include "base/parsing.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "tools/chaos/meanwhile.hpp"

namespace grapevine::apps {

namespace {

constexpr std::array<TestSpec, 12> kBattery{{
    {"framer-roundtrip", "each node answers each kind of frame as the protocol says", "1 s", TestFaults::also,
     framer_roundtrip},
    {"framer-truncation", "a frame truncated at any byte ends only its own stream", "1 s", TestFaults::also,
     framer_truncation},
    {"traced-frame-roundtrip", "a frame that is part of a trace continues it in the other node", "1 s",
     TestFaults::also, traced_frame_roundtrip},
    {"unknown-tag-refused", "a frame of an unknown kind is refused, and the session goes on", "1 s", TestFaults::also,
     unknown_tag_refused},
    {"stream-echo", "a stream echoes every byte sent on it", "1 s", TestFaults::also, stream_echo},
    {"stream-flood", "a stream that nobody reads does not hold up 31 others", "10 s", TestFaults::also, stream_flood},
    {"all-types-present", "each node lists all running members, with fresh digests", "1 s", TestFaults::none,
     all_types_present},
    {"swarm-forms", "the neighbours of the nodes connect each mesh", "1 s", TestFaults::none, swarm_forms},
    {"mesh-to-mesh", "requests reach other meshes, and no mesh lists nodes of another one", "1 s", TestFaults::also,
     mesh_to_mesh},
    {"remove-resilience", "6 nodes join and 3 of them are killed: the others notice, and go on", "10 s",
     TestFaults::none, remove_resilience},
    {"soak-1min", "faults for a minute: each is noticed, and the cluster recovers", "1 min", TestFaults::needed,
     soak_1min},
    {"soak-5min", "the same for five minutes", "5 min", TestFaults::needed, soak_5min},
}};

// Derives a per-test seed, so that a test gets the same faults whether it runs alone or with others.
std::uint64_t seed_of_faults(const TestSpec& test, std::uint64_t seed) {
    for (const char letter : test.name)
        seed = seed * 31 + static_cast<std::uint8_t>(letter);
    return seed;
}

// Combines the result of a test run under faults with whether the cluster recovered.
Finding combined(Finding during, const chaos::Meanwhile& after) {
    if (after.verdict == chaos::Verdict::skipped) return skipped(after.why);
    if (after.verdict == chaos::Verdict::passed) return during;
    const bool is_sound = during.outcome != TestOutcome::failed;
    return failed((is_sound ? "" : during.text + "; ") + "afterwards the cluster did not heal: " + after.why);
}

}  // namespace

Finding finding(const base::Status& status, const Ground& ground, std::string measured) {
    if (!status) return failed(status.error().message);
    const std::size_t again = ground.repeated();
    if (again > 0) measured += ", tried again " + (again == 1 ? "once" : std::to_string(again) + " times");
    return passed(std::move(measured));
}

std::span<const TestSpec> battery() {
    return kBattery;
}

base::Result<const TestSpec*> find_test(std::string_view name) {
    std::vector<std::string_view> names;
    for (const TestSpec& test : kBattery) {
        if (test.name == name) return &test;
        names.push_back(test.name);
    }
    const std::string_view near = base::closest(name, names);
    return base::invalid("no test '" + base::printable(name) + "'" +
                         (near.empty() ? "; see grapevine test ls" : "; did you mean " + std::string(near) + "?"));
}

TestResult run_test(const TestSpec& test, Ground& ground, Ground::State state) {
    TestResult result{&test, state == Ground::State::hurt};
    result.started_unix_ms = wall_now().unix_ms;
    const base::TimePoint began = ground.cluster().now();
    ground.set_state(state);
    if (const auto seen = ground.look(); !seen) {
        result.finding = failed(seen.error().message);
    } else if (state == Ground::State::calm) {
        result.finding = test.run(ground);
    } else {
        Finding during;
        const auto done = chaos::run_under_faults(ground.cluster(), seed_of_faults(test, ground.seed()),
                                                  kFaultsMeanwhile, [&] { during = test.run(ground); });
        for (const chaos::Fault& fault : done.faults)
            result.faults.push_back(chaos::to_text(fault));
        result.finding = combined(std::move(during), done);
    }
    result.took = ground.cluster().now() - began;
    return result;
}

}  // namespace grapevine::apps
