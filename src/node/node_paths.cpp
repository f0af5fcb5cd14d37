// Where this node can be reached, and where others can: addresses, relays, and who helps through a NAT.

#include <algorithm>
#include <set>

#include "node/node_impl.hpp"

namespace grapevine::node {

namespace {

constexpr std::size_t kWitnessGateways = 2;  // Of kWitnessesMax.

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
    if (relays.size() > kRelaysAnnouncedMax) relays.resize(kRelaysAnnouncedMax);
    if (!relays.empty() && !impl_->known_relays_version_) impl_->known_relays_version_ = 0;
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

void Node::seek_paths(const base::EndpointId& peer, base::TimePoint now, Effects& out,
                      const std::optional<base::SocketAddr>& fresh) {
    if (!impl_->mesh_ || impl_->left_) return;
    impl_->handle(now, out, [&] { impl_->mesh_->punching.seek(peer, fresh, impl_->work_); });
}

void Node::forget_observers() {
    impl_->observed_.clear();
}

void Node::set_local_addrs(const std::vector<base::SocketAddr>& addrs) {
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
    return impl_->book_.to_dial(peer, now);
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
    if (!impl_->mesh_ || impl_->left_) return;
    impl_->handle(now, out, [&] {
        for (const auto& via : impl_->introducers_to(peer))
            impl_->mesh_->punching.introduce(via, peer, impl_->work_);
    });
}

const KnownRelays& Node::known_relays() const {
    std::optional<std::uint64_t>& version = impl_->known_relays_version_;
    if (!impl_->mesh_ || !version || version == directory_version()) return impl_->known_relays_;
    version = directory_version();
    RelayCensus census;
    for (const auto& [id, entry] : impl_->mesh_->directory.entries()) {
        const bool is_gateway = entry.digest().type == kGatewayType;
        census.add(id, entry.digest().addrs, is_gateway ? RelayCensus::Role::gateway : RelayCensus::Role::other);
    }
    impl_->known_relays_ = {census.relays(), census.nodes_without()};
    return impl_->known_relays_;
}

std::vector<KnownRelay> Node::relays_of_others() const {
    if (!impl_->mesh_ || impl_->mesh_->config.type != kGatewayType) return {};
    RelayCensus census;
    std::set<base::EndpointId> barred;
    for (const auto& [name, mesh] : impl_->mesh_->fabric.backbone().table().meshes()) {
        if (name == impl_->mesh_->config.mesh) continue;
        const bool is_barred = mesh.authority && !impl_->mesh_->admission.authority_of_visit(name);
        for (const auto& [id, speaker] : mesh.speakers)
            for (const wire::EndpointAddr& gateway : speaker.summary.gateways) {
                census.add(gateway.id, gateway.addrs, RelayCensus::Role::gateway);
                if (is_barred) barred.insert(gateway.id);
            }
    }
    std::vector<KnownRelay> relays = census.relays();
    std::erase_if(relays, [&](const KnownRelay& relay) { return relay.server && barred.contains(*relay.server); });
    return relays;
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
        if (who != impl_->self_ && !is_member(who)) impl_->ask_foreign_witnesses(who);
    });
}

void Node::Impl::ask_foreign_witnesses(const base::EndpointId& peer) {
    const std::string* mesh = mesh_->admission.mesh_of(peer);
    if (mesh == nullptr || mesh_->witness_questions.size() >= kLocatesMax) return;
    const fabric::QuestionId question = mesh_->fabric.next_question();
    mesh_->witness_questions[question] = peer;
    mesh_->admission.at(now_);
    mesh_->fabric.resolver().ask(question, *mesh + '.' + std::string(kGatewayType), now_ + kDeliveryQuestionMax, now_,
                                 work_.resolver);
}

// They may also be the first to see this node from outside of its own network.
bool Node::Impl::on_witness_question(const fabric::Done& done) {
    const auto asked = mesh_->witness_questions.extract(done.question);
    if (asked.empty()) return false;
    const bool knows_router = observed_.is_seen_from_outside() && observed_.mapping() != paths::NatMapping::unknown;
    std::size_t witnesses = 0;
    for (const fabric::Candidate& gateway : done.outcome.candidates) {
        if (gateway.id == asked.mapped() || left_ || ++witnesses > kWitnessGateways) continue;
        if (!knows_router) mesh_->punching.locate(gateway.id, self_, work_);
        mesh_->punching.locate(gateway.id, asked.mapped(), work_);
    }
    return true;
}

}  // namespace grapevine::node
