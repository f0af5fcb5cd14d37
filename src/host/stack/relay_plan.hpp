#pragma once

// Decides which relays a node connects to, which it announces, and who may use the relay that it serves. The stack's
// driver makes the connections: the event loop (host/relay/node_relays.hpp), or the simulator.
//
// Rules
//  1. Every node keeps a home relay if it knows any, because it cannot tell whether others can reach it: a firewall
//     hides it as a NAT does, its peers may all be behind its own router, and a caller may have no UDP at all. A node
//     that knows no relay spends no connection, timer or memory on one.
//  2. The candidates are the relay that the node serves and the configured relays, or, if none is configured, the
//     relays that members use. A gateway also considers the relays of other meshes, unless a member serves one and the
//     gateway is not behind a NAT. So one relay is enough for a fabric. A node that has not joined and has no other
//     candidate uses its seeds' relays.
//  3. A relay is announced only while it is connected, so the mesh soon forgets a dead one. A configured or served
//     relay is announced from the start, so that the first ticket includes it. A node that may depend on a relay keeps
//     trying its last candidates when it knows no others.
//  4. A served relay has one URL for each IP version, and its clients announce both. The URL has the node's public
//     address: its own, or the one at which peers see its port, as in a cloud that maps addresses one to one.
//  5. Many routers do not support hairpinning. So the URL used to connect to a relay, its *link*, may differ from the
//     announced URL. A node connects to its own relay locally, and to the relay of a neighbour in the same private
//     network at that neighbour's private address.
//  6. A client presents its admission tickets as its token. They are not secret: they are valid only with its key.
//  7. Connecting to a relay sends an HTTP request to its address. So in a closed mesh, one member's word is not enough
//     for a relay without TLS, or at a private address. It must be configured here, or be named by a seed, a gateway or
//     an issuer, or be at the address of a neighbour that serves it, or have a public address that several members use.
//  8. A leaf keeps no relay. It announces one of its parent's, and connects there only when it is woken for a caller.

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "host/stack/stack.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::stack {

inline constexpr std::size_t kRelayTokenMax = 4096;  // In characters. Half of the size limit for HTTP request headers.

class RelayPlan {
public:
    // The stack outlives this object.
    RelayPlan(Stack& stack, std::vector<wire::RelayUrl> named, base::TimePoint now);

    // Records that this node serves a relay that listens at `socket`. Returns the URL for connecting to it (its link).
    wire::RelayUrl serve(const base::SocketAddr& socket);
    // Sets the served relay's addresses, best first, in the form in which the node announces its own.
    void set_addrs(std::vector<base::SocketAddr> addrs) { addrs_ = std::move(addrs); }
    void on_network_changed() { shortcuts_.clear(); }
    // Applies the rules to what the stack knows now. To be called every few seconds.
    void refresh(base::TimePoint now);
    // Tells the plan which relay links are connected and will be kept, home relay first.
    void on_reached_at(const std::vector<wire::RelayUrl>& links, base::TimePoint now);

    // The links from which the home and spare relays are chosen, best first.
    [[nodiscard]] const std::vector<wire::RelayUrl>& candidate_links() const { return links_; }
    // Whether datagrams for `peer` may be sent through this relay.
    [[nodiscard]] bool may_use(const wire::RelayUrl& relay, const base::EndpointId& peer) const;
    [[nodiscard]] const wire::RelayUrl& link_of(const wire::RelayUrl& relay) const;
    [[nodiscard]] const wire::RelayUrl& relay_of(const wire::RelayUrl& link) const;
    // All URLs by which clients may know the served relay.
    [[nodiscard]] const std::vector<wire::RelayUrl>& served_urls() const { return served_urls_; }
    // False if, as far as this node can tell, peers can reach it without a relay.
    [[nodiscard]] bool needs_relay() const;

    // token() is what this node presents to relays, or empty if it has no admission ticket. admits() checks a client's
    // token for the served relay.
    [[nodiscard]] std::string token() const;
    [[nodiscard]] base::Status admits(const base::EndpointId& client, std::string_view token,
                                      base::TimePoint now) const;

private:
    void choose_served_urls();
    void find_vouched(base::TimePoint now);
    [[nodiscard]] bool is_vouched(const wire::RelayUrl& relay) const;
    [[nodiscard]] std::vector<node::KnownRelay> learned() const;
    void find_shortcuts(base::TimePoint now);
    void announce(base::TimePoint now);
    void refresh_leaf(base::TimePoint now);

    Stack& stack_;
    std::vector<wire::RelayUrl> named_;
    std::optional<wire::RelayUrl> own_link_;
    std::vector<base::SocketAddr> addrs_;
    std::vector<wire::RelayUrl> served_;  // The served relay's URLs, as they are announced.
    std::vector<wire::RelayUrl> served_urls_;
    std::vector<node::KnownRelay> learned_;
    std::map<wire::RelayUrl, wire::RelayUrl> shortcuts_;  // Maps relays in learned_ to their links.
    std::set<wire::RelayUrl> vouched_;                    // Closed meshes only.
    std::vector<wire::RelayUrl> links_;
    std::vector<wire::RelayUrl> reached_at_;  // The links from on_reached_at().
    std::vector<wire::RelayUrl> announced_;
};

}  // namespace grapevine::stack
