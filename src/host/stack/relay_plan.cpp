#include "host/stack/relay_plan.hpp"

#include <algorithm>
#include <utility>

#include "base/encoding.hpp"
#include "host/stack/services.hpp"
#include "net/paths/likelihood.hpp"
#include "net/paths/relay_addrs.hpp"
#include "net/wire/relay.hpp"

namespace grapevine::stack {

namespace {

void add_url(std::vector<wire::RelayUrl>& urls, const wire::RelayUrl& url) {
    if (std::ranges::find(urls, url) == urls.end()) urls.push_back(url);
}

bool is_internal(const base::SocketAddr& addr) {
    return paths::is_private(addr) || addr.is_loopback();
}

}  // namespace

RelayPlan::RelayPlan(Stack& stack, std::vector<wire::RelayUrl> named, base::TimePoint now)
    : stack_(stack), named_(std::move(named)) {
    announce(now);
}

wire::RelayUrl RelayPlan::serve(const base::SocketAddr& socket) {
    own_link_ = paths::relay_at(socket.is_unspecified() ? paths::loopback_of(socket) : socket);
    return *own_link_;
}

void RelayPlan::choose_served_urls() {
    served_.clear();
    served_urls_ = {*own_link_};
    const std::vector<wire::TransportAddr> announced = stack_.node().announced();
    for (const base::IpFamily family : {base::IpFamily::v4, base::IpFamily::v6}) {
        const auto own = std::ranges::find(addrs_, family, &base::SocketAddr::family);
        if (own == addrs_.end()) continue;
        // Prefer an address that peers observe or the router forwards.
        const auto outer = std::ranges::find_if(announced, [&](const wire::TransportAddr& addr) {
            const auto* direct = std::get_if<base::SocketAddr>(&addr);
            return direct != nullptr && direct->family == family && direct->port == own->port;
        });
        const bool is_mapped = paths::is_private(*own) && outer != announced.end();
        served_.push_back(paths::relay_at(is_mapped ? std::get<base::SocketAddr>(*outer) : *own));
        add_url(served_urls_, served_.back());
    }
    // Drop private URLs if there is a public one. A dual-stack client might otherwise choose one that it cannot reach.
    const auto is_private = [](const wire::RelayUrl& url) { return paths::is_private(*paths::address_of(url)); };
    if (!std::ranges::all_of(served_, is_private)) std::erase_if(served_, is_private);
    for (const base::SocketAddr& addr : addrs_)
        add_url(served_urls_, paths::relay_at(addr));
}

void RelayPlan::find_vouched(base::TimePoint now) {
    const Services& services = *stack_.services();
    vouched_ = {named_.begin(), named_.end()};
    vouched_.insert(served_urls_.begin(), served_urls_.end());
    for (const wire::RelayUrl& link : reached_at_)
        vouched_.insert(relay_of(link));
    std::vector<wire::EndpointAddr> trusted = services.issuing.issuers();
    for (const fabric::Pin& pin : services.admission.pins())
        std::ranges::copy(services.admission.peering(pin.mesh)->gateways, std::back_inserter(trusted));
    for (const paths::SeedProgress& seed : services.lookup.missed_seeds())
        trusted.push_back(seed.addr);
    const auto vouch_for_relays_in = [this](const std::vector<wire::TransportAddr>& addrs) {
        for (const wire::TransportAddr& addr : addrs)
            if (const auto* url = std::get_if<wire::RelayUrl>(&addr)) vouched_.insert(*url);
    };
    for (const wire::EndpointAddr& node : trusted)
        vouch_for_relays_in(node.addrs);
    for (const node::KnownRelay& relay : services.lookup.relays_of_others())
        vouched_.insert(relay.url);
    bool has_doubt = false;
    for (const node::KnownRelay& relay : stack_.node().known_relays().relays) {
        const auto at = paths::address_of(relay.url);
        const auto serves = [&](const NeighborRow& row) { return row.id == relay.server && row.remote == at; };
        const bool holds = vouched_.contains(relay.url) || (at && relay.users > 1 && !is_internal(*at)) ||
                           (relay.server && std::ranges::any_of(stack_.neighbors(now), serves));
        if (holds) vouched_.insert(relay.url);
        has_doubt = has_doubt || !holds;
    }
    if (!has_doubt) return;
    for (const DirectoryRow& row : stack_.node().directory(now))
        if (row.type == node::kGatewayType || stack_.node().is_seed(row.id)) vouch_for_relays_in(row.addrs);
}

bool RelayPlan::is_vouched(const wire::RelayUrl& relay) const {
    if (stack_.services() == nullptr || !stack_.services()->admission.authority() || vouched_.contains(relay))
        return true;
    const auto at = paths::address_of(relay);
    if (wire::relay_place(relay).https && !(at && is_internal(*at))) return true;
    return std::ranges::any_of(stack_.node().seeds(), [&](const paths::SeedProgress& seed) {
        return std::ranges::count(seed.addr.addrs, wire::TransportAddr(relay)) > 0;
    });
}

// A node of another mesh is called only because this node's user has named it, or because it was admitted as a visitor.
bool RelayPlan::may_use(const wire::RelayUrl& relay, const base::EndpointId& peer) const {
    if (is_vouched(relay) || stack_.node().is_seed(peer)) return true;
    const Services& services = *stack_.services();
    return services.admission.mesh_of(peer) != nullptr && services.issuing.roster().find(peer) == nullptr;
}

std::vector<node::KnownRelay> RelayPlan::learned() const {
    if (!named_.empty()) return {};
    const node::Node& node = stack_.node();
    std::vector<node::KnownRelay> relays = node.known_relays().relays;
    std::erase_if(relays, [this](const auto& relay) { return !is_vouched(relay.url); });
    const bool is_served = std::ranges::any_of(relays, [](const auto& relay) { return relay.server.has_value(); });
    if (!is_served || node.observed().is_behind_nat()) {
        const std::vector<node::KnownRelay> others = stack_.services() != nullptr
                                                         ? stack_.services()->lookup.relays_of_others()
                                                         : std::vector<node::KnownRelay>{};
        relays.insert(relays.begin(), others.begin(), others.end());
    }
    std::erase_if(relays, [&](const auto& relay) { return std::ranges::count(served_urls_, relay.url) > 0; });
    return relays;
}

bool RelayPlan::needs_relay() const {
    const paths::ObservedAddresses& observed = stack_.node().observed();
    return observed.all().empty() || observed.is_translated() || !stack_.has_neighbor();
}

void RelayPlan::find_shortcuts(base::TimePoint now) {
    std::erase_if(shortcuts_, [&](const auto& one) {
        return std::ranges::count(learned_, one.first, &node::KnownRelay::url) == 0;
    });
    for (const node::KnownRelay& relay : learned_) {
        if (!relay.server || !stack_.node().is_neighbor(*relay.server)) continue;
        const auto at = paths::address_of(relay.url);
        for (const NeighborRow& row : stack_.neighbors(now)) {
            if (row.id != *relay.server || row.remote.port == 0) continue;
            const bool is_inside = paths::is_private(row.remote) && !paths::is_relayed(row.remote);
            if (is_inside && !paths::is_private(*at) && row.remote.family == at->family && row.remote.port == at->port)
                shortcuts_.insert_or_assign(relay.url, paths::relay_at(row.remote));
        }
    }
}

void RelayPlan::refresh(base::TimePoint now) {
    if (own_link_) choose_served_urls();
    if (stack_.services() != nullptr && stack_.services()->admission.authority()) find_vouched(now);
    if (stack_.node().is_leaf()) return refresh_leaf(now);
    std::vector<node::KnownRelay> relays = learned();
    const bool keeps_last = relays.empty() && !own_link_ && needs_relay();
    if (!keeps_last && relays != learned_) {
        learned_ = std::move(relays);
        find_shortcuts(now);
    }
    links_.clear();
    if (own_link_) links_.push_back(*own_link_);
    for (const wire::RelayUrl& url : named_)
        add_url(links_, link_of(url));
    std::vector<wire::RelayUrl> urls;
    for (const node::KnownRelay& relay : learned_)
        urls.push_back(relay.url);
    if (urls.empty() && links_.empty() && !stack_.has_neighbor())
        for (const paths::SeedProgress& seed : stack_.node().seeds())
            for (const wire::TransportAddr& addr : seed.addr.addrs)
                if (const auto* url = std::get_if<wire::RelayUrl>(&addr)) add_url(urls, *url);
    for (const wire::RelayUrl& url : paths::one_version_of(std::move(urls), stack_.node().address_book().family()))
        add_url(links_, link_of(url));
    announce(now);
}

// A leaf takes the relay of a hub, its parent if possible. Only without one does it take the relay that its parent
// uses, which may belong to another mesh and not admit it. Until the first attachment a seed stands in for the parent,
// so that the first digest seldom needs a second.
void RelayPlan::refresh_leaf(base::TimePoint now) {
    const node::Node& node = stack_.node();
    std::vector<wire::TransportAddr> addrs;
    for (const base::EndpointId& parent : node.mesh_neighbors()) {
        std::optional<base::EndpointId> hub;
        for (const node::KnownRelay& relay : node.known_relays().relays)
            if (relay.server && is_vouched(relay.url) && (!hub || relay.server == parent)) hub = relay.server;
        if (const wire::Digest* digest = node.digest_of(hub.value_or(parent))) addrs = digest->addrs;
    }
    if (!stack_.has_neighbor() && !announced_.empty()) return;
    if (const auto seeds = node.seeds(); !stack_.has_neighbor() && !seeds.empty()) addrs = seeds.front().addr.addrs;
    std::vector<wire::RelayUrl> urls = named_;
    for (const wire::TransportAddr& addr : addrs)
        if (const auto* url = std::get_if<wire::RelayUrl>(&addr); url != nullptr && named_.empty() && is_vouched(*url))
            add_url(urls, *url);
    urls = paths::one_version_of(std::move(urls), node.address_book().family());
    urls.resize(std::min<std::size_t>(urls.size(), 1));
    if (std::exchange(announced_, urls) != urls) stack_.set_relays(std::move(urls), now);
}

void RelayPlan::on_reached_at(const std::vector<wire::RelayUrl>& links, base::TimePoint now) {
    const auto is_new = [&](const wire::RelayUrl& link) { return std::ranges::count(reached_at_, link) == 0; };
    const bool has_new = std::ranges::any_of(links, is_new);
    reached_at_ = links;
    announce(now);
    if (has_new) stack_.on_relay_up(now);
}

void RelayPlan::announce(base::TimePoint now) {
    if (stack_.node().is_leaf()) return;
    std::vector<wire::RelayUrl> urls = served_;
    for (const wire::RelayUrl& link : reached_at_) {
        if (link == own_link_) continue;
        add_url(urls, relay_of(link));
        const auto known = std::ranges::find(learned_, relay_of(link), &node::KnownRelay::url);
        if (known != learned_.end() && known->other_version) add_url(urls, *known->other_version);
    }
    if (urls.empty() && !named_.empty()) urls.push_back(named_.front());
    if (std::exchange(announced_, urls) != urls) stack_.set_relays(std::move(urls), now);
}

const wire::RelayUrl& RelayPlan::link_of(const wire::RelayUrl& relay) const {
    if (std::ranges::count(served_urls_, relay) > 0) return *own_link_;
    const auto shortcut = shortcuts_.find(relay);
    return shortcut == shortcuts_.end() ? relay : shortcut->second;
}

const wire::RelayUrl& RelayPlan::relay_of(const wire::RelayUrl& link) const {
    if (link == own_link_ && !served_.empty())
        return stack_.node().address_book().family() == base::IpFamily::v4 ? served_.front() : served_.back();
    const auto shortcut = std::ranges::find_if(shortcuts_, [&](const auto& one) { return one.second == link; });
    return shortcut == shortcuts_.end() ? link : shortcut->first;
}

std::string RelayPlan::token() const {
    services::AdmissionView view =
        stack_.services() != nullptr ? stack_.services()->admission.view() : services::AdmissionView{};
    if (view.ticket.empty() && stack_.services() != nullptr) {
        const base::ByteView application = stack_.services()->admission.state().application();
        view.ticket.assign(application.begin(), application.end());
    }
    view.visits.insert(view.visits.begin(), view.ticket);
    std::string token;
    for (const base::Bytes& ticket : view.visits) {
        const std::string text = base::base32_encode(ticket);
        if (!text.empty() && token.size() + text.size() < kRelayTokenMax) token += (token.empty() ? "" : ".") + text;
    }
    return token;
}

base::Status RelayPlan::admits(const base::EndpointId& client, std::string_view token, base::TimePoint now) const {
    std::vector<base::Bytes> tickets;
    for (token = token.substr(0, kRelayTokenMax); !token.empty();) {
        const std::string_view text = token.substr(0, token.find('.'));
        if (auto ticket = base::base32_decode(text); ticket && !ticket->empty()) tickets.push_back(std::move(*ticket));
        token.remove_prefix(std::min(token.size(), text.size() + 1));
    }
    return stack_.services() != nullptr ? stack_.services()->admission.admits_to_relay(client, tickets, now)
                                        : base::Status{};
}

}  // namespace grapevine::stack
