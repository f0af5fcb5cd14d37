// Where this node can be reached, and where others can: addresses, relays, and who helps through a NAT.

#include <algorithm>
#include <map>
#include <set>

#include "node/node_impl.hpp"
#include "wire/relay.hpp"

namespace grapevine::node {

namespace {

constexpr std::size_t kWitnessGateways = 2;  // Of kWitnessesMax.
constexpr base::Duration kRelayFormsKept = std::chrono::milliseconds(100);

// The first of them: who names more does not have more to say.
std::vector<wire::RelayUrl> relays_of(const std::vector<wire::TransportAddr>& addrs) {
    std::vector<wire::RelayUrl> relays;
    for (const wire::TransportAddr& addr : addrs)
        if (const auto* relay = std::get_if<wire::RelayUrl>(&addr); relay && relays.size() < paths::kRelaysDialled)
            relays.push_back(*relay);
    return relays;
}

// Absent: the relay has a name.
std::optional<base::SocketAddr> address_of(const wire::RelayUrl& relay) {
    const wire::RelayPlace place = wire::relay_place(relay);
    const bool is_v6 = place.host.find(':') != std::string::npos;
    const std::string host = is_v6 ? '[' + place.host + ']' : place.host;
    const auto addr = base::SocketAddr::parse(host + ':' + std::to_string(place.port));
    return addr ? std::optional(*addr) : std::nullopt;
}

// Whether the node with these addresses serves the relay: it is at one of them.
bool is_served(const wire::RelayUrl& relay, const std::vector<wire::TransportAddr>& addrs) {
    const auto at = address_of(relay);
    return at && std::find(addrs.begin(), addrs.end(), wire::TransportAddr(*at)) != addrs.end();
}

// A node that serves a relay names it by an address of its own in each IP version. It is one relay: whoever has the
// other version only must be able to meet there, and nobody needs two connections with it. Else `relay` itself.
wire::RelayUrl form_for(base::IpFamily family, const wire::RelayUrl& relay,
                        const std::vector<wire::TransportAddr>& addrs) {
    if (!is_served(relay, addrs)) return relay;
    for (const wire::RelayUrl& other : relays_of(addrs))
        if (is_served(other, addrs) && address_of(other)->family == family) return other;
    return relay;
}

}  // namespace

void Node::Impl::announce_addrs() {
    std::vector<wire::TransportAddr> all;
    all.insert(all.end(), relays_.begin(), relays_.end());
    for (const auto& addr : observed_.to_announce())
        all.emplace_back(addr);
    all.insert(all.end(), addrs_.begin(), addrs_.end());
    if (all.size() > wire::kDigestAddrsMax) all.resize(wire::kDigestAddrsMax);
    if (all == announced_) return;
    announced_ = all;
    const wire::EndpointAddr own{self_, all};
    gossip_.set_own_data(wire::encode(wire::AddrInfo{relays_, own.direct()}));
    if (mesh_) mesh_->directory.set_addrs(std::move(all), now_, work_.directory);
}

void Node::Impl::observe(const base::EndpointId& by, const base::SocketAddr& address, paths::Vantage vantage) {
    observed_.observe(by, address, vantage);
    announce_addrs();
}

void Node::set_addrs(const std::vector<base::SocketAddr>& addrs, base::TimePoint now, Effects& out) {
    impl_->addrs_ = addrs;
    impl_->observed_.set_own(addrs);
    impl_->handle(now, out, [&] { impl_->announce_addrs(); });
}

void Node::set_relays(std::vector<wire::RelayUrl> relays, base::TimePoint now, Effects& out) {
    if (relays.size() > paths::kRelaysDialled) relays.resize(paths::kRelaysDialled);
    impl_->relays_ = std::move(relays);
    impl_->handle(now, out, [&] { impl_->announce_addrs(); });
}

void Node::observe(const base::EndpointId& by, const base::SocketAddr& address, base::TimePoint now, Effects& out,
                   paths::Vantage vantage) {
    if (!impl_->left_) impl_->handle(now, out, [&] { impl_->observe(by, address, vantage); });
}

void Node::forget_observer(const base::EndpointId& peer) {
    impl_->observed_.forget(peer);
}

void Node::seek_paths(const base::EndpointId& peer, base::TimePoint now, Effects& out) {
    if (!impl_->mesh_ || impl_->left_) return;
    impl_->handle(now, out, [&] { impl_->mesh_->punching.seek(peer, impl_->work_); });
}

void Node::forget_observers() {
    impl_->observed_.clear();
}

void Node::set_local_addrs(const std::vector<base::SocketAddr>& addrs) {
    if (!addrs.empty()) impl_->family_ = addrs.front().family;
    impl_->relay_forms_.as_of.reset();
    impl_->book_.set_own(addrs);
    impl_->observed_.set_local(addrs);
}

paths::RelayAddrs& Node::relay_addrs() {
    return impl_->book_.relays();
}

const paths::RelayAddrs& Node::relay_addrs() const {
    return impl_->book_.relays();
}

std::vector<wire::TransportAddr> Node::announced() const {
    return impl_->announced_.value_or(std::vector<wire::TransportAddr>());
}

const paths::ObservedAddresses& Node::observed() const {
    return impl_->observed_;
}

void Node::Impl::look_up(const base::EndpointId& peer, base::TimePoint now) {
    const directory::Entry* entry = mesh_ && peer != self_ ? mesh_->directory.find(peer) : nullptr;
    if (entry != nullptr && !book_.vouches(paths::AddressSource::directory, peer, now))
        book_.learn(peer, entry->digest().addrs, paths::AddressSource::directory, now);
}

std::vector<base::SocketAddr> Node::candidates(const base::EndpointId& peer, base::TimePoint now) const {
    impl_->look_up(peer, now);
    std::vector<base::SocketAddr> dialled;
    std::vector<wire::TransportAddr> known;
    for (const base::SocketAddr& addr : impl_->book_.to_dial(peer, now)) {
        dialled.push_back(addr);
        if (const auto as_told = relay_addrs().transport_addr(addr)) known.push_back(*as_told);
    }
    for (base::SocketAddr& addr : dialled) {
        const paths::RelayedPeer* relayed = relay_addrs().find(addr);
        if (relayed == nullptr) continue;
        const auto relay = impl_->within_reach(form_for(impl_->family_, relayed->relay, known));
        addr = impl_->book_.relays().of({relay, peer});
    }
    dialled.erase(std::unique(dialled.begin(), dialled.end()), dialled.end());  // Relays are side by side.
    return dialled;
}

std::vector<paths::Candidate> Node::addresses(const base::EndpointId& peer, base::TimePoint now) const {
    impl_->look_up(peer, now);
    return impl_->book_.candidates(peer, now);
}

void Node::learn_address(const wire::EndpointAddr& addr, base::TimePoint now) {
    impl_->book_.learn(addr.id, addr.addrs, paths::AddressSource::ticket, now);
}

// Those of its neighbours that are ours as well, else some of its own: these know for sure how to reach it. The dial to
// one of them may ask for introductions in turn. So that this does not go on through all the dead of a mass failure,
// only a probe goes that far for a member that is probably dead.
std::vector<base::EndpointId> Node::Impl::introducers_to(const base::EndpointId& peer) {
    const directory::Entry* entry = mesh_->directory.find(peer);
    if (entry == nullptr) return {};
    std::vector<base::EndpointId> common, others;
    for (const auto& neighbor : entry->digest().neighbors)
        if (neighbor != self_) (is_mesh_neighbor(neighbor) ? common : others).push_back(neighbor);
    const bool is_doubted = mesh_->directory.is_suspected(peer) || (entry->was_linked && entry->cut_off_at);
    if (is_doubted && now_ >= entry->probed_at + directory::kProbeWait) others.clear();
    std::vector<base::EndpointId>& chosen = common.empty() ? others : common;
    rng_.shuffle(chosen);
    if (chosen.size() > kIntroducersMax) chosen.resize(kIntroducersMax);
    return chosen;
}

void Node::introduce_to(const base::EndpointId& peer, base::TimePoint now, Effects& out) {
    if (!impl_->mesh_ || impl_->left_ || lateness(now)) return;  // Then all dials are slow, and would each cause more.
    impl_->handle(now, out, [&] {
        for (const auto& via : impl_->introducers_to(peer))
            impl_->mesh_->punching.introduce(via, peer, impl_->work_);
    });
}

wire::RelayUrl Node::Impl::within_reach(const wire::RelayUrl& relay) {
    const auto at = address_of(relay);
    if (!mesh_ || !at || at->family == family_) return relay;
    if (!relay_forms_.as_of || now_ - *relay_forms_.as_of >= kRelayFormsKept) find_relay_forms();
    const auto form = relay_forms_.ours.find(relay);
    return form == relay_forms_.ours.end() ? relay : form->second;
}

// Who serves a relay may be a member, or a gateway of another mesh. Of two that claim the same one, the first counts.
void Node::Impl::find_relay_forms() {
    relay_forms_ = {{}, now_};
    const auto add = [&](const std::vector<wire::TransportAddr>& addrs) {
        for (const wire::RelayUrl& relay : relays_of(addrs))
            if (const auto form = form_for(family_, relay, addrs); form != relay)
                relay_forms_.ours.emplace(relay, form);
    };
    for (const base::EndpointId& id : member_relays().servers)
        add(mesh_->directory.find(id)->digest().addrs);
    for (const wire::EndpointAddr& gateway : mesh_->fabric.backbone().bootstrap())
        add(gateway.addrs);
}

const Node::Impl::MemberRelays& Node::Impl::member_relays() {
    if (member_relays_.version == mesh_->directory.version()) return member_relays_;
    member_relays_ = {mesh_->directory.version(), {}, {}};
    for (const auto& [id, entry] : mesh_->directory.entries()) {
        bool serves = false;
        for (const wire::RelayUrl& relay : relays_of(entry.digest().addrs)) {
            ++member_relays_.named[relay];
            serves = serves || is_served(relay, entry.digest().addrs);
        }
        if (serves) member_relays_.servers.push_back(id);
    }
    return member_relays_;
}

std::vector<wire::RelayUrl> Node::relays_of_others() const {
    std::set<wire::RelayUrl> relays;
    if (!impl_->mesh_ || impl_->mesh_->config.type != kGatewayType) return {};
    const auto& members = impl_->mesh_->directory.entries();
    for (const wire::EndpointAddr& gateway : impl_->mesh_->fabric.backbone().bootstrap())
        if (!members.contains(gateway.id))
            for (const wire::RelayUrl& relay : relays_of(gateway.addrs))
                if (relays.size() < kKnownRelaysMax) relays.insert(form_for(impl_->family_, relay, gateway.addrs));
    if (relays.empty() || !impl_->member_relays().servers.empty()) return {};
    return {relays.begin(), relays.end()};
}

// The same ones as long as they are members: who is asked again may know more.
void Node::Impl::choose_witness_gateways() {
    std::erase_if(witness_gateways_, [&](const auto& id) { return mesh_->directory.find(id) == nullptr; });
    std::vector<base::EndpointId> others;
    for (const auto& [id, entry] : mesh_->directory.entries())
        if (entry.digest().type == kGatewayType && id != self_ &&
            std::find(witness_gateways_.begin(), witness_gateways_.end(), id) == witness_gateways_.end())
            others.push_back(id);
    rng_.shuffle(others);
    for (const auto& id : others)
        if (witness_gateways_.size() < kWitnessGateways) witness_gateways_.push_back(id);
}

// Whom this node chose itself: neighbours that it dialled, those first that the peer is connected with as it says, and
// gateways, which most others reach.
std::vector<base::EndpointId> Node::Impl::witnesses_of(const base::EndpointId& peer) {
    choose_witness_gateways();
    const directory::Entry* entry = mesh_->directory.find(peer);
    std::vector<base::EndpointId> witnesses, others;
    for (const auto& neighbor : mesh_neighbors()) {
        if (!dialled_.contains(neighbor)) continue;
        const bool is_common =
            entry != nullptr && std::find(entry->digest().neighbors.begin(), entry->digest().neighbors.end(),
                                          neighbor) != entry->digest().neighbors.end();
        (is_common ? witnesses : others).push_back(neighbor);
    }
    rng_.shuffle(witnesses);
    rng_.shuffle(others);
    if (witnesses.size() > kWitnessesMax - kWitnessGateways) witnesses.resize(kWitnessesMax - kWitnessGateways);
    for (const auto* more : {&witness_gateways_, &others})
        for (const auto& id : *more)
            if (std::find(witnesses.begin(), witnesses.end(), id) == witnesses.end()) witnesses.push_back(id);
    std::erase(witnesses, peer);
    if (witnesses.size() > kWitnessesMax) witnesses.resize(kWitnessesMax);
    return witnesses;
}

void Node::locate(const base::EndpointId& who, base::TimePoint now, Effects& out) {
    if (!impl_->mesh_ || impl_->left_) return;
    impl_->handle(now, out, [&] {
        for (const auto& witness : impl_->witnesses_of(who))
            impl_->mesh_->punching.locate(witness, who, impl_->work_);
    });
}

std::vector<wire::RelayUrl> Node::known_relays() const {
    std::map<wire::RelayUrl, std::size_t> users;
    if (!impl_->mesh_) return {};
    for (const auto& [relay, count] : impl_->member_relays().named)
        users[impl_->within_reach(relay)] += count;
    std::vector<wire::RelayUrl> relays;
    for (const auto& [relay, count] : users)
        relays.push_back(relay);
    std::stable_sort(relays.begin(), relays.end(),
                     [&](const auto& a, const auto& b) { return users.at(a) > users.at(b); });
    if (relays.size() > kKnownRelaysMax) relays.resize(kKnownRelaysMax);
    std::sort(relays.begin(), relays.end());  // The same list while the same ones are known.
    return relays;
}

}  // namespace grapevine::node
