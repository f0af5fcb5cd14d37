// Addresses and relays of this node and its peers, and the choice of helpers for NAT traversal.

#include <algorithm>
#include <set>

#include "kernel/node/node.hpp"

namespace grapevine::node {

namespace {

constexpr std::size_t kWitnessGateways = 2;  // How many of the kWitnessesMax witnesses are gateways.

}  // namespace

void Node::announce_addrs() {
    std::vector<wire::TransportAddr> all;
    all.insert(all.end(), relays_.begin(), relays_.end());
    if (dns_name_) all.emplace_back(*dns_name_);
    // Every address change is broadcast, so omit unstable ports if peers can learn them on demand through a relay.
    // A leaf's NAT lets nobody in before the leaf is woken, and then it tells its addresses itself.
    for (const auto& addr : observed_.to_announce())
        if (!is_leaf() && (relays_.empty() || !observed_.is_unsteady(addr))) all.emplace_back(addr);
    all.insert(all.end(), addrs_.begin(), addrs_.end());
    if (all.size() > wire::kDigestAddrsMax) all.resize(wire::kDigestAddrsMax);
    if (all == announced_) return;
    announced_ = all;
    const wire::EndpointAddr own{self_, all};
    gossip_.set_own_data(wire::encode(wire::AddrInfo{relays_, own.direct()}));
    if (mesh_) mesh_->directory.set_addrs(std::move(all), now_, work_.directory);
}

void Node::set_addrs(const std::vector<base::SocketAddr>& addrs, base::TimePoint now) {
    const Input input(*this, now);
    addrs_ = addrs;
    observed_.set_own(addrs);
    announce_addrs();
}

void Node::set_relays(std::vector<wire::RelayUrl> relays, base::TimePoint now) {
    const Input input(*this, now);
    if (relays.size() > kRelaysAnnouncedMax) relays.resize(kRelaysAnnouncedMax);
    if (!relays.empty() && !known_relays_version_) known_relays_version_ = 0;
    relays_ = std::move(relays);
    announce_addrs();
}

void Node::set_dns_name(const wire::DnsAddr& name, base::TimePoint now) {
    const Input input(*this, now);
    dns_name_ = name.encode();
    announce_addrs();
}

void Node::observe(const base::EndpointId& by, const base::SocketAddr& address, base::TimePoint now,
                   paths::Vantage vantage) {
    if (left_) return;
    const Input input(*this, now);
    observed_.observe(by, address, vantage);
    announce_addrs();
}

void Node::dial_back(const OpenNats& waiting, base::TimePoint now) {
    if (!mesh_ || left_) return;
    const Input input(*this, now);
    mesh_->punching.dial_back(waiting, now, work_);
}

std::vector<base::EndpointId> Node::excessive_askers(base::TimePoint now) const {
    return mesh_ ? mesh_->punching.assistance().offenders(now) : std::vector<base::EndpointId>();
}

void Node::seek_paths(const base::EndpointId& peer, SessionChoice session, base::TimePoint now,
                      const std::optional<base::SocketAddr>& fresh) {
    if (!mesh_ || left_) return;
    const Input input(*this, now);
    mesh_->punching.seek(peer, session, fresh, work_);
}

void Node::set_local_addrs(const std::vector<base::SocketAddr>& addrs) {
    book_.set_own(addrs);
    observed_.set_local(addrs);
}

std::vector<wire::TransportAddr> Node::announced() const {
    return announced_.value_or(std::vector<wire::TransportAddr>());
}

void Node::look_up(const base::EndpointId& peer, base::TimePoint now) const {
    const wire::Digest* digest = peer != self_ ? digest_of(peer) : nullptr;
    if (digest != nullptr && !book_.vouches(paths::AddressSource::directory, peer, now))
        book_.learn(peer, digest->addrs, paths::AddressSource::directory, now);
}

std::vector<base::SocketAddr> Node::candidates(const base::EndpointId& peer, base::TimePoint now) const {
    look_up(peer, now);
    return book_.to_dial(peer, now);
}

std::vector<paths::Candidate> Node::addresses(const base::EndpointId& peer, base::TimePoint now) const {
    look_up(peer, now);
    return book_.candidates(peer, now);
}

// Returns the nodes in `wanted` that are the fewest overlay hops away, by breadth-first search.
std::vector<base::EndpointId> Node::nearest_of(const std::vector<base::EndpointId>& wanted,
                                               const base::EndpointId& avoided) const {
    std::set<base::EndpointId> visited{self_, avoided};
    std::vector<base::EndpointId> found;
    for (std::vector<base::EndpointId> ring = mesh_neighbors(); found.empty() && !ring.empty();)
        for (const base::EndpointId& id : std::exchange(ring, {})) {
            if (!visited.insert(id).second) continue;
            if (std::ranges::count(wanted, id) > 0) found.push_back(id);
            if (const directory::Entry* entry = mesh_->directory.find(id))
                std::ranges::copy(entry->digest().neighbors, std::back_inserter(ring));
        }
    return found;
}

// Chooses introducers among the peer's neighbours. Dialling one may itself need an introduction, so the nearest are
// chosen, and the chain ends at one of our neighbours. For a member that is probably dead, only a probe may start such
// a chain; otherwise a mass failure would start thousands.
std::vector<base::EndpointId> Node::introducers_to(const base::EndpointId& peer) {
    if (const Contact* leaf = contact(peer); leaf != nullptr && leaf->digest.is_leaf) return leaf->parents;
    if (is_leaf()) return is_mesh_neighbor(peer) ? std::vector<base::EndpointId>() : mesh_->parent;
    const directory::Entry* entry = mesh_->directory.find(peer);
    if (entry == nullptr) return {};
    const bool is_doubted = mesh_->directory.is_suspected(peer) || (entry->was_linked && entry->cut_off_at);
    std::vector<base::EndpointId> chosen(entry->digest().neighbors.begin(), entry->digest().neighbors.end());
    if (is_doubted && now_ >= entry->probed_at + directory::kProbeWait)
        std::erase_if(chosen, [this](const base::EndpointId& id) { return !is_mesh_neighbor(id); });
    else
        chosen = nearest_of(chosen, peer);
    rng_.shuffle(chosen);
    return chosen;
}

void Node::introduce_to(const base::EndpointId& peer, std::size_t introducers_max, base::TimePoint now) {
    if (!mesh_ || left_ || introducers_max == 0) return;
    const Input input(*this, now);
    const std::vector<base::EndpointId> introducers = introducers_to(peer);
    for (std::size_t i = 0; i < std::min(introducers.size(), introducers_max); ++i)
        mesh_->punching.introduce(introducers[i], peer, now, work_);
}

const KnownRelays& Node::known_relays() const {
    std::optional<std::uint64_t>& version = known_relays_version_;
    if (!mesh_ || !version || version == mesh_->directory.version()) return known_relays_;
    version = mesh_->directory.version();
    RelayCensus census;
    for (const auto& [id, entry] : mesh_->directory.entries()) {
        const bool is_gateway = entry.digest().type == kGatewayType;
        census.add(id, entry.digest().addrs, is_gateway ? RelayCensus::Role::gateway : RelayCensus::Role::other);
    }
    known_relays_ = {census.relays(), census.nodes_without()};
    return known_relays_;
}

// Keeps the same witnesses while they are members. One that could not locate a peer may be able to next time.
void Node::choose_witness_gateways() {
    std::erase_if(witness_gateways_, [&](const auto& id) { return mesh_->directory.find(id) == nullptr; });
    std::vector<base::EndpointId> others;
    const std::vector<KnownRelay>& relays = known_relays().relays;
    for (const auto& [id, entry] : mesh_->directory.entries())
        if ((entry.digest().type == kGatewayType ||
             std::ranges::count(relays, std::optional(id), &KnownRelay::server) > 0) &&
            id != self_ && std::find(witness_gateways_.begin(), witness_gateways_.end(), id) == witness_gateways_.end())
            others.push_back(id);
    rng_.shuffle(others);
    for (const auto& id : others)
        if (witness_gateways_.size() < kWitnessGateways) witness_gateways_.push_back(id);
}

// Uses only witnesses that this node chose: neighbours that it dialled, preferring those shared with the peer, and
// gateways and relay servers, which most nodes can reach.
std::vector<base::EndpointId> Node::witnesses_of(const base::EndpointId& peer) {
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

void Node::locate(const base::EndpointId& who, base::TimePoint now) {
    if (!mesh_ || left_) return;
    const Input input(*this, now);
    for (const auto& witness : witnesses_of(who))
        mesh_->punching.locate(witness, who, now, work_);
}

// Also asks for our own address if needed, since these gateways may be the first to see us from outside our network.
void Node::locate_through(const std::vector<base::EndpointId>& gateways, const base::EndpointId& who,
                          base::TimePoint now) {
    if (!mesh_ || left_) return;
    const Input input(*this, now);
    const bool knows_router = observed_.is_seen_from_outside() && observed_.mapping() != paths::NatMapping::unknown;
    std::size_t witnesses = 0;
    for (const base::EndpointId& gateway : gateways) {
        if (gateway == who || ++witnesses > kWitnessGateways) continue;
        if (!knows_router) mesh_->punching.locate(gateway, self_, now, work_);
        mesh_->punching.locate(gateway, who, now, work_);
    }
}

}  // namespace grapevine::node
