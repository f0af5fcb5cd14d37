#pragma once

// Helpers for the tests and the fuzzer of this folder: fixed keys, numbered admission tickets, and effects by kind.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/assert.hpp"
#include "base/ed25519.hpp"
#include "base/time.hpp"
#include "services/admission/core/gatekeeper.hpp"
#include "services/admission/wire/admission.hpp"

namespace grapevine::admission::testing {

using namespace std::chrono_literals;

inline constexpr std::uint64_t kStartS = 1'800'000'000;  // 2027-01-15T08:00:00Z.

inline base::TimePoint at(base::Duration since_start) {
    return base::TimePoint{} + 1h + since_start;
}
// The wall clock of a node whose clock is right.
inline base::WallTime wall(base::Duration since_start) {
    return {kStartS * 1000 + static_cast<std::uint64_t>(since_start / 1ms)};
}

inline base::SecretKey key(std::uint8_t n) {
    return *base::SecretKey::from_seed(base::Bytes(32, n));
}
inline base::EndpointId id(std::uint8_t n) {
    return key(n).id();
}
inline const base::SecretKey& authority() {
    static const base::SecretKey kKey = key(200);
    return kKey;
}
inline const base::SecretKey& other_authority() {
    static const base::SecretKey kKey = key(201);
    return kKey;
}

// A member's ticket of "mesh1" for any type, good for an hour.
inline wire::AdmissionTicket ticket(std::uint8_t node) {
    wire::AdmissionTicket made;
    made.mesh = "mesh1";
    made.node = id(node);
    made.expires_unix_s = kStartS + 3600;
    made.signed_unix_ms = kStartS * 1000;
    return made;
}
inline wire::AdmissionTicket visitor_ticket(std::uint8_t node) {
    wire::AdmissionTicket made = ticket(node);
    made.use = Use::visitor;
    return made;
}
inline base::Bytes bytes_of(wire::AdmissionTicket made, const base::SecretKey& by = authority()) {
    return wire::sign_ticket(by, std::move(made)).envelope;
}

// Of the tickets that were signed until `since`.
inline base::Bytes removal_of(std::uint8_t node, const base::SecretKey& by = authority(),
                              const std::string& mesh = "mesh1", base::Duration since = 0s) {
    return wire::sign_record(by, {mesh, wire::kExpiryMax, {}, wire::Removal{id(node), wall(since).unix_ms}})->envelope;
}

inline Policy open_policy() {
    return {"mesh1", "broker", std::nullopt, {}};
}
// The node itself is number 1.
inline Policy closed_policy(const base::SecretKey& by = authority()) {
    return {"mesh1", "broker", by.id(), bytes_of(ticket(1), by)};
}

inline Gatekeeper keeper(Policy policy = closed_policy(), const Config& config = {}) {
    auto made = Gatekeeper::make(id(1), std::move(policy), config, at(0s), wall(0s));
    GRAPEVINE_ASSERT(made.has_value(), "the policy is good");
    return *std::move(made);
}

}  // namespace grapevine::admission::testing
