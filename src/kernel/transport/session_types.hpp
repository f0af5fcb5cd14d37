#pragma once

// The vocabulary of sessions of the mesh service: what they report, their limits and counters.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "kernel/node/exchange.hpp"
#include "kernel/node/node_types.hpp"
#include "kernel/wire/mesh.hpp"
#include "net/quic/quic_types.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::transport {

inline constexpr base::Duration kMeshIdle = std::chrono::seconds(10);
inline constexpr base::Duration kMeshStreamMax = std::chrono::seconds(10);
inline constexpr base::Duration kMeshTurnsMax = std::chrono::seconds(60);  // For all turns of one exchange.
// Silence after which a wanted session is probed: half of a gossip link's failure detection time.
inline constexpr base::Duration kMeshSilence = std::chrono::milliseconds(1500);
// How long a leaf waits for its parent's answer. A mobile network can take seconds to wake a radio. The parent waits
// twice as long beyond the leaf's keep-alive. Our own choice.
inline constexpr base::Duration kAttachmentPatience = std::chrono::seconds(10);
inline constexpr std::string_view kSilentText = "unreachable: silent";  // The error of a session that fell silent.
inline constexpr base::Duration kHelloMax = std::chrono::seconds(5);
inline constexpr std::size_t kMeshRequestsMax = 32;
// Limit on greeted incoming sessions. Beyond as many outgoing ones, an idle one is closed for each new one.
inline constexpr std::size_t kMeshConnectionsMax = 256;
inline constexpr std::string_view kDeadlinePassed = "deadline passed";  // The error of a request without an answer.

// Codes with which sessions and their streams are closed.
inline constexpr std::uint64_t kCloseIdle = 0;
inline constexpr std::uint64_t kCloseViolation = 1;
inline constexpr std::uint64_t kCloseRefused = 2;

using node::PeerRole;
// The node's admission callbacks.
struct PeerPolicy {
    std::function<node::Judgement(const base::EndpointId&, const wire::Hello&, node::Caller, base::TimePoint)> judge;
    // Fills in the type and the admission ticket of our hello to a peer.
    std::function<void(const base::EndpointId&, wire::Hello&)> introduce;
};
// Hellos were exchanged on an incoming or outgoing session.
struct SessionBegan {
    node::Peer peer;
};
// We refused a peer's hello.
struct SessionDenied {
    base::EndpointId peer;
    std::string why;
};
struct RefusedByPeer {  // The peer does not admit this node.
    base::EndpointId peer;
    wire::Refused refusal;
};

// Exchanges (kernel/node/exchange.hpp).
struct FrameCame {
    node::Peer from;
    node::ExchangeId exchange;
    wire::MeshFrame frame;
};
struct ExchangeOver {  // Emitted once per exchange. `error` is empty if both sides finished.
    base::EndpointId peer;
    node::ExchangeId exchange;
    std::string error;
};

struct SessionDialled {
    quic::ConnectionRef connection;
    base::EndpointId peer;
    quic::TrafficClass use = quic::TrafficClass::membership;
};
// Hellos were exchanged on the session that want_session() dialled.
struct SessionUp {
    base::EndpointId peer;
    quic::ConnectionRef connection;
    std::uint64_t incarnation = 0;
};
// lost: it was up, or might have been. unreachable: it could not be made. refused: the peer does not admit us.
enum class SessionEnd : std::uint8_t { lost, unreachable, refused };
// The wanted session ended or could not be established.
struct SessionDown {
    base::EndpointId peer;
    SessionEnd end = SessionEnd::lost;
    std::string error;
};
// The peer that opened a stream.
struct Sender {
    base::EndpointId peer;
    std::uint64_t incarnation = 0;  // Chosen at random each time the peer starts.
    PeerRole standing = PeerRole::visitor;
    std::string mesh{}, type{};  // As its hello says.
    bool is_leaf = false;        // Likewise.
};
// A session has ended, whichever side dialled it.
struct SessionEnded {
    quic::ConnectionRef connection;
    base::EndpointId peer;
    std::optional<PeerRole> standing;  // Absent if the session ended before hellos were exchanged.
};

// A session that we dialled has fallen silent, and is kept for its isolated streams only. SessionDown follows.
struct SessionParked {
    quic::ConnectionRef connection;
};

using SessionEffect = std::variant<FrameCame, ExchangeOver, SessionDialled, SessionBegan, SessionDenied, RefusedByPeer,
                                   SessionUp, SessionDown, SessionEnded, SessionParked>;
using SessionEffects = std::vector<SessionEffect>;

struct SessionCounters {
    GRAPEVINE_COUNTERS(dials, members_greeted, visitors_greeted, refused_version, refused_by_peer, refused_outsider,
                       closed_by_admission, bad_frames, unknown_frames, stream_timeouts, requests_dropped,
                       connections_refused, silent,
                       dropped_for_room,  // Sessions closed to make room for others.
                       frames_sent, frames_received, bytes_sent, bytes_received);
};

}  // namespace grapevine::transport
