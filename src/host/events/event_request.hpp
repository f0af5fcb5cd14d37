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
    std::string id{};  // Of the first event, and with ":N" of the N-th from 2 on. Empty: they have none.
};
struct SubRequest {
    std::string pattern;
    wire::ReadStart start;
    bool has_cursor = false;  // The client sends one, which may be empty, and wants new ones.
    std::uint64_t count = 0;  // 0: without end.
};
struct TopicsRequest {
    std::string pattern;        // Empty: all that the node may subscribe to.
    std::uint64_t tail_ms = 0;  // Not 0: in place of the topics, some events that were stored since so long ago.
};
struct PurgeRequest {  // The keeper alone, or any of the others. Nodes are names, or the starts of ids.
    std::string tenant, publisher, keeper;
};

PubRequest decode_pub(RequestReader& in);
SubRequest decode_sub(RequestReader& in);
TopicsRequest decode_topics(RequestReader& in);
PurgeRequest decode_purge(RequestReader& in);

}  // namespace grapevine::io
