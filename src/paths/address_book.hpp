#pragma once

// Candidate addresses of endpoints, by where they were learned. Addresses are candidates only: which of them works is
// found out by dialling, and a success is remembered.
//
// Rules:
//  1. Each source states the whole set of an endpoint at a time: what a source no longer says, it no longer vouches
//     for. Only observed addresses add up, since each connection shows one.
//  2. An address lives while some source vouches for it. Peer data from gossip lasts 5 minutes, as in iroh; an observed
//     address an hour; a digest's as long as the digest may be remembered (24 h); a ticket's, and one from a former
//     incarnation of this node, for ever. Addresses for which nobody vouches any more are the last resort: they go when
//     there is another one, and not before, since a peer without any address cannot be found again.
//  3. Order of candidates: the most recent success first; then by source: observed, directory, ticket, former
//     incarnation, peer data, unverified; then the likeliest to lead there from this machine (likelihood.hpp); then by
//     the address itself, so that every replay dials in the same order.
//  4. Who was at an address of this machine is on this machine, as a rule. When the machine loses that address, such a
//     peer is still at its port, so it is tried at loopback, too: the nodes of a laptop that moves to another network
//     find each other although all addresses that they know of each other ended at once.
//  5. An address at which this node itself listens leads to nobody else and is no candidate. Private addresses exist in
//     many networks, and a dial to oneself costs a handshake.
//  6. Bounds: addresses_max per endpoint (the last in that order go), endpoints_max in all (the one not used for
//     longest goes), dialled_max in one dial, since each gets a datagram at once. All are counted. Unspecified
//     and multicast addresses and port 0 cannot be dialled and are refused.
//  7. A relay is dialled by the address that stands for the peer behind it (relay_addrs.hpp). Relays come first in the
//     list, kRelaysDialled at most and of one IP version, so that the bound of a dial does not cut them off. A
//     peer waits only at the relays that its digest names: that a former one worked says nothing.

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "paths/likelihood.hpp"
#include "paths/relay_addrs.hpp"
#include "wire/addr.hpp"

namespace grapevine::paths {

enum class AddressSource : std::uint8_t { observed, directory, ticket, remembered, peer_data, found, count_ };
inline constexpr std::size_t kRelaysDialled = 2;
inline constexpr std::size_t kAddressSources = static_cast<std::size_t>(AddressSource::count_);

struct AddressBookConfig {
    std::size_t endpoints_max = 4096;
    std::size_t addresses_max = 32;
    std::size_t dialled_max = 16;
    base::Duration peer_data_lifetime = std::chrono::minutes(5);
    base::Duration observed_lifetime = std::chrono::hours(1);
    base::Duration directory_lifetime = std::chrono::hours(24);
    base::Duration found_lifetime = std::chrono::minutes(1);  // Unverified: for one attempt (address_lookup.hpp).
};

struct Candidate {
    wire::TransportAddr addr;
    AddressSource source = AddressSource::peer_data;  // The best that vouches for it, or did last.
    std::optional<base::TimePoint> last_success;
    friend bool operator==(const Candidate&, const Candidate&) = default;
};

struct AddressBookCounters {
    std::uint64_t endpoints_displaced = 0;
    std::uint64_t addresses_displaced = 0;
    std::uint64_t addresses_refused = 0;   // No node can be there, or it stands for a relay here.
    std::uint64_t addresses_left_out = 0;  // Of a dial, because of dialled_max.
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

    // Where this node listens on this machine.
    void set_own(std::span<const base::SocketAddr> own) {
        own_.set(own);
        if (!own.empty()) family_ = own.front().family;
    }
    // By which this machine reaches others best: that of its first address.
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
    // Whether it vouches for any.
    [[nodiscard]] bool vouches(AddressSource source, const base::EndpointId& id, base::TimePoint now) const;
    // Those to dial: at most dialled_max.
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
