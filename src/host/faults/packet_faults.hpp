#pragma once

// Injects loss, delay and firewalls at a node's own sockets. It is sans-IO.
//
// Rules
//  1. A rule applies to some peers or to all. A datagram passes all matching rules, oldest first. It is lost if any
//     drops it, and their delays add up.
//  2. A peer's addresses are remembered while a rule names it, because the mesh soon forgets a peer that is cut off.
//     Relayed datagrams are matched by the peer's id.
//  3. A firewall admits a datagram only if this node has sent to its source within kFlowLifetime, and after the fault
//     began. Relayed datagrams pass, because this node opened those connections.
//  4. A flapping rule is on for `down` and off for `up`, `cycles` times.
//  5. GSO and GRO batches are split where a rule applies, so that each datagram is treated separately.
//  6. At most kWaitingBytesMax are delayed; beyond that the newest datagrams are dropped. When the last rule ends,
//     delayed datagrams are released at once.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "base/bounded.hpp"
#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/rng.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "net/quic/quic_types.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::host {

enum class FaultDirection : std::uint8_t { in, out, both };

struct Flapping {
    std::uint32_t cycles = 1;
    base::Duration down{};
    base::Duration up{};
    friend bool operator==(const Flapping&, const Flapping&) = default;
};

enum class Firewall : std::uint8_t { none, stateful };

struct PacketRule {
    std::vector<base::EndpointId> peers{};            // Empty: everybody.
    FaultDirection direction = FaultDirection::both;  // Applies to loss and delay.
    double loss = 0;                                  // The share that is lost, 0 to 1.
    base::Duration delay{};
    Firewall firewall = Firewall::none;
    std::optional<Flapping> flapping{};  // Absent: in force all the time.
    std::uint32_t seed = 0;              // Decides which datagrams are lost.
    friend bool operator==(const PacketRule&, const PacketRule&) = default;
};

struct PacketFaultCounters {
    GRAPEVINE_COUNTERS(dropped_in, dropped_out, delayed, dropped_waiting,
                       dropped_places);  // Peer addresses or flows dropped because a table was full.
    friend bool operator==(const PacketFaultCounters&, const PacketFaultCounters&) = default;
};

class PacketFaults {
public:
    // RFC 4787 says 2 min; many NATs use less.
    static constexpr base::Duration kFlowLifetime = std::chrono::seconds(30);
    static constexpr std::size_t kFlowsMax = 4096;  // The least recently used flow is evicted.
    static constexpr std::size_t kAddrsMax = 4096;  // Addresses of named peers; later ones are not learned.
    static constexpr std::size_t kWaitingBytesMax = 4U * 1024U * 1024U;

    using Id = std::uint64_t;
    using ReceiveSink = std::function<void(const quic::ReceivedDatagram&)>;
    using SendSink = std::function<void(const quic::Transmit&)>;

    // `counters` outlives this.
    explicit PacketFaults(PacketFaultCounters& counters) : counters_(counters) {}

    // `id` must exceed all earlier ids.
    void add(Id id, PacketRule rule, base::TimePoint now);
    void remove(Id id);
    [[nodiscard]] bool has_rules() const { return !rules_.empty(); }
    // The peers named by rules. Pass their addresses to learn().
    [[nodiscard]] std::set<base::EndpointId> named_peers() const;
    void learn(const base::EndpointId& peer, std::span<const base::SocketAddr> addrs);

    // Passes a batch on whole or in pieces, delays it until release(), or drops it. `relayed` is the peer's id if the
    // remote address represents a relayed peer, otherwise null.
    void receive(const quic::ReceivedDatagram& batch, const base::EndpointId* relayed, base::TimePoint now,
                 const ReceiveSink& sink);
    void send(const quic::Transmit& batch, const base::EndpointId* relayed, base::TimePoint now, const SendSink& sink);
    // Releases the delayed datagrams that are due.
    void release(base::TimePoint now, const ReceiveSink& received, const SendSink& sent);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

private:
    enum class Direction : std::uint8_t { in, out };
    struct Rule {
        PacketRule what;
        base::TimePoint since;
        base::Rng rng;
    };
    struct Place {  // Where a datagram comes from, or goes.
        base::SocketAddr addr;
        const base::EndpointId* relayed = nullptr;
    };
    struct Late {
        Direction direction = Direction::in;
        base::SocketAddr local, remote;
        quic::Ecn ecn = quic::Ecn::not_ect;
        base::Bytes payload;
    };
    [[nodiscard]] std::vector<Rule*> rules_for(Direction direction, const Place& place, base::TimePoint now);
    // Returns the datagram's delay, or nullopt to drop it.
    std::optional<base::Duration> judge(const std::vector<Rule*>& rules, Direction direction, const Place& place,
                                        base::TimePoint now);
    template <typename Batch, typename Sink>
    void pass(Direction direction, const Batch& batch, const base::EndpointId* relayed, base::TimePoint now,
              const Sink& sink);
    void keep(Late late, base::TimePoint until);
    void note_flow(const base::SocketAddr& to, base::TimePoint now);
    [[nodiscard]] bool has_flow(const base::SocketAddr& from, base::TimePoint now) const;

    PacketFaultCounters& counters_;
    std::map<Id, Rule> rules_;
    base::BoundedMap<base::SocketAddr, base::EndpointId> owners_{kAddrsMax};
    base::BoundedMap<base::SocketAddr, base::TimePoint> flows_{kFlowsMax};  // Last send time per address.
    std::multimap<base::TimePoint, Late> waiting_;                          // Equal times keep their order of arrival.
    std::size_t waiting_bytes_ = 0;
};

}  // namespace grapevine::host
