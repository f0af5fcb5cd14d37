#pragma once

// The settings and limits of consumer groups (docs/concepts/groups.md).

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/hashes.hpp"
#include "base/units.hpp"
#include "services/topics/port.hpp"
#include "services/topics/wire/event_files.hpp"
#include "services/topics/wire/event_frames.hpp"

namespace grapevine::services::topics {

inline constexpr std::uint32_t kConcurrencyMax = 1024;
inline constexpr std::uint32_t kAttemptsMax = 1000;
inline constexpr base::Duration kAckWaitMin = std::chrono::milliseconds(100), kAckWaitMax = std::chrono::hours(24);
// A consumer that has work sends a frame this often, and loses its share after kSilenceMax without one.
inline constexpr base::Duration kSignOfLifeEvery = std::chrono::seconds(1), kSilenceMax = std::chrono::seconds(4);
// A consumer returns an event that has waited this long for a free slot. Twice the backlog that a keeper aims at.
inline constexpr base::Duration kSlotWaitMax = std::chrono::seconds(1);
// In the keeper's mesh, a peered mesh's group is named MESH--NAME. No member may join with such a name.
inline constexpr std::string_view kMeshSeparator = "--";
inline constexpr std::string_view kDeadLetters = "dead-letters";  // The second part of their topics.

struct Membership {
    std::string group, pattern;
    wire::ReadStart start{};
    std::uint32_t concurrency = 1;
    base::Duration ack_wait = std::chrono::seconds(30);  // As in JetStream.
    std::uint32_t attempts_max = 5;                      // As in Google's Pub/Sub.
};
// Errors name the setting and the rule.
base::Status check(const Membership& membership);
base::Status check_group_name(std::string_view name);

inline std::string dead_letter_topic(std::string_view tenant, const std::string& group) {
    return std::string(tenant) + '/' + std::string(kDeadLetters) + '/' + group;
}

// A start by age that means the same moment after `waited`.
inline wire::ReadStart aged(wire::ReadStart start, base::Duration waited) {
    if (start.is_by_age())
        start.older_than_ms =
            std::min(start.older_than_ms, wire::kStoredMsMax) + static_cast<std::uint64_t>(base::in_ms(waited));
    return start;
}

// What the keepers have answered to ManageGroups.
struct GroupReport {
    std::vector<std::pair<base::EndpointId, wire::GroupDescribed>> groups;
    std::map<base::EndpointId, wire::GroupAnswer> answers;  // `failed` for one that could not be asked.
};
struct GroupQuery {
    wire::ManageGroups request;
    std::optional<base::EndpointId> keeper{};  // If absent, all that may keep the pattern.
    std::function<void(const GroupReport&)> done{};
};

using Holders = std::map<base::EndpointId, HolderInfo>;

// Rendezvous hashing (Thaler and Ravishankar 1998). The keeper with the lowest rank is preferred.
inline std::uint64_t rank_of(const base::EndpointId& keeper, std::string_view group) {
    return base::siphash({}, base::as_bytes(keeper.hex().append(group)));
}

}  // namespace grapevine::services::topics
