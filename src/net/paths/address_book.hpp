#pragma once

// The candidate addresses of each endpoint, with their sources. Dialling finds out which one works, and a success is
// remembered.
//
// Rules
//  1. Each update from a source replaces all that this source said about the endpoint. Only observed addresses
//     accumulate, because each connection shows just one.
//  2. An address is current while some source vouches for it. Peer data from gossip lasts 5 minutes, as in iroh; an
//     observed address an hour; a digest's 24 hours; and a ticket's, or one saved by an earlier incarnation, for ever.
//     Expired addresses are kept until there is another one, because a peer without an address could not be found
//     again.
//  3. Candidates are ordered by their most recent success; then by source (observed, directory, ticket, earlier
//     incarnation, peer data, unverified); then by likelihood.hpp; and then by value, so that simulations are
//     reproducible.
//  4. A peer at one of this machine's addresses is probably local. When the machine loses that address, the peer is
//     also tried on loopback. So the nodes on a laptop find each other after it has changed networks.
//  5. An address at which this node itself listens is not a candidate. The same private address exists in many
//     networks, and dialling oneself wastes a handshake.
//  6. The bounds are addresses_max per endpoint (the last candidates are dropped), endpoints_max in all (the least
//     recently used is dropped), and dialled_max per dial. Each has a counter. Unspecified and multicast addresses and
//     port 0 are refused.
//  7. A relayed peer is dialled at a synthetic address (relay_addrs.hpp). Up to kRelaysDialled relays of one IP version
//     come first, so that the limit of a dial does not cut them off. Past success does not count for relays, because a
//     peer is only at those that its digest names.

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/time.hpp"
#include "net/paths/likelihood.hpp"
#include "net/paths/relay_addrs.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::paths {

GRAPEVINE_NAMED_ENUM(AddressSource, observed, directory, ticket, remembered, peer_data, found, count_);
inline constexpr std::size_t kRelaysDialled = 2;
inline constexpr std::size_t kAddressSources = static_cast<std::size_t>(AddressSource::count_);

struct AddressBookConfig {
    std::size_t endpoints_max = 4096;
    std::size_t addresses_max = 32;
    std::size_t dialled_max = 16;
    base::Duration peer_data_lifetime = std::chrono::minutes(5);
    base::Duration observed_lifetime = std::chrono::hours(1);
    base::Duration directory_lifetime = std::chrono::hours(24);
    // Lifetime of an unverified address: enough for one attempt (address_lookup.hpp).
    base::Duration found_lifetime = std::chrono::minutes(1);
};

struct Candidate {
    wire::TransportAddr addr;
    AddressSource source = AddressSource::peer_data;  // The best current source, or else the last one.
    std::optional<base::TimePoint> last_success;
    friend bool operator==(const Candidate&, const Candidate&) = default;
};

struct AddressBookCounters {
    std::uint64_t endpoints_displaced = 0;
    std::uint64_t addresses_displaced = 0;
    std::uint64_t addresses_refused = 0;   // Invalid for a node, or a synthetic relay address.
    std::uint64_t addresses_left_out = 0;  // Omitted from a dial because of dialled_max.
    friend bool operator==(const AddressBookCounters&, const AddressBookCounters&) = default;
};

class AddressBook {
public:
    explicit AddressBook(const AddressBookConfig& config) : config_(config) {}

    void learn(const base::EndpointId& id, std::span<const wire::TransportAddr> addrs, AddressSource source,
               base::TimePoint now);
    // A connection worked over this address.
    void succeeded(const base::EndpointId& id, const wire::TransportAddr& addr, base::TimePoint now);
    // A dial to this address failed: an earlier success no longer counts.
    void failed(const base::EndpointId& id, const wire::TransportAddr& addr);
    void forget(const base::EndpointId& id);

    // Sets the addresses on this machine at which this node listens.
    void set_own(std::span<const base::SocketAddr> own) {
        own_.set(own);
        if (!own.empty()) family_ = own.front().family;
    }
    // The preferred IP version: that of this machine's first address.
    [[nodiscard]] base::IpFamily family() const { return family_; }
    // Addresses that this machine had before the node started.
    void add_former(std::span<const base::SocketAddr> former) { own_.add_former(former); }
    [[nodiscard]] const OwnAddresses& own() const { return own_; }

    // Best first.
    [[nodiscard]] std::vector<Candidate> candidates(const base::EndpointId& id, base::TimePoint now);
    // Whether this source vouches for the address.
    [[nodiscard]] bool vouches(AddressSource source, const base::EndpointId& id, const base::SocketAddr& addr,
                               base::TimePoint now) const;
    [[nodiscard]] bool knows(const base::EndpointId& id) const { return endpoints_.contains(id); }
    // Whether this source vouches for any address of the endpoint.
    [[nodiscard]] bool vouches(AddressSource source, const base::EndpointId& id, base::TimePoint now) const;
    // Returns the addresses to dial, at most dialled_max.
    [[nodiscard]] std::vector<base::SocketAddr> to_dial(const base::EndpointId& id, base::TimePoint now);

    [[nodiscard]] RelayAddrs& relays() { return relays_; }
    [[nodiscard]] const RelayAddrs& relays() const { return relays_; }

    [[nodiscard]] std::size_t size() const { return endpoints_.size(); }
    [[nodiscard]] const AddressBookCounters& counters() const { return counters_; }

private:
    struct Address {
        wire::TransportAddr addr;
        std::array<std::optional<base::TimePoint>, kAddressSources> vouched_until;
        std::optional<base::TimePoint> last_success;
        AddressSource last_source = AddressSource::peer_data;
    };
    struct Endpoint {
        std::vector<Address> addresses;
        std::uint64_t used = 0;  // Key in by_use_.
    };

    Endpoint& touch(const base::EndpointId& id);
    void drop(const base::EndpointId& id);
    void vouch(Endpoint& endpoint, const wire::TransportAddr& addr, AddressSource source, base::TimePoint until);
    static void forget_former_relays(Endpoint& endpoint, std::span<const wire::TransportAddr> now);
    void trim(Endpoint& endpoint, base::TimePoint now);
    [[nodiscard]] base::TimePoint vouched_until(AddressSource source, base::TimePoint now) const;
    [[nodiscard]] static Candidate rank(const Address& address, base::TimePoint now);
    [[nodiscard]] bool better(const Candidate& a, const Candidate& b) const;
    void add_on_this_machine(std::vector<Candidate>& candidates) const;

    AddressBookConfig config_;
    OwnAddresses own_;
    base::IpFamily family_ = base::IpFamily::v4;
    RelayAddrs relays_;
    std::map<base::EndpointId, Endpoint> endpoints_;
    std::map<std::uint64_t, base::EndpointId> by_use_;
    std::uint64_t use_clock_ = 0;
    AddressBookCounters counters_;
};

}  // namespace grapevine::paths
