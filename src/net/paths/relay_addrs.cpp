#include "net/paths/relay_addrs.hpp"

#include <algorithm>
#include <array>

#include "base/blake3.hpp"
#include "base/bytes.hpp"
#include "net/wire/relay.hpp"

namespace grapevine::paths {

namespace {

constexpr std::array<std::uint8_t, 8> kPrefix{0xfd, 0x15, 0x07, 0x0a, 0x51, 0x0b, 0x00, 0x01};
constexpr std::uint16_t kPort = 12345;  // As iroh's; any would do.

}  // namespace

bool is_relayed(const base::SocketAddr& addr) {
    return addr.family == base::IpFamily::v6 && std::equal(kPrefix.begin(), kPrefix.end(), addr.ip.begin());
}

std::string text_of(const base::SocketAddr& addr) {
    return is_relayed(addr) ? "a relay" : addr.text();
}

std::optional<base::SocketAddr> address_of(const wire::RelayUrl& relay) {
    const wire::RelayPlace place = wire::relay_place(relay);
    const bool is_v6 = place.host.find(':') != std::string::npos;
    const std::string host = is_v6 ? '[' + place.host + ']' : place.host;
    const auto addr = base::SocketAddr::parse(host + ':' + std::to_string(place.port));
    return addr ? std::optional(*addr) : std::nullopt;
}

wire::RelayUrl relay_at(const base::SocketAddr& addr) {
    return *wire::RelayUrl::parse("http://" + addr.text());
}

std::vector<wire::RelayUrl> one_version_of(std::vector<wire::RelayUrl> relays, base::IpFamily preferred) {
    const auto family_of = [](const wire::RelayUrl& relay) {
        const auto at = address_of(relay);
        return at ? std::optional(at->family) : std::nullopt;
    };
    if (relays.size() > 1 && std::ranges::count(relays, std::optional(preferred), family_of) > 0)
        std::erase_if(relays, [&](const auto& relay) { return family_of(relay).value_or(preferred) != preferred; });
    return relays;
}

base::SocketAddr source_behind(const wire::RelayUrl& relay, RelayClient client) {
    const base::Blake3Hash hash = base::blake3(base::as_bytes(relay.text));
    return base::SocketAddr::v6(
        {kPrefix[0], kPrefix[1], kPrefix[2], hash[0], hash[1], static_cast<std::uint8_t>(client)}, 0);
}

base::SocketAddr RelayAddrs::of(const RelayedPeer& peer) {
    if (const auto known = peers_.find(peer); known != peers_.end()) {
        by_use_.splice(by_use_.end(), by_use_, known->second.use);
        return known->second.addr;
    }
    if (peers_.size() >= kRelayedPeersMax) {
        const auto oldest = peers_.find(by_use_.front());
        by_addr_.erase(oldest->second.addr);
        peers_.erase(oldest);
        by_use_.pop_front();
    }
    std::array<std::uint8_t, 16> ip{};
    std::copy(kPrefix.begin(), kPrefix.end(), ip.begin());
    base::put_big_endian(std::span(ip).last(8), ++last_);
    const base::SocketAddr addr = base::SocketAddr::v6(ip, kPort);
    peers_.emplace(peer, Known{addr, by_use_.insert(by_use_.end(), peer)});
    by_addr_.emplace(addr, peer);
    return addr;
}

const RelayedPeer* RelayAddrs::find(const base::SocketAddr& addr) const {
    const auto known = by_addr_.find(addr);
    return known == by_addr_.end() ? nullptr : &known->second;
}

std::optional<wire::TransportAddr> RelayAddrs::transport_addr(const base::SocketAddr& addr) const {
    if (!is_relayed(addr)) return addr;
    const RelayedPeer* peer = find(addr);
    return peer == nullptr ? std::nullopt : std::optional<wire::TransportAddr>(peer->relay);
}

std::string RelayAddrs::text(const base::SocketAddr& addr) const {
    const RelayedPeer* peer = is_relayed(addr) ? find(addr) : nullptr;
    return peer == nullptr ? text_of(addr) : "relay " + peer->relay.text;
}

}  // namespace grapevine::paths
