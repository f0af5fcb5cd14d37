#pragma once

// How two nodes behind NATs come together: both must send to the other at the same time, so that each NAT takes what
// comes in for an answer. Somebody has to arrange that: the two themselves, if they are connected through a relay, or a
// common neighbour.
//
//   seek(peer)     A connected peer hears where we wait, and says where it waits: SuggestPaths on both sides.
//   introduce(via, peer)   A neighbour tells the same to one that is not connected yet: it sends an empty datagram to
//                  each of our addresses (OpenNats), and our next Initial gets in.
//
// Where that fails, ports may be guessed (paths/port_guessing.hpp). For this, PunchMe also says whether this side is
// ready, and
//   locate(via, who)   A witness says where it sees somebody: WasLocated. Whom it is not connected with it dials, so
//                  that it knows when it is asked again. Asked of this node itself, it also names another port, where
//                  this node learns how its own router maps.
//
// What others say of addresses is unverified, and may name a third party: the layer below sends one or two small
// datagrams there, and no more.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "base/ids.hpp"
#include "base/token_bucket.hpp"
#include "node/service.hpp"
#include "paths/observed_addresses.hpp"
#include "wire/mesh.hpp"

namespace grapevine::node {

inline constexpr std::size_t kLocatesMax = 32;  // Without an answer yet; what is more is not asked.
inline constexpr base::RateLimit kDialledForOthers{1, 8};

struct PunchCounters {
    std::uint64_t sought = 0, answered = 0, introduced = 0, nats_opened = 0;
    std::uint64_t locates = 0, located_for_others = 0;
};

class HolePunching final : public Service {
public:
    using IsNeighbor = std::function<bool(const base::EndpointId&)>;
    using PortsFor = std::function<wire::OuterPorts(const base::EndpointId&)>;  // What a PunchMe to the peer says.
    // `observed` outlives this. `ports_for` may be empty.
    HolePunching(const base::EndpointId& self, const paths::ObservedAddresses& observed, IsNeighbor is_neighbor,
                 PortsFor ports_for = {})
        : self_(self), observed_(observed), is_neighbor_(std::move(is_neighbor)), ports_for_(std::move(ports_for)) {}

    void seek(const base::EndpointId& peer, const std::optional<base::SocketAddr>& fresh, Work& work);
    void introduce(const base::EndpointId& via, const base::EndpointId& peer, Work& work);
    void locate(const base::EndpointId& via, const base::EndpointId& who, Work& work);

    [[nodiscard]] std::optional<Terms> terms(const wire::MeshFrame& frame) const override;
    void on_frame(const Peer& from, ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint now,
                  Work& work) override;
    void on_exchange_over(const base::EndpointId&, ExchangeId exchange, std::string_view, base::TimePoint,
                          Work&) override {
        locating_.erase(exchange);
    }

    [[nodiscard]] const PunchCounters& counters() const { return counters_; }

private:
    void on_punch_me(const Peer& from, ExchangeId exchange, wire::PunchMe& punch, Work& work);
    void on_introduce(const Peer& from, ExchangeId exchange, wire::Introduce& introduce, Work& work);
    void on_locate(const Peer& from, ExchangeId exchange, const wire::Locate& locate, base::TimePoint now, Work& work);
    void on_located(const Peer& from, ExchangeId exchange, const wire::Located& located, Work& work);
    [[nodiscard]] wire::PunchMe own_word_to(const base::EndpointId& peer) const {
        return {self_, observed_.to_punch(), ports_for_ ? ports_for_(peer) : wire::OuterPorts::untold};
    }

    base::EndpointId self_;
    const paths::ObservedAddresses& observed_;
    IsNeighbor is_neighbor_;
    PortsFor ports_for_;
    std::map<ExchangeId, base::EndpointId> locating_;  // Whom this node asked for.
    base::TokenBucket dialled_for_others_;
    PunchCounters counters_;
};

}  // namespace grapevine::node
