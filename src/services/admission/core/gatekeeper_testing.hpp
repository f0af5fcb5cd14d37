#pragma once

// One-line calls of a Gatekeeper, for its tests. The default node type is "broker", and both clocks have advanced by
// `since`.

#include <optional>
#include <string>
#include <string_view>

#include <gtest/gtest.h>

#include "services/admission/core/admission_testing.hpp"
#include "services/admission/core/gatekeeper.hpp"

namespace grapevine::admission::testing {

using base::Bytes;

inline Decision ask(Gatekeeper& gate, std::uint8_t who, const Bytes& ticket_bytes, Use wanted = Use::member,
                    std::string_view type = "broker", base::Duration since = 0s) {
    return gate.judge({id(who), wanted, type, ticket_bytes}, at(since), wall(since));
}
inline bool admits(Gatekeeper& gate, std::uint8_t who, const Bytes& ticket_bytes, Use wanted = Use::member,
                   base::Duration since = 0s) {
    return std::holds_alternative<Grant>(ask(gate, who, ticket_bytes, wanted, "broker", since));
}
// The cause of a denial, which must also be the only one counted by this question.
inline std::optional<Cause> cause_of(Gatekeeper& gate, std::uint8_t who, const Bytes& ticket_bytes,
                                     Use wanted = Use::member, std::string_view type = "broker",
                                     base::Duration since = 0s) {
    Counters expected = gate.counters();
    const Decision verdict = ask(gate, who, ticket_bytes, wanted, type, since);
    const auto* denial = std::get_if<Denial>(&verdict);
    if (denial == nullptr) return std::nullopt;
    ++expected.denied[static_cast<std::size_t>(denial->cause)];
    EXPECT_EQ(gate.counters(), expected);
    return denial->cause;
}
inline std::string message_of(Gatekeeper& gate, std::uint8_t who, const Bytes& ticket_bytes, Use wanted = Use::member) {
    const Decision verdict = ask(gate, who, ticket_bytes, wanted);
    const auto* denial = std::get_if<Denial>(&verdict);
    return denial == nullptr ? "" : denial->message;
}
inline Effects hear(Gatekeeper& gate, const Bytes& record) {
    Effects out;
    (void)gate.take_record(record, wall(0s), wall(0s), out);
    return out;
}
inline Effects wait(Gatekeeper& gate, base::Duration since, base::WallTime wall_time) {
    Effects out;
    gate.on_deadline(at(since), wall_time, out);
    return out;
}
inline Effects wait(Gatekeeper& gate, base::Duration since) {
    return wait(gate, since, wall(since));
}

}  // namespace grapevine::admission::testing
