#include "host/relay/node_relays.hpp"

#include <utility>

#include "host/stack/services.hpp"
#include "net/paths/relay_addrs.hpp"

namespace grapevine::host {

namespace {

constexpr std::size_t kServedClientsMax = 4096;

}  // namespace

NodeRelays::NodeRelays(io::Runtime& runtime, const base::SecretKey& key, telemetry::Ledger& ledger, stack::Stack& stack,
                       std::vector<wire::RelayUrl> configured, RelayLinksConfig config, RelayTrust::Loopback loopback,
                       RelayedPath relayed)
    : runtime_(runtime),
      key_(key),
      ledger_(ledger),
      stack_(stack),
      plan_(stack, configured, runtime.now()),
      trust_{std::move(configured), loopback},
      config_(std::move(config)),
      relayed_(std::move(relayed)) {
    config_.default_token = [this] { return plan_.token(); };
}

RelayLinks& NodeRelays::links() {
    if (!links_) links_ = std::make_unique<RelayLinks>(runtime_, key_, ledger_, config_, trust_, *this);
    return *links_;
}

base::Status NodeRelays::serve(const std::vector<base::SocketAddr>& bound) {
    RelayHostConfig config;
    config.listen = bound;
    config.server.owner = key_.id();
    config.server.clients_max = kServedClientsMax;
    auto served = RelayHost::start(runtime_, std::move(config));
    if (!served) return base::fail(served.error().code, "relay: " + served.error().message);
    served_ = std::move(*served);
    trust_.named.push_back(plan_.serve(bound.front()));
    review_access();
    return {};
}

void NodeRelays::set_addrs(const std::vector<base::SocketAddr>& announced) {
    plan_.set_addrs(announced);
    refresh();
}

// Tickets expire and are revoked while their holders are connected.
void NodeRelays::review_access() {
    if (stack_.services() == nullptr) return;
    const services::Admission& admission = stack_.services()->admission;
    const auto authority = admission.authority();
    const auto minute = authority ? runtime_.now().time_since_epoch() / std::chrono::minutes(1) : 0;
    const decltype(judged_by_) by{authority, admission.state().gatekeeper().records().version(), minute};
    if (std::exchange(judged_by_, by) == by) return;
    relay::RelayAccess access;
    if (authority)
        access.judge = [this](const auto& id, std::string_view token) {
            return plan_.admits(id, token, runtime_.now());
        };
    served_->set_access(std::move(access));
}

void NodeRelays::refresh() {
    if (links_) stack_.on_relay_queueing(links_->queueing(), runtime_.now());
    plan_.refresh(runtime_.now());
    if (served_) {
        review_access();
        if (served_urls_ != plan_.served_urls()) served_->server().set_urls(served_urls_ = plan_.served_urls());
    }
    if (candidates_ != plan_.candidate_links()) links().set_candidates(candidates_ = plan_.candidate_links());
}

void NodeRelays::on_directory_changed() {
    if (candidates_.empty()) refresh();
}

void NodeRelays::send(const quic::Transmit& batch) {
    bytes_offered_ += batch.payload.size();
    const paths::RelayedPeer* to = stack_.relayed_peer(batch.remote);
    if (to == nullptr) {
        ++unknown_;
        return;
    }
    if (!plan_.may_use(to->relay, to->peer)) return void(++unvouched_);
    links().send(RelayedBatch{plan_.link_of(to->relay), to->peer, batch.ecn, batch.segment_bytes, batch.payload});
}

void NodeRelays::on_network_changed() {
    plan_.on_network_changed();
    if (links_) links_->on_network_changed();
}

void NodeRelays::on_relayed(const RelayedBatch& batch) {
    quic::ReceivedDatagram datagram;
    datagram.remote = stack_.relayed_addr(plan_.relay_of(batch.relay), batch.peer);
    datagram.ecn = batch.ecn;
    datagram.payload = batch.payload;
    datagram.segment_bytes = batch.segment_bytes;
    relayed_.received(datagram);
    relayed_.came();
}

void NodeRelays::on_reached_at(const std::vector<wire::RelayUrl>& relays) {
    plan_.on_reached_at(relays, runtime_.now());
    relayed_.came();
}

void NodeRelays::on_discovery_at(const std::vector<base::SocketAddr>& addrs) {
    stack_.discover_address(addrs, runtime_.now());
    relayed_.came();
}

// Nothing to do: connections detect the loss themselves, and the peer may have another relay.
void NodeRelays::on_peer_gone(const wire::RelayUrl&, const base::EndpointId&) {}

std::vector<stack::NamedCounter> NodeRelays::named_counters() const {
    const RelayLinksCounters links = links_ ? links_->counters() : RelayLinksCounters();
    std::vector<stack::NamedCounter> all{
        {"relay.dropped_links_full", links.dropped_links_full},
        {"relay.dropped_refused", links.dropped_refused + unvouched_},
        {"relay.dropped_candidates", links.candidates_ignored},
        {"relay.dropped_tries", links.tries_refused},
        {"relay.dropped_unknown_peer", unknown_},
        {"relay.bytes_offered", bytes_offered_},
    };
    append(all, "relay.", links.traffic);
    if (!served_) return all;
    const relay::RelayServer& server = served_->server();
    const relay::RelayServerCounters& served = server.counters();
    all.insert(all.end(), {
                              {"traffic.sent.relaying", served.bytes_for_others},
                              {"traffic.received.relaying", served.bytes_for_others},
                              {"traffic.handshakes.relaying", served.accepted},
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
    std::vector<RelayRow> rows = links_ ? links_->rows() : std::vector<RelayRow>();
    for (RelayRow& row : rows)
        row.url = plan_.relay_of(row.url);
    return rows;
}

}  // namespace grapevine::host
