#pragma once

// The operations on event streams.

#include <optional>
#include <variant>
#include <vector>
#include "services/common/operation.hpp"
#include "services/topics/groups/group_types.hpp"
#include "services/topics/wire/event_frames.hpp"

namespace grapevine::services {

std::vector<Operation> topics_operations();

// These are in group_operations.cpp.
void list_groups(const Call& call, const Reply& reply);
void change_group(const Call& call, const Reply& reply);
// Reads the arguments `from`, `from_unix_ms` and `from_ago_ms`.
wire::ReadStart start_of(const Call& call, const wire::ReadStart& fallback);

struct PubRequest {
    std::string topic;
    wire::EventHeaders headers;
    std::uint32_t copies = 0;
    std::string id{};  // The first event's id. Event N, from 2 on, gets the suffix ":N". Empty: no ids.
};

struct SubRequest {
    std::string pattern;
    wire::ReadStart start;
    bool has_cursor = false;  // The client sends a cursor, possibly empty, and wants cursor updates.
    std::uint64_t count = 0;  // 0 means no limit.
    std::optional<topics::Membership> membership{};
    bool wants_last = false;  // As in wire::Cursor.
};

// Implemented by the host: takes over a connection to the control socket, which then carries events.
class EventSessions {
public:
    virtual base::Status begin(std::uint64_t client, std::variant<PubRequest, SubRequest> request) = 0;

protected:
    ~EventSessions() = default;
};

}  // namespace grapevine::services
