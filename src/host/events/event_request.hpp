#pragma once

// The requests of the control socket that are about event streams (docs/reference/control-socket.md).

#include <cstdint>
#include <optional>
#include <string>

#include "services/topics/wire/event_frames.hpp"

namespace grapevine::io {

class RequestReader;

struct PubRequest {
    std::string topic;
    wire::EventHeaders headers;
    std::uint32_t copies = 0;
    std::string id{};  // The first event's id. Event N, from 2 on, gets the suffix ":N". Empty: no ids.
};
struct SubRequest {
    std::string pattern;
    wire::ReadStart start;
    bool has_cursor = false;  // The client sends one, which may be empty, and wants new ones.
    std::uint64_t count = 0;  // 0: without end.
};
struct TopicsRequest {
    std::string pattern;        // Empty: all that the node may subscribe to.
    std::uint64_t tail_ms = 0;  // If nonzero, return some events stored within this period instead of the topics.
};
struct PurgeRequest {  // Set either the keeper or any of the other fields. Nodes are names or id prefixes.
    std::string tenant, publisher, keeper;
};

PubRequest decode_pub(RequestReader& in);
SubRequest decode_sub(RequestReader& in);
TopicsRequest decode_topics(RequestReader& in);
PurgeRequest decode_purge(RequestReader& in);

}  // namespace grapevine::io
