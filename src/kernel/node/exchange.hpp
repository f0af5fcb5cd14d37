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

// As what a peer is here, by its hello.
enum class PeerRole : std::uint8_t {
    member,
    visitor,
    host,      // Of another mesh, dialled by this node: it may ask nothing.
    outsider,  // Not admitted: nothing is said to it.
};
// The other side of an exchange.
struct Peer {
    base::EndpointId id;
    PeerRole standing = PeerRole::visitor;
    base::SocketAddr remote{};  // Where it is seen from here.
    base::Duration rtt{};       // Of the connection, smoothed.
};

// Those that this node begins have even numbers, those of peers odd ones. Each side's ascend, and none is used twice.
struct ExchangeId {
    std::uint64_t value = 0;
    friend auto operator<=>(const ExchangeId&, const ExchangeId&) = default;
    [[nodiscard]] bool is_ours() const { return value % 2 == 0; }
};
enum class Last : std::uint8_t { no, yes };  // This side says no more.

// On which session an exchange begins.
enum class SessionChoice : std::uint8_t {
    dial,        // That which this node dialled; it is dialled if need be.
    dial_again,  // The same, and once more if it is lost before anything was answered: the frame changes nothing there.
    existing,    // The newest that there is.
    any,         // The same; one is dialled if there is none.
};
struct BeginExchange {
    ExchangeId exchange;
    base::EndpointId peer;
    wire::MeshFrame frame;
    Last last = Last::yes;
    SessionChoice session = SessionChoice::dial;
    bool members_only = false;            // Not with a peer of another mesh.
    std::optional<base::TimePoint> by{};  // All is over by then, the dial included; absent: the layer below decides.
};
// Nothing happens where the exchange is over.
struct SendFrame {
    ExchangeId exchange;
    wire::MeshFrame frame;
    Last last = Last::yes;
};
enum class EndCause : std::uint8_t {
    finished,  // This side says no more; the other one may.
    given_up,  // The answer is not awaited any more.
    refused,   // What the peer asks for is not served.
    violated,  // The peer broke a rule, which costs it its session.
};
struct EndExchange {
    ExchangeId exchange;
    EndCause cause = EndCause::finished;
    std::string rule{};  // That was violated.
};

}  // namespace grapevine::node
