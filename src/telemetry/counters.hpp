#pragma once

// Counters whose names are written once, as the members of a struct:
//
//   struct Counters {
//       GRAPEVINE_COUNTERS(sent, dropped_full);
//   };
//   telemetry::append(out, "echo.", counters_);  // "echo.sent" and "echo.dropped_full"
//
// Each is a std::uint64_t that starts at zero. metric_catalogue.hpp says as what each name is exported.

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

#include "base/named_enum.hpp"

#define GRAPEVINE_COUNTER_DECLARE(r, unused, name) std::uint64_t name = 0;
#define GRAPEVINE_COUNTER_VISIT(r, visit, name) visit(BOOST_PP_STRINGIZE(name), name);
#define GRAPEVINE_COUNTER_ADD(r, more, name) (name) += (more).name;

// Declares up to 64 counters and two methods: for_each(visit) calls visit(name, value), and add() adds another set.
#define GRAPEVINE_COUNTERS(...)                                         \
    GRAPEVINE_FOR_EACH(GRAPEVINE_COUNTER_DECLARE, _, __VA_ARGS__)       \
    void for_each(auto visit) const {                                   \
        GRAPEVINE_FOR_EACH(GRAPEVINE_COUNTER_VISIT, visit, __VA_ARGS__) \
    }                                                                   \
    void add(const auto& more) {                                        \
        GRAPEVINE_FOR_EACH(GRAPEVINE_COUNTER_ADD, more, __VA_ARGS__)    \
    }                                                                   \
    static_assert(true)

namespace grapevine::telemetry {

// A counter of a part of the node, as the control socket shows it: "gossip.duplicates".
struct NamedCounter {
    std::string name;
    std::uint64_t value = 0;
};

// These append counters to `out`, with `prefix` before each name.
inline void append(std::vector<NamedCounter>& out, std::string_view prefix, std::initializer_list<NamedCounter> more) {
    for (const NamedCounter& counter : more)
        out.push_back({std::string(prefix) + counter.name, counter.value});
}
template <typename Counters>
void append(std::vector<NamedCounter>& out, std::string_view prefix, const Counters& counters) {
    counters.for_each(
        [&](const char* name, std::uint64_t value) { out.push_back({std::string(prefix) + name, value}); });
}

}  // namespace grapevine::telemetry
