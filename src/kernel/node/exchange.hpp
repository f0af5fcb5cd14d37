#pragma once

// An *exchange* is a short conversation of frames with a peer (kernel/wire/mesh.hpp), on one stream of the mesh
// protocol. Node decides what is sent, and the transport carries it.

#include <cstdint>
#include <optional>
#include <string>

#include "base/ids.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "kernel/wire/mesh.hpp"

namespace grapevine::node {

// A peer's role, as determined from its hello.
enum class PeerRole : std::uint8_t {
    member,
    visitor,
    host,      // A node of another mesh that we dialled. It may not send requests.
    outsider,  // Not admitted, and told nothing.
};
// The other side of an exchange.
struct Peer {
    base::EndpointId id;
    PeerRole standing = PeerRole::visitor;
    base::SocketAddr remote{};  // Its address as seen from this node.
    base::Duration rtt{};       // Of the connection, smoothed.
    bool is_leaf = false;
};

// Even for exchanges that this node starts, odd for those that peers start. Both ascend and are never reused.
struct ExchangeId {
    std::uint64_t value = 0;
    friend auto operator<=>(const ExchangeId&, const ExchangeId&) = default;
    [[nodiscard]] bool is_ours() const { return value % 2 == 0; }
};
enum class Last : std::uint8_t { no, yes };  // Whether this is the sender's final write.

// On which session an exchange begins.
enum class SessionChoice : std::uint8_t {
    dial,        // Our outgoing session, dialled if necessary.
    dial_again,  // Like dial, but retried once if the session is lost before an answer. For idempotent frames.
    existing,    // The newest existing session.
    any,         // The newest existing session, or a newly dialled one if there is none.
};
struct BeginExchange {
    ExchangeId exchange;
    base::EndpointId peer;
    wire::MeshFrame frame;
    Last last = Last::yes;
    SessionChoice session = SessionChoice::dial;
    bool members_only = false;            // If set, the peer must be a member of this mesh.
    std::optional<base::TimePoint> by{};  // Deadline, including the dial; absent: the transport's default.
};
// Ignored if the exchange has ended.
struct SendFrame {
    ExchangeId exchange;
    wire::MeshFrame frame;
    Last last = Last::yes;
};
enum class EndCause : std::uint8_t {
    finished,  // We have finished sending; the peer may continue.
    given_up,  // The answer is not awaited any more.
    refused,   // This node does not serve the peer's request.
    violated,  // The peer violated the protocol, so its session is closed.
};
struct EndExchange {
    ExchangeId exchange;
    EndCause cause = EndCause::finished;
    std::string rule{};  // The rule that the peer violated.
};

}  // namespace grapevine::node
