#include "kernel/node/hole_punching.hpp"

#include <algorithm>
#include <utility>

#include "net/paths/relay_addrs.hpp"

namespace grapevine::node {

void HolePunching::seek(const base::EndpointId& peer, SessionChoice session,
                        const std::optional<base::SocketAddr>& fresh, Work& work) {
    ++counters_.sought;
    wire::PunchMe punch = punch_for(peer);
    punch.fresh = fresh;
    BeginExchange begin{work.next_exchange(), peer, std::move(punch), Last::yes, session};
    work.tell(std::move(begin));
}

// A neighbour forwards requests from many nodes and has already rate-limited each, so it is charged less.
void HolePunching::dial_back(const OpenNats& waiting, base::TimePoint now, Work& work) {
    const bool is_granted = is_neighbor_(waiting.via) ? assistance_.grant(waiting.via, kPassedOnCost, now)
                                                      : assistance_.grant_dial(waiting.via, now);
    if (is_granted) seek(waiting.who, SessionChoice::dial, std::nullopt, work);
}

void HolePunching::introduce(const base::EndpointId& via, const base::EndpointId& peer, base::TimePoint now,
                             Work& work) {
    if (!assistance_.may_ask(via, kRequestCost, now)) return;
    BeginExchange begin{work.next_exchange(), via, wire::Introduce{peer, observed_.to_punch()}};
    work.tell(std::move(begin));
}

void HolePunching::locate(const base::EndpointId& via, const base::EndpointId& who, base::TimePoint now, Work& work) {
    const std::uint32_t cost = kRequestCost + (who == self_ ? 0 : kDialCost);
    if (locating_.size() >= kLocatesMax || !assistance_.may_ask(via, cost, now)) return;
    ++counters_.locates;
    BeginExchange begin{work.next_exchange(), via, wire::Locate{who}};
    locating_[begin.exchange] = who;
    work.tell(std::move(begin));
}

std::optional<Terms> HolePunching::terms(const wire::MeshFrame& frame) const {
    if (std::holds_alternative<wire::Located>(frame)) return Terms{};
    const bool ours = std::holds_alternative<wire::PunchMe>(frame) || std::holds_alternative<wire::Introduce>(frame) ||
                      std::holds_alternative<wire::Locate>(frame);
    return ours ? std::optional(Terms{FrameClass::probe}) : std::nullopt;
}

void HolePunching::on_frame(const Peer& from, ExchangeId exchange, wire::MeshFrame& frame, base::TimePoint now,
                            Work& work) {
    if (auto* punch = std::get_if<wire::PunchMe>(&frame)) return on_punch_me(from, exchange, *punch, work);
    if (const auto* located = std::get_if<wire::Located>(&frame)) return on_located(from, exchange, *located, work);
    if (!assistance_.grant(from.id, kRequestCost, now)) return work.tell(EndExchange{exchange, EndCause::refused});
    if (const auto* locate = std::get_if<wire::Locate>(&frame)) return on_locate(from, exchange, *locate, now, work);
    on_introduce(from, exchange, std::get<wire::Introduce>(frame), now, work);
}

void HolePunching::on_punch_me(const Peer& from, ExchangeId exchange, wire::PunchMe& punch, Work& work) {
    std::erase_if(punch.addresses, [](const base::SocketAddr& addr) {
        return addr.port == 0 || addr.is_unspecified() || paths::is_relayed(addr);
    });
    if (punch.who != from.id) {
        ++counters_.nats_opened;
        work.tell(OpenNats{std::move(punch.addresses), punch.who, from.id});
        return work.tell(EndExchange{exchange});
    }
    work.tell(SuggestPaths{from.id, std::move(punch.addresses), punch.ports, punch.fresh});
    if (exchange.is_ours()) return;
    ++counters_.answered;
    work.tell(SendFrame{exchange, punch_for(from.id)});
}

void HolePunching::on_locate(const Peer& from, ExchangeId exchange, const wire::Locate& locate, base::TimePoint now,
                             Work& work) {
    if (exchange.is_ours()) return work.tell(EndExchange{exchange, EndCause::violated, "a query as an answer"});
    ++counters_.located_for_others;
    work.tell(TellWhere{exchange, from.id, locate.who});
    const bool is_linked = locate.who == from.id || locate.who == self_ || is_neighbor_(locate.who);
    if (is_linked || from.standing != PeerRole::member || !assistance_.grant_dial(from.id, now)) return;
    // Send our addresses to the node being located. It can then open a direct path, which shows us its address.
    BeginExchange begin{work.next_exchange(), locate.who, punch_for(locate.who), Last::yes, SessionChoice::any};
    begin.members_only = true;
    work.tell(std::move(begin));
}

void HolePunching::on_located(const Peer& from, ExchangeId exchange, const wire::Located& located, Work& work) {
    const auto asked = locating_.find(exchange);
    if (asked == locating_.end()) return work.tell(EndExchange{exchange, EndCause::violated, "an unsolicited answer"});
    work.tell(WasLocated{from.id, asked->second, located.address, located.other_port});
    locating_.erase(asked);
}

// Forwards the request, adding the address at which we see the asker, because the asker may not know it. We dial the
// target only if it is our neighbour, and so known to be reachable.
void HolePunching::on_introduce(const Peer& from, ExchangeId exchange, wire::Introduce& introduce, base::TimePoint now,
                                Work& work) {
    if (!assistance_.may_ask(introduce.to, is_neighbor_(introduce.to) ? kPassedOnCost : kDialCost, now))
        return work.tell(EndExchange{exchange, EndCause::refused});
    ++counters_.introduced;
    const bool is_seen = from.remote.port != 0 && !paths::is_relayed(from.remote);
    auto& addresses = introduce.addresses;
    if (is_seen && std::find(addresses.begin(), addresses.end(), from.remote) == addresses.end())
        addresses.insert(addresses.begin(), from.remote);
    if (addresses.size() > wire::kPunchAddrsMax) addresses.resize(wire::kPunchAddrsMax);
    const SessionChoice session = is_neighbor_(introduce.to) ? SessionChoice::any : SessionChoice::existing;
    BeginExchange begin{work.next_exchange(), introduce.to, wire::PunchMe{from.id, std::move(addresses)}, Last::yes,
                        session};
    work.tell(std::move(begin));
    work.tell(EndExchange{exchange});
}

}  // namespace grapevine::node
