#pragma once

// One connection of a RelayServer. For its sources only.

#include <memory>
#include <string>
#include <vector>

#include "net/relay/relay_server.hpp"

namespace grapevine::relay {

enum class RelayServer::Phase : std::uint8_t {
    request,  // The HTTP request is not complete.
    proving,  // The client has not proved its key yet.
    member,   // Authenticated; datagrams are forwarded.
    ending,   // Once all is sent, the connection ends.
    ended,    // The owner was told to close it.
};

// The state of a connection until it has authenticated.
struct RelayServer::Greeting {
    base::Bytes head;
    std::size_t bytes = 0;  // Bytes received after the HTTP request.
    wire::RelayVersion version = wire::RelayVersion::v2;
    wire::RelayChallenge challenge;
};

struct RelayServer::Client {
    RelayClientRef ref;
    base::SocketAddr from;
    Phase phase = Phase::request;
    bool waiting = false;  // In waiting_.
    bool is_fresh = false;
    bool paused = false;
    bool got_message = false;  // The last input contained a complete message.
    bool stuck = false;        // Has read none of its queue since the last sweep().
    bool moved = false;        // Has read some of its queue since it last counted as alive.
    base::EndpointId id;
    std::string token;
    WebSocketReader reader{WebSocketReads::clients, kGreetingMax};
    std::unique_ptr<Greeting> greeting;
    std::unique_ptr<SendQueue> queue;        // Exists while frames are queued.
    std::size_t counted_bytes = 0;           // This client's part of queued_bytes_.
    std::size_t unfinished_bytes = 0;        // This client's part of unfinished_bytes_.
    std::vector<RelayClientRef> recipients;  // Sorted.
    Client* older = nullptr;                 // The previous connection with the same key.
    Line* line = nullptr;
    Client* before = nullptr;
    Client* after = nullptr;
    base::TimePoint since;          // When it entered its line.
    base::TimePoint message_since;  // When the current partial message began.
    ByteLimit sent;
};

}  // namespace grapevine::relay
