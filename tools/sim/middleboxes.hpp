#pragma once

// The NATs, UDP-blocking firewalls and relays between the machines of a StackWorld.
//
// Rules
//  1. A machine is in the public network or behind a NAT (net/paths/nat.hpp), which may itself be behind a carrier's
//     NAT. Machines behind the same NAT reach each other at their private addresses.
//  2. A NAT filters a datagram when it arrives, not when it is sent, so simultaneous hole punching works.
//  3. A relay uses TCP, so it neither loses nor reorders, and has no limit of size. Of those that no node serves, there
//     are at most as many as a real node stays connected to (net/relay/home_relay.hpp).
//  4. For IPv6, a NAT is a stateful firewall. A one-to-one NAT, as clouds have, keeps ports and lets everything in.
//  5. What limits a machine's UDP does not apply within its *site*.
//
// Middleboxes add no delay. tools/sim/network.hpp has the latency of both legs through a relay.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/rng.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "net/paths/nat.hpp"
#include "net/relay/home_relay.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::sim {

inline constexpr std::size_t kRelaysMax = relay::kRelaysKept;

// closed: the relay is down, and its clients see their connections end at once. silent: it drops everything.
enum class RelayState : std::uint8_t { working, closed, silent };
// When a router starts again, its provider may give it another address.
enum class RouterAddress : std::uint8_t { same, other };

class Middleboxes {
public:
    // Finds the machine that owns an address, in any network.
    using FindMachine = std::function<std::optional<std::size_t>(const base::SocketAddr& addr)>;
    Middleboxes(std::uint64_t seed, FindMachine find_machine)
        : rng_(seed ^ 0x6d6964646c65ULL), find_machine_(std::move(find_machine)) {}

    // Returns the new NAT's number. `carrier` is its upstream NAT, if any.
    std::size_t add_nat(const paths::NatBehavior& behavior, std::optional<std::size_t> carrier = std::nullopt);
    // Adds a one-to-one NAT. Machines behind it are in the /24 of `inner`, and keep their last address byte outside.
    std::size_t add_one_to_one(const base::SocketAddr& inner);
    // Call before the machine's process sends anything.
    void put_behind(std::size_t node, std::size_t nat);
    [[nodiscard]] std::optional<std::size_t> nat_of(std::size_t node) const;
    // Restarts the router, which loses its mappings.
    void restart_router(std::size_t nat, RouterAddress address);

    void block_udp(std::size_t node) { without_udp_.insert(node); }
    void unblock_udp(std::size_t node) { without_udp_.erase(node); }
    [[nodiscard]] bool has_udp(std::size_t node) const { return !without_udp_.contains(node); }

    void limit_udp(std::size_t node, std::size_t bytes_max) { udp_max_[node] = bytes_max; }
    void set_site(std::size_t node, std::size_t site) { sites_[node] = site; }
    // Whether both nodes' firewalls let a datagram of this size through.
    [[nodiscard]] bool passes(std::size_t from, std::size_t to, std::size_t bytes) const;

    // The public address that a user would give to others.
    [[nodiscard]] base::SocketAddr outer_addr(std::size_t node, base::SocketAddr own) const;
    // Returns the machine that would accept a TCP connection from `node` to `to`, if any.
    [[nodiscard]] std::optional<std::size_t> connects(std::size_t node, const base::SocketAddr& to) const;
    // A counter that changes whenever a router between the two nodes restarts and drops their TCP connections.
    [[nodiscard]] std::size_t restarts_between(std::size_t node, std::size_t other) const;

    struct Departure {
        base::SocketAddr from;           // The source address as the receiver sees it.
        std::size_t to = 0;              // The likely receiver, whose latency counts.
        std::optional<std::size_t> nat;  // The NAT that handles it on arrival, if any.
    };
    // Routes a node's outgoing datagram. Returns nullopt if the address is unreachable.
    std::optional<Departure> depart(std::size_t node, const base::SocketAddr& own, const base::SocketAddr& to,
                                    base::TimePoint now);
    struct Arrival {
        std::size_t node = 0;
        base::SocketAddr at;
    };
    // Returns nullopt if a NAT drops the datagram.
    [[nodiscard]] std::optional<Arrival> arrive(std::size_t nat, base::SocketAddr to, const base::SocketAddr& from,
                                                base::TimePoint now) const;

    // At most kRelaysMax.
    void add_relay();
    [[nodiscard]] std::size_t relays() const { return relays_.size(); }
    [[nodiscard]] const wire::RelayUrl& relay_url(std::size_t relay) const { return relays_[relay].url; }
    [[nodiscard]] std::optional<std::size_t> find_relay(const wire::RelayUrl& url) const;
    [[nodiscard]] bool relay_works(std::size_t relay) const { return relays_[relay].state == RelayState::working; }
    [[nodiscard]] RelayState relay_state(std::size_t relay) const { return relays_[relay].state; }
    void set_relay(std::size_t relay, RelayState state) { relays_[relay].state = state; }

private:
    struct Box {
        paths::Nat nat;
        std::optional<std::size_t> carrier;
        std::optional<std::size_t> first;              // The first machine behind it.
        std::optional<base::SocketAddr> one_to_one{};  // The inner network.
        std::map<std::pair<base::SocketAddr, base::SocketAddr>, base::TimePoint> flows{};  // IPv6 flows: inner, outer.
        std::size_t restarts = 0;
    };
    struct Relay {
        wire::RelayUrl url;
        RelayState state = RelayState::working;
    };
    [[nodiscard]] bool are_together(std::size_t one, std::size_t other) const;
    std::optional<Departure> depart_v6(std::size_t node, const base::SocketAddr& own, const base::SocketAddr& to,
                                       base::TimePoint now);
    base::SocketAddr new_outer(const std::optional<std::size_t>& carrier);
    // Finds the NAT with this address in the network behind `within`, or in the public network if `within` is absent.
    [[nodiscard]] std::optional<std::size_t> nat_at(const base::SocketAddr& addr,
                                                    const std::optional<std::size_t>& within) const;

    base::Rng rng_;
    FindMachine find_machine_;
    std::deque<Box> nats_;
    std::map<std::size_t, std::size_t> behind_;         // NATs by node.
    std::map<base::SocketAddr, std::size_t> by_outer_;  // NATs by address, without port.
    std::map<base::SocketAddr, std::size_t> seen_as_;   // Nodes by the address at which they were seen last.
    std::set<std::size_t> without_udp_;
    std::map<std::size_t, std::size_t> udp_max_, sites_;  // By node.
    std::vector<Relay> relays_;
    std::uint32_t outers_ = 0;
};

}  // namespace grapevine::sim
