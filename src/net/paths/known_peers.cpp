#include "net/paths/known_peers.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/blake3.hpp"

namespace grapevine::paths {

namespace {

using Rank = std::array<std::uint8_t, 32>;

Rank rank_of(const base::EndpointId& self, const base::EndpointId& peer) {
    std::array<std::uint8_t, 64> both{};
    std::copy(self.bytes.begin(), self.bytes.end(), both.begin());
    std::copy(peer.bytes.begin(), peer.bytes.end(), both.begin() + 32);
    return base::blake3(both);
}

}  // namespace

std::vector<KnownPeer> choose_known(const base::EndpointId& self, std::vector<wire::EndpointAddr> alive,
                                    const std::vector<KnownPeer>& past, std::size_t max) {
    if (alive.size() > max) {
        std::vector<std::pair<Rank, std::size_t>> ranked;
        ranked.reserve(alive.size());
        for (std::size_t i = 0; i < alive.size(); ++i)
            ranked.emplace_back(rank_of(self, alive[i].id), i);
        std::sort(ranked.begin(), ranked.end());
        ranked.resize(max);
        std::vector<wire::EndpointAddr> chosen;
        for (const auto& [rank, index] : ranked)
            chosen.push_back(std::move(alive[index]));
        alive = std::move(chosen);
    }
    std::vector<KnownPeer> known;
    for (wire::EndpointAddr& addr : alive)
        known.push_back(KnownPeer{std::move(addr), {}});
    for (const KnownPeer& gone : past) {
        if (known.size() >= max) break;
        known.push_back(gone);
    }
    return known;
}

}  // namespace grapevine::paths
