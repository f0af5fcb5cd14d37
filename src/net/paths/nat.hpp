#pragma once

// A simulated NAT, which translates outgoing datagrams and filters incoming ones. It uses the terms of RFC 4787:
//
//   mapping (section 4.1)     which datagrams of one inner address leave by the same outer port
//   filtering (section 5)     which datagrams from outside a mapping lets in
//   ports (section 4.2)       how an outer port is chosen
//
// The old names: full cone is {endpoint_independent, endpoint_independent}, address-restricted {endpoint_independent,
// address_dependent}, port-restricted {endpoint_independent, address_and_port_dependent}, symmetric
// {address_and_port_dependent, address_and_port_dependent}.
//
// A mapping expires after `lifetime` without outgoing traffic (section 4.3). There is no hairpinning: datagrams from
// inside to the outer address are lost, as with most home routers.

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "base/rng.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"

namespace grapevine::paths {

enum class NatScope : std::uint8_t { endpoint_independent, address_dependent, address_and_port_dependent };
enum class NatPorts : std::uint8_t { random, counted };

struct NatBehavior {
    NatScope mapping = NatScope::endpoint_independent;
    NatScope filtering = NatScope::address_and_port_dependent;
    NatPorts ports = NatPorts::random;
    base::Duration lifetime =
        std::chrono::seconds(30);  // Idle lifetime of a mapping. RFC 4787 demands two minutes; many NATs use less.
};

inline constexpr NatBehavior kFullCone{NatScope::endpoint_independent, NatScope::endpoint_independent};
inline constexpr NatBehavior kAddressRestricted{NatScope::endpoint_independent, NatScope::address_dependent};
inline constexpr NatBehavior kPortRestricted{NatScope::endpoint_independent, NatScope::address_and_port_dependent};
inline constexpr NatBehavior kSymmetric{NatScope::address_and_port_dependent, NatScope::address_and_port_dependent};
inline constexpr NatBehavior kSymmetricCounted{NatScope::address_and_port_dependent,
                                               NatScope::address_and_port_dependent, NatPorts::counted};

class Nat {
public:
    // `outer` is the external address, without a port. `rng` must outlive this object.
    Nat(const NatBehavior& behavior, const base::SocketAddr& outer, base::Rng& rng)
        : behavior_(behavior), outer_(outer), rng_(rng) {}

    // Returns the external source address of a datagram from `inner` to `to`.
    base::SocketAddr leave(const base::SocketAddr& inner, const base::SocketAddr& to, base::TimePoint now);
    // Returns the internal destination of an incoming datagram, or nullopt if it is dropped.
    std::optional<base::SocketAddr> enter(const base::SocketAddr& outer, const base::SocketAddr& from,
                                          base::TimePoint now) const;
    // Drops all mappings, as a router restart does. Changes the external address if one is given.
    void forget(const std::optional<base::SocketAddr>& outer = std::nullopt);
    [[nodiscard]] const base::SocketAddr& outer() const { return outer_; }

private:
    struct Key {
        base::SocketAddr inner;
        base::SocketAddr to;  // Only the parts that the mapping depends on.
        friend auto operator<=>(const Key&, const Key&) = default;
    };
    struct Mapping {
        base::SocketAddr inner;
        std::set<base::SocketAddr> sent_to;  // Only the parts that filtering depends on.
        base::TimePoint used;
    };
    [[nodiscard]] static base::SocketAddr scoped(base::SocketAddr addr, NatScope scope);
    std::uint16_t new_port();

    NatBehavior behavior_;
    base::SocketAddr outer_;
    base::Rng& rng_;
    std::map<Key, std::uint16_t> ports_;
    std::map<std::uint16_t, Mapping> mappings_;
    std::uint16_t last_port_ = 20000;
};

}  // namespace grapevine::paths
