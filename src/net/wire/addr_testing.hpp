#pragma once

// Random numbers, ids and addresses for property tests.

#include <vector>

#include "base/rng.hpp"
#include "net/wire/addr_codec.hpp"

namespace grapevine::wire::testing {

// An integer of random magnitude, so that every varint length occurs.
template <typename Integer>
Integer any_integer(base::Rng& rng) {
    return static_cast<Integer>(rng.next() >> rng.below(64));
}

inline base::Bytes any_bytes(base::Rng& rng, std::size_t limit) {
    base::Bytes bytes(rng.index(limit + 1));
    rng.fill(bytes);
    return bytes;
}

template <typename IdType>
IdType any_id(base::Rng& rng) {
    IdType id;
    rng.fill(id.bytes);
    return id;
}

template <typename T, typename Make>
std::vector<T> any_list(base::Rng& rng, std::size_t limit, Make make) {
    std::vector<T> items;
    for (std::size_t i = rng.index(limit + 1); i > 0; --i)
        items.push_back(make(rng));
    return items;
}

inline base::SocketAddr any_socket_addr(base::Rng& rng) {
    std::array<std::uint8_t, 16> ip{};
    rng.fill(ip);
    const auto port = any_integer<std::uint16_t>(rng);
    if (rng.chance(0.5)) return base::SocketAddr::v6(ip, port);
    return base::SocketAddr::v4(ip[0], ip[1], ip[2], ip[3], port);
}

inline TransportAddr any_transport_addr(base::Rng& rng) {
    switch (rng.below(3)) {
        case 0: return *RelayUrl::parse("https://relay" + std::to_string(rng.below(100)) + ".example:4433");
        case 1: return any_socket_addr(rng);
        default: return CustomAddr{any_integer<std::uint64_t>(rng), any_bytes(rng, 20)};
    }
}

inline std::vector<TransportAddr> any_transport_addrs(base::Rng& rng, std::size_t limit) {
    return normal_addrs(any_list<TransportAddr>(rng, limit, any_transport_addr), limit);
}

inline EndpointAddr any_endpoint_addr(base::Rng& rng) {
    return {any_id<base::EndpointId>(rng),
            any_transport_addrs(rng, 32)};  // More, of any kind, are too much text for a ticket.
}

}  // namespace grapevine::wire::testing
