#pragma once

// A peer that speaks correct QUIC and attacks the protocols above it. attacks.cpp lists the attacks. It is sans-IO:
// StackWorld runs it on a virtual network, and tests/attacker.cpp on real sockets.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ed25519.hpp"
#include "base/rng.hpp"
#include "kernel/wire/gossip.hpp"
#include "net/quic/endpoint.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::sim {

inline constexpr std::size_t kOverheardMax = 256;

class HostilePeer;
struct HostileLink {
    quic::ConnectionRef connection;
    base::EndpointId node;
    bool is_gossip = false;  // Else it is a session of the mesh protocol.
    bool is_connected = false;
    std::map<base::SwarmId, quic::StreamRef> swarms{};
    std::optional<quic::StreamRef> deliveries{};
    std::uint64_t messages = 0;  // Messages delivered.
};

enum class Speaks : std::uint8_t { gossip, mesh, both };
enum class Aims : std::uint8_t { first_node, any_node };
enum class Reads : std::uint8_t { all, gossip, retries_only, no_streams };  // `gossip` also keeps what it hears.
// Whether honest nodes keep their guarantees during the attack, or only after it (docs/security.md).
enum class Endured : std::uint8_t { afterwards, meanwhile };
struct Attack {
    std::string_view name;
    Speaks speaks;
    Aims aims;
    Reads reads;
    Endured endured;
    void (*begin)(HostilePeer&, HostileLink&);  // Called when a dial has succeeded.
    void (*act)(HostilePeer&, HostileLink&);
};
std::span<const Attack> attacks();
// Returns null for an unknown name.
const Attack* find_attack(std::string_view name);

// State shared by all keys of one attack.
struct Campaign {
    const Attack* attack = nullptr;
    std::string mesh;
    std::vector<wire::EndpointAddr> nodes;  // The mesh's nodes, each with an IP address. At least one.
    base::SocketAddr third_party;           // The victim of reflected traffic: this port and the next seven.
    base::Duration unix_time_at_zero{};     // Unix time at monotonic time zero.
    // Issues tickets, for members of a closed mesh. If empty, the keys have no tickets.
    std::function<base::Bytes(const base::EndpointId&)> ticket_of{};
    base::Rng rng{1};
    std::deque<base::Bytes> overheard{};  // Gossip contents heard: the oldest kOverheardMax / 2, and the newest.

    base::Bytes random_bytes(std::size_t count);
};

class HostilePeer {
public:
    // The campaign and the ledger outlive this.
    HostilePeer(Campaign& all, const base::SecretKey& own_key, const base::SocketAddr& own_address,
                telemetry::Ledger& ledger);

    // Dials a node if this key has no connection to it, and otherwise performs one step of the attack.
    void act(base::TimePoint now);
    void on_datagram(const base::SocketAddr& from, base::ByteView payload, base::TimePoint now);
    // Call after every input, including direct calls on `endpoint`.
    void flush(base::TimePoint now, const quic::Endpoint::TransmitSink& sink);

    // --- Helpers for attacks. Data that a connection does not accept is dropped. link_to() returns null while
    // dialling.
    HostileLink* link_to(const wire::EndpointAddr& node, bool is_gossip, base::TimePoint now);
    void say(HostileLink& link, const base::SwarmId& swarm, base::ByteView body);
    void say(HostileLink& link, const wire::SwarmMessage& message);  // Uses the mesh's swarm.
    // On a new stream of a session.
    std::optional<quic::StreamRef> ask(const HostileLink& link, base::ByteView bytes, bool fin = true);
    void deliver(HostileLink& link, base::ByteView frame);
    // Sends raw QUIC frames in one packet.
    void inject(const HostileLink& link, base::Bytes frames);
    [[nodiscard]] wire::PeerData peer_data() const;
    [[nodiscard]] std::uint64_t unix_ms() const;

    Campaign& campaign;
    const base::SecretKey key;
    const base::SocketAddr address;
    const base::Bytes ticket;
    quic::Endpoint endpoint;

private:
    void on_connected(const quic::Connected& made);
    void overhear(const quic::StreamData& data);

    base::TimePoint now_{};
    std::map<std::pair<base::EndpointId, bool>, HostileLink> links_;  // By node, and whether it is for gossip.
    std::map<std::pair<quic::ConnectionRef, quic::StreamRef>, wire::FrameReader> readers_;
    base::Bytes injected_;
};

// --- Messages shared by attacks.cpp and altered_frames.cpp.
wire::SwarmMessage gossip_of(const base::Bytes& content);
base::Bytes digest_of(const HostilePeer& peer);
// A hello on a session; a Join and a digest on a gossip link.
void introduce(HostilePeer& peer, HostileLink& link);

// Sends a valid frame or signed message, picked by `choices` and mutated by `edits` (three bytes each: operation,
// position, value). Lengths and signatures are computed after mutation, so that the node keeps parsing.
void say_altered(HostilePeer& peer, HostileLink& link, std::uint8_t kind, base::Rng& choices, base::ByteView edits);

}  // namespace grapevine::sim
