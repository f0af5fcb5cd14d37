// Connects PeerPaths (net/paths/peer_paths.hpp) to the stack. Probes travel alongside QUIC packets, and the chosen
// paths steer the QUIC connections.

#include <algorithm>
#include <iterator>

#include "base/overloaded.hpp"
#include "host/stack/stack_impl.hpp"
#include "net/paths/relay_addrs.hpp"
#include "net/wire/address_offer.hpp"
#include "net/wire/path_probe.hpp"

namespace grapevine::stack {

namespace {

constexpr std::size_t kProbesWaitingMax = 4096;
// The most addresses per dial that are probed with a small datagram.
constexpr std::size_t kKnocksMax = 3;
constexpr base::Duration kIntroduceAfterMax = std::chrono::seconds(3);  // Ends well before a dial times out.

}  // namespace

void Stack::Impl::follow_paths(const quic::Connected& event) {
    if (paths::is_relayed(event.remote))
        endpoint_.set_own_addresses(node_.observed().to_punch(), now_);
    else if (!paths::is_private(event.remote))
        discovery_.udp = UdpState::works;
    const auto secret = endpoint_.exported_secret(event.connection);
    const auto stats = endpoint_.stats(event.connection);
    if (!secret || !stats) return;  // A connection announced with early data stays on its original path.
    const bool dialled = event.origin == quic::Origin::outgoing;
    const auto keys = wire::probe_keys(*secret, dialled ? wire::ProbeSide::dialled : wire::ProbeSide::accepted);
    const auto side = dialled ? side_route(event.peer) : std::nullopt;
    const paths::Route route = side && side->remote == event.remote ? *side : paths::Route{stats->local, event.remote};
    peer_paths_.on_connected(event.connection.value, event.peer, keys, route, now_, wants_.paths);
    const auto kept = paths::is_relayed(event.remote) ? guessing_.kept_path(event.peer) : std::nullopt;
    if (kept) peer_paths_.suggest(event.peer, *kept, now_, wants_.paths);
}

// Returns true if the event needs no further handling.
bool Stack::Impl::on_path_event(const quic::Event& event) {
    const auto peer_of = [&](quic::ConnectionRef connection) { return endpoint_.stats(connection); };
    if (const auto* quiet = std::get_if<quic::PeerQuiet>(&event)) {
        const auto stats = peer_of(quiet->connection);
        if (!stats) return true;
        // Another implementation or an older release does not answer probes, so let QUIC try its other addresses.
        if (!peer_paths_.speaks(stats->peer) && stats->origin == quic::Origin::outgoing)
            endpoint_.try_also(quiet->connection, node_.candidates(stats->peer, now_));
        if (sessions_) sessions_->on_quiet(quiet->connection, now_);
        if (quiet->is_outage && sessions_) {
            peer_paths_.expect_probes(stats->peer, wants_.paths);
            sessions_->check_on(quiet->connection, now_, wants_.sessions);
        }
        peer_paths_.on_quiet(stats->peer, now_, wants_.paths);
        return true;
    }
    if (const auto* moved = std::get_if<quic::PathChanged>(&event))
        if (const auto stats = peer_of(moved->connection))
            peer_paths_.on_moved(stats->peer, {stats->local, moved->remote});
    return false;
}

void Stack::Impl::carry_out(paths::PathEffects& effects) {
    for (auto& effect : effects)
        std::visit(
            base::Overloaded{
                [&](paths::SendProbe& e) { send_probe(std::move(e)); },
                [&](paths::UsePath& e) { endpoint_.steer(e.peer, {e.route.local, e.route.remote, e.packet_max}); },
                [&](paths::SeekPaths& e) { seek_paths(e); },
                [&](paths::KnockAnswered& e) { peer_history_.on_knock_answered(e.remote); },
                [&](paths::SeenAt& e) {
                    const bool is_view = e.asked == paths::OpenUse::view;
                    note_seen(e.by, e.address, is_view ? paths::Vantage::other_port : paths::Vantage::node_port);
                },
                [&](paths::PathChanged& e) { on_path_changed(e); },
            },
            effect);
}

void Stack::Impl::seek_paths(const paths::SeekPaths& seek) {
    peer_paths_.suggest(seek.peer, node_.candidates(seek.peer, now_), now_, wants_.paths);
    if (seek.effort == paths::SearchEffort::none) return;
    offer_addresses(seek.peer);
    if (seek.is_repeated) classify_router();
    guessing_.on_outer_ip(node_.observed().outer_ip());
    const bool is_thorough = seek.effort == paths::SearchEffort::thorough;
    if (is_thorough) guessing_.on_punch(seek.peer, now_);
    // Without a session, a light search stops at offering addresses, because it is not worth a handshake.
    if (!sessions_ || !(is_thorough || sessions_->has_session(seek.peer))) return;
    const bool offers_fresh = seek.is_repeated && endpoint_.id() < seek.peer;
    punch(seek.peer, offers_fresh ? open_fresh_port(seek.peer) : std::nullopt);
}

// A node of another mesh takes requests only on a session that this node has dialled.
void Stack::Impl::punch(const base::EndpointId& peer, const std::optional<base::SocketAddr>& fresh) {
    node_.seek_paths(peer, node_.digest_of(peer) != nullptr ? node::SessionChoice::any : node::SessionChoice::dial,
                     now_, fresh);
}

// Opens a fresh port and returns its external address, assuming that the NAT preserves the port number. The known NAT
// type is ignored: a Linux router looks random once a hole punch has made it remap the node's port.
std::optional<base::SocketAddr> Stack::Impl::open_fresh_port(const base::EndpointId& peer) {
    auto fresh = node_.observed().outer_ip();
    if (!fresh) return std::nullopt;
    const auto port = guessing_.open_fresh_port(peer, now_);
    if (!port) return std::nullopt;
    fresh->port = *port;
    return fresh;
}

void Stack::Impl::on_fresh_port(const base::EndpointId& peer, const base::SocketAddr& theirs) {
    if (theirs.family != base::IpFamily::v4 || !paths::can_be_a_node(theirs) || !peer_paths_.active(peer)) return;
    paths::Route route{{}, theirs};
    if (endpoint_.id() < peer) {
        route.local.port = guessing_.fresh_port(peer).value_or(0);
        if (route.local.port != 0) peer_paths_.suggest(peer, route, now_, wants_.paths);
    } else if (const auto fresh = open_fresh_port(peer)) {
        route.local.port = fresh->port;
        peer_paths_.open_first_router(route, now_, wants_.paths);
        punch(peer, fresh);
    }
}

void Stack::Impl::note_seen(const base::EndpointId& by, const base::SocketAddr& address, paths::Vantage vantage) {
    const paths::ObservedAddresses& observed = node_.observed();
    const auto before = observed.to_announce();
    const auto mapping = observed.mapping();
    node_.observe(by, address, now_, vantage);
    guessing_.on_outer_ip(observed.outer_ip());
    if (observed.mapping() != mapping) guessing_.on_mapping(observed.mapping(), now_, wants_.guesses);
    if (observed.to_announce() == before) return;
    using enum paths::PeerPaths::AddressChange;
    peer_paths_.on_own_address(std::exchange(outer_ip_, observed.outer_ip()) == observed.outer_ip() ? port : ip, now_);
    endpoint_.set_own_addresses(observed.to_punch(), now_);
}

void Stack::Impl::send_probe(paths::SendProbe probe) {
    if (probes_.size() >= kProbesWaitingMax) {
        ++probes_dropped_;
        return;
    }
    probe_usage_.bytes_sent += probe.datagram.size();
    probes_.push_back(std::move(probe));
}

void Stack::Impl::on_path_changed(const paths::PathChanged& changed) {
    peer_history_.path_changed(changed, node_.relay_addrs().text(changed.to), now_);
    if (!paths::is_relayed(changed.to)) guessing_.on_direct(changed.peer);
    if (paths::is_relayed(changed.to))
        discovery_.udp = UdpState::unknown;
    else if (!paths::is_private(changed.to))
        discovery_.udp = UdpState::works;
    if (changed.cause == paths::PathCause::lost) discovery_.rounds = 0;
    guessing_.review([this](const auto& peer, auto port) { return peer_paths_.uses_port(peer, port); }, now_);
}

// Birthday-paradox traversal (net/paths/birthday_traversal.hpp).

void Stack::Impl::carry_out(paths::GuessEffects& effects) {
    for (auto& effect : effects)
        std::visit(base::Overloaded{
                       [&](paths::SendProbe& e) { send_probe(std::move(e)); },
                       [&](paths::AskPeer& e) { peer_paths_.ask_active(e.peer, now_, wants_.paths); },
                       [&](paths::FindWitness& e) { find_witness(e.peer); },
                       [&](paths::OfferGuessing& e) { punch(e.peer, std::nullopt); },
                       [&](paths::SidePortClosed& e) { peer_paths_.on_port_closed(e.peer, e.port); },
                   },
                   effect);
}

void Stack::Impl::find_witness(const base::EndpointId& peer) {
    const paths::NatMapping own = node_.observed().mapping();
    if (own == paths::NatMapping::counted || direct_address(peer)) return;
    const paths::PathSearch* search = peer_paths_.search(peer);
    if (search == nullptr || search->routers() == paths::RouterPair::both_symmetric) return;
    if (own == paths::NatMapping::unknown) node_.locate(endpoint_.id(), now_);
    node_.locate(peer, now_);
    const std::string* mesh = services_ && !node_.is_member(peer) ? services_->admission.mesh_of(peer) : nullptr;
    if (mesh == nullptr) return;
    const node::Kernel::Input input(node_, now_);
    const std::string name = *mesh + '.' + std::string(node::kGatewayType);
    services_->lookup.find(name, services::Lookups::Traced::no, [this, peer](const fabric::Outcome& outcome) {
        std::vector<base::EndpointId> gateways;
        for (const fabric::Candidate& gateway : outcome.candidates)
            gateways.push_back(gateway.id);
        node_.locate_through(gateways, peer, node_.now());
    });
}

// Returns the peer's direct address, or nullopt if it is disconnected or relayed.
std::optional<base::SocketAddr> Stack::Impl::direct_address(const base::EndpointId& peer) const {
    const auto active = peer_paths_.active(peer);
    return active && !paths::is_relayed(*active) ? active : std::nullopt;
}

void Stack::Impl::carry(const node::SuggestPaths& suggested) {
    const base::EndpointId& peer = suggested.peer;
    peer_paths_.suggest(peer, suggested.addresses, now_, wants_.paths);
    const paths::NatMapping own = node_.observed().mapping();
    if (direct_address(peer)) return;
    if (suggested.fresh) on_fresh_port(peer, *suggested.fresh);
    if (!guessing_.on_offer(peer, suggested.ports, own, now_)) return;
    if (auto challenge = peer_paths_.open_challenge(peer, paths::OpenUse::path))
        guessing_.begin(peer, own, std::move(*challenge), now_, wants_.guesses);
}

void Stack::Impl::carry(const node::TellWhere& asked) {
    wire::Located answer{direct_address(asked.who)};
    if (asked.who == asked.asker && (answer.address || !node_.observed().is_behind_nat()))
        answer.other_port = guessing_.lend_port(now_).value_or(0);
    sessions_->send({asked.exchange, answer}, now_, wants_.sessions);
}

void Stack::Impl::carry(const node::WasLocated& located) {
    const paths::NatMapping own = node_.observed().mapping();
    if (located.who != endpoint_.id()) {
        if (located.address) guessing_.on_witnessed(located.who, *located.address, own, now_, wants_.guesses);
        return;
    }
    if (located.address) note_seen(located.by, *located.address);
    if (located.other_port != 0) probe_both_ports(located);
}

// Probes the second port of a witness (a node that reports our address). A busy witness is often reached through a
// relay and so has not seen our address. In that case its main port is probed too.
void Stack::Impl::probe_both_ports(const node::WasLocated& located) {
    auto witness = direct_address(located.by);
    for (const base::SocketAddr& addr : node_.candidates(located.by, now_))
        if (!witness && addr.family == base::IpFamily::v4 && !paths::is_relayed(addr) && !paths::is_private(addr) &&
            !addr.is_loopback())
            witness = addr;
    const auto challenge = witness ? peer_paths_.open_challenge(located.by, paths::OpenUse::view) : std::nullopt;
    if (!challenge) return;
    peer_paths_.suggest(located.by, paths::Route{{}, *witness}, now_, wants_.paths);
    base::SocketAddr other = *witness;
    other.port = located.other_port;
    for (std::size_t copy = 0; copy < paths::kDoubtCopies; ++copy) {
        if (!located.address) send_probe({{{}, *witness}, *challenge});
        send_probe({{{}, other}, *challenge});
    }
}

void Stack::Impl::note_link(const base::EndpointId& peer) {
    const auto connection = node_.is_neighbor(peer) ? links_.current(peer) : std::nullopt;
    if (!connection) return;
    endpoint_.note_use(*connection, quic::TrafficClass::membership);
    peer_paths_.on_linked(peer, now_);
}

void Stack::Impl::note_gossip(const base::EndpointId& peer, const base::SwarmId& swarm,
                              const wire::SwarmMessage& message) {
    if (!std::holds_alternative<wire::BroadcastMessage>(message) || !node_.is_application_swarm(swarm) ||
        !node_.is_neighbor(peer))
        return;
    if (const auto connection = links_.current(peer)) endpoint_.note_use(*connection, quic::TrafficClass::data);
}

// A dial that is part of a hole punch gets only one introducer, or none if the peer is connected. That keeps the dials
// caused by one hole punch to a finite chain instead of a growing tree.
void Stack::Impl::note_dial(quic::ConnectionRef connection, const base::EndpointId& peer, std::string_view alpn,
                            quic::TrafficClass use, base::TimePoint now) {
    connection_spans_.dialled(connection, peer, alpn);
    endpoint_.note_use(connection, use);
    const std::vector<base::SocketAddr> candidates = node_.candidates(peer, now);
    base::Duration wait = node_.is_member(peer) ? introduce_after(peer) : kLookAgainAfter;
    if (std::ranges::any_of(candidates, paths::is_relayed)) wait = std::max(wait, kLookAgainAfter);
    std::size_t introducers = node::kIntroducersMax;
    if (use == quic::TrafficClass::paths) introducers = peer_paths_.active(peer) ? 0 : 1;
    unanswered_.try_emplace(peer, Dial{{now, wait}, 2 * wait, introducers});
    peer_history_.dialled(connection, peer, alpn, candidates, now);
    if (!peer_paths_.active(peer)) wake_leaf(peer);
}

// Returns how long a dial waits before it asks for an introduction: two round trips of the link to the peer, or else of
// our fastest link. An introduction causes further dials, so asking too early on a slow link would multiply them.
base::Duration Stack::Impl::introduce_after(const base::EndpointId& peer) const {
    std::optional<base::Duration> rtt = rtt_of(peer);
    if (!rtt)
        for (const base::EndpointId& neighbor : node_.mesh_neighbors())
            if (const auto other = rtt_of(neighbor)) rtt = std::min(*other, rtt.value_or(*other));
    return std::clamp(2 * rtt.value_or(base::Duration{}), kIntroduceAfter, kIntroduceAfterMax);
}

void Stack::Impl::help_unanswered() {
    if (unanswered_.empty()) return;
    const node::Kernel::Input input(node_, now_);  // The steps that follow may change `unanswered_`.
    for (auto it = unanswered_.begin(); it != unanswered_.end();) {
        auto& [peer, dial] = *it;
        if (!dial.timeout.expires(node_.health().at(now_))) {
            ++it;
            continue;
        }
        const bool is_dialled = endpoint_.is_dialling(peer);
        const bool is_member = node_.is_member(peer);
        if (is_dialled && !std::exchange(dial.was_helped, true)) try_harder(peer);
        if (is_dialled && is_member) node_.introduce_to(peer, dial.introducers_max, now_);
        if (is_dialled && !is_member && (search_again(peer) || look_again(peer))) {
            dial = {{now_, dial.wait}, 2 * dial.wait, dial.introducers_max, true};
            ++it;
        } else {
            it = unanswered_.erase(it);
        }
    }
}

// Extra measures for an unanswered dial. Probes test whether small datagrams get through. Our own relays are tried,
// since the peer may use one without announcing it. A seed that names no relay may serve one at its own address.
void Stack::Impl::try_harder(const base::EndpointId& peer) {
    peer_paths_.on_quiet(peer, now_, wants_.paths);  // An existing path to the peer may be dropping large packets.
    std::vector<base::SocketAddr> known = node_.candidates(peer, now_);
    const bool has_relay = std::ranges::any_of(known, paths::is_relayed);
    std::erase_if(known, [&](const auto& addr) {
        return paths::is_relayed(addr) || addr.is_loopback() || trust_in(peer, addr) == quic::Trust::unverified;
    });
    known.resize(std::min(known.size(), kKnocksMax));
    for (const base::SocketAddr& addr : known)
        peer_paths_.knock(addr, now_, wants_.paths);
    if (!node_.is_member(peer))
        for (const fabric::CacheRow& row : services_ ? services_->lookup.cache(now_) : std::vector<fabric::CacheRow>{})
            if (row.id == peer) peer_history_.found_elsewhere(peer, row.member);
    std::vector<wire::RelayUrl> relays;
    for (const wire::TransportAddr& own : node_.announced())
        if (const auto* relay = std::get_if<wire::RelayUrl>(&own)) relays.push_back(*relay);
    if (relays.empty() && !has_relay && node_.is_seed(peer))
        std::ranges::transform(known, std::back_inserter(relays), paths::relay_at);
    std::vector<base::SocketAddr> more;
    if (node_.is_leaf() && has_relay) return endpoint_.add_candidates(peer, node_.candidates(peer, now_), now_);
    for (const wire::RelayUrl& relay : paths::one_version_of(std::move(relays), node_.address_book().family()))
        if (more.size() < paths::kRelaysDialled) more.push_back(node_.relay_addrs().of({relay, peer}));
    if (!more.empty()) endpoint_.add_candidates(peer, more, now_);
}

// Asks the gateways again for a node of another mesh that does not answer. Returns false if no lookup was started.
bool Stack::Impl::look_again(const base::EndpointId& peer) {
    if (!services_) return false;
    const node::Kernel::Input input(node_, now_);
    return services_->lookup.find_again(peer, [this, peer](const fabric::Outcome& outcome) {
        if (!endpoint_.is_dialling(peer)) return;
        endpoint_.add_candidates(peer, node_.candidates(peer, node_.now()), node_.now());
        for (const fabric::Candidate& found : outcome.candidates)
            if (found.id == peer && found.digest.is_leaf) wake_leaf_of(found.digest.mesh, peer);
    });
}

// Opens our NATs for a peer that is dialling us. Dials back only if opening them may not suffice, because dialling back
// creates a second connection.
void Stack::Impl::let_in(const node::OpenNats& waiting) {
    peer_paths_.open_nats(waiting.addresses, now_, wants_.paths);
    if (node_.is_leaf()) return on_woken(waiting);
    const bool lets_in = node_.observed().mapping() == paths::NatMapping::endpoint_independent;
    const bool is_near = peer_paths_.active(waiting.who) || endpoint_.is_dialling(waiting.who);
    if (is_near || !node_.is_member(waiting.who)) return;
    peer_history_.on_peer_dial_unanswered(waiting.who, now_);
    if (!lets_in) node_.dial_back(waiting, now_);
}

// Returns the addresses at which to dial a peer. They include the active path, which may be the only one that works and
// may be missing from the address book.
std::vector<base::SocketAddr> Stack::Impl::paths_to(const base::EndpointId& peer) const {
    std::vector<base::SocketAddr> all = node_.candidates(peer, now_);
    put_off_relays(all);
    const auto used = peer_paths_.active(peer);
    if (used && std::find(all.begin(), all.end(), *used) == all.end()) all.insert(all.begin(), *used);
    return all;
}

// A relayed address is trusted, because packets sent there cannot reach a third party.
quic::Trust Stack::Impl::trust_in(const base::EndpointId& peer, const base::SocketAddr& address) const {
    using enum paths::AddressSource;
    const auto by = [&](paths::AddressSource source) {
        return node_.address_book().vouches(source, peer, address, now_);
    };
    if (paths::is_relayed(address) || by(observed) || by(ticket) || by(remembered)) return quic::Trust::given;
    return by(peer_data) && !by(directory) && !by(found) ? quic::Trust::unverified : quic::Trust::claimed;
}

void Stack::Impl::on_probe(const paths::Route& from, base::ByteView probe) {
    const paths::PortUse use = guessing_.use_of(from.local.port);
    const auto peer = peer_paths_.on_datagram(from, probe, now_, wants_.paths, use);
    if (!peer && std::ranges::equal(probe, wire::empty_path_probe())) on_leaf_at_relay(from.remote);
    if (peer) probe_usage_.bytes_received += probe.size();
    if (peer) guessing_.on_answered(*peer, peer_paths_.proven_at(*peer), now_);
    if (peer && use == paths::PortUse::side) guessing_.on_hit(*peer, from.local.port, from.remote, wants_.guesses);
}

// Splits a GRO batch that may mix probes and QUIC packets.
void Stack::Impl::on_probes(const quic::ReceivedDatagram& datagram, base::TimePoint now) {
    now_ = now;
    base::ByteView rest = datagram.payload;
    const std::size_t segment = datagram.segment_bytes == 0 ? rest.size() : datagram.segment_bytes;
    while (!rest.empty()) {
        const base::ByteView piece = rest.first(std::min(segment, rest.size()));
        rest = rest.subspan(piece.size());
        if (wire::is_path_probe(piece))
            on_probe({datagram.local, datagram.remote}, piece);
        else if (wire::is_address_offer(piece) && paths::is_relayed(datagram.remote))
            on_address_offer(datagram.remote, piece);
        else
            endpoint_.on_datagram({datagram.local, datagram.remote, datagram.ecn, piece, 0}, now);
    }
    run();
}

void Stack::Impl::send_probes(const std::function<void(const quic::Transmit&)>& sink) {
    for (const paths::SendProbe& probe : std::exchange(probes_, {}))
        sink(quic::Transmit{probe.route.local, probe.route.remote, quic::Ecn::not_ect, probe.datagram, 0,
                            probe.hop_limit});
}

// The path to the peer, if it begins at a side port.
std::optional<paths::Route> Stack::Impl::side_route(const base::EndpointId& peer) const {
    const auto kept = guessing_.kept_path(peer);
    return kept && peer_paths_.uses_port(peer, kept->local.port) ? kept : std::nullopt;
}

// A dial chooses no local port. If the neighbour is reached from a side port, the dial's packets must be sent from that
// port too, because the NATs let only that one through.
void Stack::Impl::send_packets(const std::function<void(const quic::Transmit&)>& sink) {
    if (guessing_.side_ports().empty()) return endpoint_.flush(now_, sink);
    std::vector<paths::Route> routes;
    for (const base::EndpointId& peer : node_.monitored())
        if (const auto route = side_route(peer)) routes.push_back(*route);
    endpoint_.flush(now_, [&](quic::Transmit batch) {
        const auto route = std::ranges::find(routes, batch.remote, &paths::Route::remote);
        if (batch.local.port == 0 && route != routes.end()) batch.local = route->local;
        sink(batch);
    });
}

void Stack::set_relays(std::vector<wire::RelayUrl> relays, base::TimePoint now) {
    impl_->drive(now, [&] { impl_->node_.set_relays(std::move(relays), now); });
}

void Stack::set_dns_name(const wire::DnsAddr& name, base::TimePoint now) {
    impl_->drive(now, [&] { impl_->node_.set_dns_name(name, now); });
}

void Stack::on_relay_up(base::TimePoint now) {
    impl_->drive(now, [&] {
        impl_->endpoint_.dial_again(now);
        impl_->node_.on_new_address(now);
    });
}

void Stack::on_relay_queueing(base::Duration delay, base::TimePoint now) {
    impl_->node_.health().on_relay_queueing(delay, now);
}

const std::set<std::uint16_t>& Stack::side_ports() const {
    return impl_->guessing_.side_ports();
}

base::SocketAddr Stack::relayed_addr(const wire::RelayUrl& relay, const base::EndpointId& peer) {
    return impl_->node_.relay_addrs().of({relay, peer});
}

const paths::RelayedPeer* Stack::relayed_peer(const base::SocketAddr& addr) const {
    return impl_->node_.relay_addrs().find(addr);
}

}  // namespace grapevine::stack
