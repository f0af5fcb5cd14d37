#include "net/paths/port_mapper.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace grapevine::paths {

namespace {

constexpr std::string_view kSpeaksNone = "the router does not support PCP, NAT-PMP or UPnP";

}  // namespace

std::string_view name(MappedBy protocol) {
    if (protocol == MappedBy::pcp) return "pcp";
    return protocol == MappedBy::nat_pmp ? "nat-pmp" : "upnp";
}

PortMapper::PortMapper(std::uint16_t local_port, const wire::MappingNonce& nonce, const PortMapperConfig& config,
                       base::Rng& rng)
    : local_port_(local_port),
      nonce_(nonce),
      config_(config),
      rng_(rng),
      upnp_(local_port, rng),
      why_not_("the router was not asked yet") {}

void PortMapper::on_network_change(base::TimePoint, PortMapperEffects& out) {
    gateway_wait_ = {};
    out.emplace_back(FindGateway{});
}

void PortMapper::on_gateway(const std::optional<Gateway>& gateway, base::TimePoint now, PortMapperEffects& out) {
    const bool same = gateway == gateway_;
    if (!same) {
        gateway_ = gateway;
        epoch_.forget();
        lose_mapping(out);
        phase_ = Phase::resting;
    }
    if (!gateway) {
        gateway_wait_ = std::clamp(gateway_wait_ * 2, config_.gateway_first, config_.retry_after);
        return rest("no gateway", now + gateway_wait_);
    }
    gateway_wait_ = {};
    if (is_public(gateway->self)) return rest("this machine has a public address itself", now + config_.retry_after);
    if (same && phase_ != Phase::resting) return;
    if (same && last_asked_ && now < *last_asked_ + config_.again_after) return ask_again_soon(now);
    last_asked_ = now;
    returned_to_pcp_ = false;
    refusal_.clear();
    if (!mapping_) why_not_ = "the router is being asked";
    const MappedBy protocol = mapping_ ? mapping_->protocol : MappedBy::pcp;
    begin(protocol == MappedBy::pcp       ? Phase::pcp
          : protocol == MappedBy::nat_pmp ? Phase::nat_pmp
                                          : Phase::upnp,
          now, out);
}

void PortMapper::begin(Phase phase, base::TimePoint now, PortMapperEffects& out) {
    phase_ = phase;
    attempts_ = 0;
    nat_pmp_address_.reset();
    attempt(now, out);
}

void PortMapper::attempt(base::TimePoint now, PortMapperEffects& out) {
    ++counters_.asked;
    ++attempts_;
    if (phase_ == Phase::pcp) return ask_pcp(now, out);
    if (phase_ == Phase::nat_pmp) return ask_nat_pmp(now, out);
    deadline_.reset();
    upnp_.start(*gateway_, wished_port(), config_.lifetime, now, out);
}

void PortMapper::ask_pcp(base::TimePoint now, PortMapperEffects& out) {
    deadline_ = now + rng_.jitter(config_.pcp_timeout, 0.1);  // RFC 6887, section 8.1.1.
    const wire::PcpRequest request{gateway_->self, config_.lifetime, nonce_, local_port_, wished_port()};
    out.emplace_back(AskRouter{wire::encode(request)});
}

void PortMapper::ask_nat_pmp(base::TimePoint now, PortMapperEffects& out) {
    deadline_ = now + config_.nat_pmp_timeout * (1 << (attempts_ - 1));
    out.emplace_back(AskRouter{nat_pmp_address_
                                   ? wire::encode_nat_pmp_request(local_port_, wished_port(), config_.lifetime)
                                   : wire::encode_nat_pmp_address_request()});
}

void PortMapper::on_router_answer(base::ByteView datagram, base::TimePoint now, PortMapperEffects& out) {
    const auto answer = wire::decode_router_answer(datagram);
    if (!answer || !gateway_) {
        ++counters_.ignored;
        return;
    }
    std::visit([&](const auto& value) { on_answer(value, now, out); }, *answer);
}

void PortMapper::on_answer(const wire::PcpMapping& answer, base::TimePoint now, PortMapperEffects& out) {
    if (phase_ != Phase::pcp || answer.nonce != nonce_ || answer.internal_port != local_port_) {
        ++counters_.ignored;
        return;
    }
    note_epoch(wire::MappingProtocol::pcp, answer.epoch, now);
    grant(answer.external, answer.external_port, answer.lifetime, MappedBy::pcp, now, out);
}

void PortMapper::on_answer(const wire::NatPmpAddress& answer, base::TimePoint now, PortMapperEffects& out) {
    if (phase_ != Phase::nat_pmp || nat_pmp_address_) {
        ++counters_.ignored;
        return;
    }
    note_epoch(wire::MappingProtocol::nat_pmp, answer.epoch, now);
    if (auto fault = fault_of_external(answer.external, wished_port(), local_port_)) {
        lose_mapping(out);
        return refuse(*std::move(fault), now, out);
    }
    nat_pmp_address_ = answer.external;
    attempts_ = 0;
    attempt(now, out);
}

void PortMapper::on_answer(const wire::NatPmpMapping& answer, base::TimePoint now, PortMapperEffects& out) {
    if (phase_ != Phase::nat_pmp || !nat_pmp_address_ || answer.internal_port != local_port_) {
        ++counters_.ignored;
        return;
    }
    note_epoch(wire::MappingProtocol::nat_pmp, answer.epoch, now);
    grant(*nat_pmp_address_, answer.external_port, answer.lifetime, MappedBy::nat_pmp, now, out);
}

void PortMapper::on_answer(const wire::PcpAnnouncement&, base::TimePoint, PortMapperEffects&) {
    ++counters_.ignored;  // Real announcements arrive on another port.
}

void PortMapper::on_answer(const wire::MappingRefusal& answer, base::TimePoint now, PortMapperEffects& out) {
    const bool is_pcp = answer.protocol == wire::MappingProtocol::pcp;
    if (phase_ == Phase::pcp && !is_pcp) return next_protocol(now, out);
    if (phase_ == Phase::nat_pmp && is_pcp && !returned_to_pcp_) {
        returned_to_pcp_ = true;
        return begin(Phase::pcp, now, out);
    }
    if (phase_ != (is_pcp ? Phase::pcp : Phase::nat_pmp)) {
        ++counters_.ignored;
        return;
    }
    if (wire::is_unsupported_version(answer)) return next_protocol(now, out);
    refuse("refused: " + wire::text(answer), now, out);
}

void PortMapper::on_announcement(base::ByteView datagram, base::TimePoint now) {
    const auto answer = wire::decode_router_answer(datagram);
    if (!answer || !wants_announcements() || phase_ != Phase::resting) return;
    bool has_changed = false;
    if (const auto* restarted = std::get_if<wire::PcpAnnouncement>(&*answer))
        has_changed = !note_epoch(wire::MappingProtocol::pcp, restarted->epoch, now);
    if (const auto* address = std::get_if<wire::NatPmpAddress>(&*answer))
        has_changed = !note_epoch(wire::MappingProtocol::nat_pmp, address->epoch, now) ||
                      !std::equal(address->external.begin(), address->external.end(), mapping_->external.ip.begin());
    if (has_changed) ask_again_soon(now);
}

void PortMapper::on_port_unreachable(base::TimePoint now, PortMapperEffects& out) {
    if (phase_ != Phase::pcp && phase_ != Phase::nat_pmp) return;
    phase_ = Phase::nat_pmp;  // PCP and NAT-PMP share the port, so skip to UPnP.
    next_protocol(now, out);
}

void PortMapper::on_search_answer(std::string_view datagram, base::TimePoint now, PortMapperEffects& out) {
    if (phase_ != Phase::upnp) return;
    upnp_.on_search_answer(datagram, out);
    follow_upnp(now, out);
}

void PortMapper::on_reply(const RouterReply& reply, base::TimePoint now, PortMapperEffects& out) {
    if (phase_ != Phase::upnp && !upnp_.is_withdrawing()) return;
    upnp_.on_reply(reply, out);
    if (phase_ == Phase::upnp) follow_upnp(now, out);
}

void PortMapper::follow_upnp(base::TimePoint now, PortMapperEffects& out) {
    if (upnp_.state() == UpnpMapper::State::mapped) {
        grant(upnp_.external(), upnp_.external_port(), upnp_.lifetime(), MappedBy::upnp, now, out);
    } else if (upnp_.state() == UpnpMapper::State::failed) {
        if (upnp_.why_not().empty())
            next_protocol(now, out);
        else
            refuse(upnp_.why_not(), now, out);
    }
}

void PortMapper::on_deadline(base::TimePoint now, PortMapperEffects& out) {
    if (phase_ == Phase::upnp) {
        upnp_.on_deadline(now, out);
        return follow_upnp(now, out);
    }
    if (!deadline_ || now < *deadline_) return;
    if (phase_ == Phase::resting) {
        if (mapping_ && now >= mapping_->until) lose_mapping(out);
        out.emplace_back(FindGateway{});
    } else if (phase_ == Phase::nat_pmp && attempts_ < config_.nat_pmp_attempts) {
        attempt(now, out);
    } else {
        next_protocol(now, out);
    }
}

std::optional<base::TimePoint> PortMapper::next_deadline() const {
    return phase_ == Phase::upnp ? upnp_.next_deadline() : deadline_;
}

// Also deletes a requested mapping, because the router may have granted it although no answer has arrived.
void PortMapper::end(PortMapperEffects& out) {
    if (mapping_)
        remove(mapping_->protocol, out);
    else if (phase_ == Phase::pcp)
        remove(MappedBy::pcp, out);
    else if (phase_ == Phase::nat_pmp && nat_pmp_address_)
        remove(MappedBy::nat_pmp, out);
    else if (phase_ == Phase::upnp)
        upnp_.withdraw();
    mapping_.reset();
    phase_ = Phase::resting;
    deadline_.reset();
    why_not_ = "this node is ending";
}

bool PortMapper::wants_announcements() const {
    return mapping_ && mapping_->protocol != MappedBy::upnp;
}

void PortMapper::remove(MappedBy protocol, PortMapperEffects& out) {
    if (protocol == MappedBy::pcp)
        out.emplace_back(AskRouter{wire::encode(wire::PcpRequest{gateway_->self, 0, nonce_, local_port_})});
    else if (protocol == MappedBy::nat_pmp)
        out.emplace_back(AskRouter{wire::encode_nat_pmp_request(local_port_, 0, 0)});
    else
        upnp_.remove(out);
}

void PortMapper::grant(const wire::Ipv4& ip, std::uint16_t port, std::uint32_t lifetime, MappedBy protocol,
                       base::TimePoint now, PortMapperEffects& out) {
    auto fault = fault_of_external(ip, port, local_port_);
    const base::Duration granted = std::min<base::Duration>(std::chrono::seconds(lifetime), config_.lifetime_max);
    if (granted < config_.lifetime_min)
        fault = "refused: the router forwards for " + std::to_string(lifetime) + " s only";
    if (fault) {
        remove(protocol, out);
        lose_mapping(out);
        return refuse(*std::move(fault), now, out);
    }
    ++counters_.granted;
    const MappedPort next{base::SocketAddr::v4(ip[0], ip[1], ip[2], ip[3], port), now + granted, protocol};
    const bool is_new = !mapping_ || mapping_->external != next.external || mapping_->protocol != protocol;
    mapping_ = next;
    why_not_.clear();
    wait_for_renewal(now);
    if (is_new) out.emplace_back(MappingChanged{});
}

void PortMapper::refuse(std::string why, base::TimePoint now, PortMapperEffects& out) {
    ++counters_.refused;
    if (refusal_.empty()) refusal_ = std::move(why);
    next_protocol(now, out);
}

void PortMapper::next_protocol(base::TimePoint now, PortMapperEffects& out) {
    if (mapping_) return wait_for_renewal(now);
    if (phase_ == Phase::pcp) return begin(Phase::nat_pmp, now, out);
    if (phase_ == Phase::nat_pmp) return begin(Phase::upnp, now, out);
    rest(refusal_.empty() ? std::string(kSpeaksNone) : refusal_, now + config_.retry_after);
}

void PortMapper::ask_again_soon(base::TimePoint now) {
    deadline_ = last_asked_ ? std::max(now, *last_asked_ + config_.again_after) : now;
    if (mapping_) deadline_ = std::min(*deadline_, mapping_->until);
}

void PortMapper::wait_for_renewal(base::TimePoint now) {
    phase_ = Phase::resting;
    const base::Duration left = std::max(mapping_->until - now, base::Duration(0));
    const base::Duration wait = left / 2 + rng_.between(base::Duration(0), left / 8 + base::Duration(1));
    deadline_ = wait < config_.renew_min ? mapping_->until : now + wait;
}

void PortMapper::rest(std::string why, base::TimePoint until) {
    phase_ = Phase::resting;
    deadline_ = until;
    why_not_ = std::move(why);
}

void PortMapper::lose_mapping(PortMapperEffects& out) {
    if (!mapping_) return;
    mapping_.reset();
    why_not_ = "the router does not forward the port any more";
    out.emplace_back(MappingChanged{});
}

bool PortMapper::note_epoch(wire::MappingProtocol protocol, std::uint32_t epoch, base::TimePoint now) {
    const bool goes_on = epoch_.goes_on(protocol, epoch, now);
    if (!goes_on) ++counters_.restarts;
    return goes_on;
}

std::uint16_t PortMapper::wished_port() const {
    return mapping_ ? mapping_->external.port : local_port_;
}

}  // namespace grapevine::paths
