#pragma once

// The signalling for hole punching. Two nodes behind NATs must send to each other at the same time, so that each NAT
// takes the incoming packet for an answer. They arrange that through a relay, or through a common neighbour.
//
// - seek(peer) exchanges addresses with a connected peer. Both sides then get SuggestPaths.
// - introduce(via, peer) asks a neighbour to pass our addresses to an unconnected peer. That peer sends an empty
//   datagram to each (OpenNats), which lets our next Initial in.
// - locate(via, who) asks a witness at which address it sees a node, and results in WasLocated. A witness that is not
//   connected to that node dials it, and knows it next time. If `who` is this node, the witness also names a second
//   port, with which this node can classify its own NAT.
//
// If hole punching fails, birthday-paradox traversal may follow (net/paths/birthday_traversal.hpp). The frame PunchMe
// tells whether a side is ready for it.
//
// Helping a peer never triggers another request for the same help, and assistance.hpp limits it. Addresses from others
// are unverified and may belong to a third party, so each gets only one or two small datagrams.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "base/ids.hpp"
#include "kernel/node/assistance.hpp"
#include "kernel/node/service.hpp"
#include "kernel/wire/mesh.hpp"
#include "net/paths/observed_addresses.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::node {

inline constexpr std::size_t kLocatesMax = 32;  // Limit on pending requests; further ones are not sent.

struct PunchCounters {
    GRAPEVINE_COUNTERS(sought, answered, introduced, nats_opened, locates, located_for_others);
};

class HolePunching final : public Service {
public:
    using IsNeighbor = std::function<bool(const base::EndpointId&)>;
    using PortsFor = std::function<wire::OuterPorts(const base::EndpointId&)>;  // The ports to put in a PunchMe.
    // `observed` must outlive this object. `ports_for` may be empty.
    HolePunching(const base::EndpointId& self, const paths::ObservedAddresses& observed, IsNeighbor is_neighbor,
                 PortsFor ports_for = {})
        : self_(self), observed_(observed), is_neighbor_(std::move(is_neighbor)), ports_for_(std::move(ports_for)) {}

    void seek(const base::EndpointId& peer, SessionChoice session, const std::optional<base::SocketAddr>& fresh,
              Work& work);
    // Dials `waiting.who`, a member that wants to connect but cannot reach this node.
    void dial_back(const OpenNats& waiting, base::TimePoint now, Work& work);
    void introduce(const base::EndpointId& via, const base::EndpointId& peer, base::TimePoint now, Work& work);
    void locate(const base::EndpointId& via, const base::EndpointId& who, base::TimePoint now, Work& work);

    [[nodiscard]] std::optional<Terms> terms(const wire::MeshFrame& frame) const override;
    void on_frame(const Peer& from, ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint now,
                  Work& work) override;
    void on_exchange_over(const base::EndpointId&, ExchangeId exchange, std::string_view, base::TimePoint,
                          Work&) override {
        locating_.erase(exchange);
    }

    [[nodiscard]] const PunchCounters& counters() const { return counters_; }
    [[nodiscard]] const AssistanceLimits& assistance() const { return assistance_; }

private:
    void on_punch_me(const Peer& from, ExchangeId exchange, wire::PunchMe& punch, Work& work);
    void on_introduce(const Peer& from, ExchangeId exchange, wire::Introduce& introduce, base::TimePoint now,
                      Work& work);
    void on_locate(const Peer& from, ExchangeId exchange, const wire::Locate& locate, base::TimePoint now, Work& work);
    void on_located(const Peer& from, ExchangeId exchange, const wire::Located& located, Work& work);
    [[nodiscard]] wire::PunchMe punch_for(const base::EndpointId& peer) const {
        return {self_, observed_.to_punch(), ports_for_ ? ports_for_(peer) : wire::OuterPorts::untold};
    }

    base::EndpointId self_;
    const paths::ObservedAddresses& observed_;
    IsNeighbor is_neighbor_;
    PortsFor ports_for_;
    std::map<ExchangeId, base::EndpointId> locating_;  // The node that each pending Locate is about.
    AssistanceLimits assistance_;
    PunchCounters counters_;
};

}  // namespace grapevine::node
