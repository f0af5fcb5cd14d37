#include "io/relay/node_relays.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "paths/relay_addrs.hpp"

namespace grapevine::io {

namespace {

constexpr std::size_t kServedClientsMax = 4096;

}  // namespace

NodeRelays::NodeRelays(Runtime& runtime, const base::SecretKey& key, telemetry::Ledger& ledger, stack::Stack& stack,
                       std::vector<wire::RelayUrl> configured, RelayLinksConfig config, RelayTrust::Loopback loopback,
                       Way way)
    : runtime_(runtime),
      key_(key),
      ledger_(ledger),
      stack_(stack),
      configured_(std::move(configured)),
      config_(std::move(config)),
      loopback_(loopback),
      way_(std::move(way)) {
    announce();
    refresh();
}

void NodeRelays::announce() {
    std::vector<wire::RelayUrl> at = reached_at_;
    for (const wire::RelayUrl& served : served_at_)
        if (std::find(at.begin(), at.end(), served) == at.end()) at.push_back(served);
    if (at.empty() && !configured_.empty()) at.push_back(configured_.front());
    stack_.set_relays(std::move(at), runtime_.now());
}

RelayLinks& NodeRelays::links() {
    if (!links_)
        links_ =
            std::make_unique<RelayLinks>(runtime_, key_, ledger_, config_, RelayTrust{configured_, loopback_}, *this);
    return *links_;
}

bool NodeRelays::needs_relay() const {
    const auto& observed = stack_.node().observed();
    if (observed.all().empty()) return links_ != nullptr;  // Nobody sees us but through the relays of others.
    if (observed.mapping() != paths::NatMapping::none) return true;
    return !candidates_.empty() && observed.is_translated();  // Rule 1.
}

base::Status NodeRelays::serve(const std::vector<base::SocketAddr>& bound) {
    RelayHostConfig config;
    config.listen = bound;
    config.server.clients_max = kServedClientsMax;
    auto served = RelayHost::start(runtime_, std::move(config));
    if (!served) return base::fail(served.error().code, "relay: " + served.error().message);
    served_ = std::move(*served);
    return {};
}

void NodeRelays::set_addrs(const std::vector<base::SocketAddr>& announced) {
    if (!served_ || announced.empty()) return;
    served_at_.clear();
    std::set<base::IpFamily> families;
    std::vector<wire::RelayUrl> all;
    for (const base::SocketAddr& addr : announced) {
        all.push_back(*wire::RelayUrl::parse("http://" + addr.text()));
        if (families.insert(addr.family).second) served_at_.push_back(all.back());
    }
    served_->server().set_urls(all);
    announce();
    refresh();
}

void NodeRelays::admit_members() {
    if (!served_ || !stack_.node().authority()) return;
    const std::uint64_t version = stack_.node().directory_version();
    if (std::exchange(admitted_at_, version) == version) return;
    std::vector<base::EndpointId> members{stack_.id()};
    for (const auto& row : stack_.node().directory(runtime_.now()))
        if (row.id != stack_.id()) members.push_back(row.id);
    std::sort(members.begin(), members.end());
    if (members == admitted_) return;
    admitted_ = members;
    relay::RelayAccess access;
    access.ids = std::move(members);
    served_->server().set_access(std::move(access));
}

void NodeRelays::refresh() {
    admit_members();
    std::vector<wire::RelayUrl> wanted = configured_;
    if (wanted.empty() && !served_at_.empty()) wanted.push_back(served_at_.front());
    if (wanted.empty()) wanted = stack_.node().relays_of_others();
    if (wanted.empty() && needs_relay()) wanted = stack_.node().known_relays();
    if (wanted == candidates_) return;
    candidates_ = wanted;
    links().set_candidates(std::move(wanted));
}

void NodeRelays::send(const quic::Transmit& batch) {
    const paths::RelayedPeer* to = stack_.relayed_peer(batch.remote);
    if (to == nullptr) {
        ++unknown_;
        return;
    }
    links().send(RelayedBatch{to->relay, to->peer, batch.ecn, batch.segment_bytes, batch.payload});
}

void NodeRelays::on_network_changed() {
    if (links_) links_->on_network_changed();
}

void NodeRelays::on_relayed(const RelayedBatch& batch) {
    quic::ReceivedDatagram datagram;
    datagram.remote = stack_.relayed_addr(batch.relay, batch.peer);
    datagram.ecn = batch.ecn;
    datagram.payload = batch.payload;
    datagram.segment_bytes = batch.segment_bytes;
    way_.received(datagram);
    way_.came();
}

void NodeRelays::on_reached_at(const std::vector<wire::RelayUrl>& relays) {
    reached_at_ = relays;
    announce();
    way_.came();
}

void NodeRelays::on_discovery_at(const std::vector<base::SocketAddr>& addrs) {
    stack_.discover_address(addrs, runtime_.now());
    way_.came();
}

// Its connections notice by themselves, and it may have another relay.
void NodeRelays::on_peer_gone(const wire::RelayUrl&, const base::EndpointId&) {}

std::vector<stack::Figure> NodeRelays::figures() const {
    const RelayLinksCounters links = links_ ? links_->counters() : RelayLinksCounters();
    const relay::RelayClientCounters& traffic = links.traffic;
    std::vector<stack::Figure> all{
        {"relay.datagrams_sent", traffic.datagrams_sent}, {"relay.datagrams_received", traffic.datagrams_received},
        {"relay.bytes_sent", traffic.bytes_sent},         {"relay.bytes_received", traffic.bytes_received},
        {"relay.dropped_full", traffic.dropped_full},     {"relay.dropped_too_large", traffic.dropped_too_large},
        {"relay.dropped_pongs", traffic.dropped_pongs},   {"relay.dropped_links_full", links.dropped_links_full},
        {"relay.dropped_refused", links.dropped_refused}, {"relay.dropped_candidates", links.candidates_ignored},
        {"relay.dropped_tries", links.tries_refused},     {"relay.dropped_unknown_peer", unknown_},
    };
    if (!served_) return all;
    const relay::RelayServer& server = served_->server();
    const relay::RelayServerCounters& served = server.counters();
    all.insert(all.end(), {
                              {"served_relay.connections", server.connections()},
                              {"served_relay.bytes_forwarded", served.bytes_forwarded},
                              {"served_relay.dropped_unknown_peer", served.dropped_unknown},
                              {"served_relay.dropped_full", served.dropped_full},
                              {"served_relay.dropped_connections", served.refused_full + served.greetings_dropped},
                              {"served_relay.dropped_notices", served.notices_dropped},
                          });
    return all;
}

std::vector<RelayRow> NodeRelays::rows() const {
    return links_ ? links_->rows() : std::vector<RelayRow>();
}

}  // namespace grapevine::io
