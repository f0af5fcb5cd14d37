// Path MTU discovery.

#include <algorithm>
#include <array>

#include "net/paths/peer_paths.hpp"
#include "net/paths/relay_addrs.hpp"

namespace grapevine::paths {

namespace {

// Packet sizes for Ethernet, for a tunnel or PPPoE over it, and for nested tunnels. The minimum is tried three times
// (RFC 8899 section 5.1.2), because a path that fails it is marked narrow.
constexpr std::array<std::size_t, 6> kSizes{kPacketMax, 1392, 1280, kPacketMin, kPacketMin, kPacketMin};

}  // namespace

void PeerPaths::measure(Peer& peer, Path& path, base::TimePoint now, PathEffects& out) {
    const bool is_fresh = path.measurement && now - path.measurement->at < config_.seek_first;
    if (is_relayed(path.route.remote) || !peer.speaks || is_fresh) return;
    path.measurement = Measurement{rng_.next(), std::nullopt, now};
    try_size(peer, path, 0, now, out);
}

void PeerPaths::try_size(Peer& peer, Path& path, std::size_t step, base::TimePoint now, PathEffects& out) {
    ++counters_.challenges_sent;
    path.measurement->step = step;
    path.measurement->at = now;
    const wire::PathProbe probe{wire::ProbeKind::challenge, path.measurement->nonce + kSizes[step], {}};
    out.push_back(SendProbe{path.route, wire::encode(probe, peer.sessions.back().keys.ours, kSizes[step])});
    path.challenge.reset();  // Answers to earlier challenges must not count for this size.
    ask(peer, path, now, out);
}

// Called when a small challenge was answered but the large one sent before it was not.
void PeerPaths::on_too_large(const base::EndpointId& id, Peer& peer, Path& path, base::TimePoint now,
                             PathEffects& out) {
    const std::size_t step = *path.measurement->step;
    const bool is_active = path.route.remote == peer.active;
    if (path.packet_max >= kSizes[step] && path.packet_max > kPacketMin) {
        path.packet_max = kPacketMin;
        if (is_active) out.push_back(use(id, path));
    }
    if (step + 1 < kSizes.size()) return try_size(peer, path, step + 1, now, out);
    path.measurement->step.reset();
    path.packet_max = 0;
    path.is_narrow = true;
    if (!is_active) return;
    doubt(peer, now, out);
    out.push_back(SeekPaths{id});
}

// Returns false if the nonce does not belong to a large challenge.
bool PeerPaths::take_size(const base::EndpointId& id, Peer& peer, Path& path, std::uint64_t nonce, base::TimePoint now,
                          PathEffects& out) {
    if (!path.measurement || std::ranges::count(kSizes, nonce - path.measurement->nonce) == 0) return false;
    ++counters_.answers_received;
    const std::size_t size = nonce - path.measurement->nonce;
    path.measurement->step.reset();
    path.is_narrow = false;
    if (size <= path.packet_max) return true;
    path.packet_max = size;
    path.answered_at = now;
    path.proven_at = std::max(path.proven_at, path.measurement->at);
    if (path.route.remote == peer.active)
        out.push_back(use(id, path));
    else
        consider(id, peer, path, now, out);
    return true;
}

void PeerPaths::knock(const base::SocketAddr& remote, base::TimePoint now, PathEffects& out) {
    if (is_relayed(remote) || !may_send_unverified(remote, now)) return;
    if (!knock_nonce_) knock_nonce_ = rng_.next();
    out.push_back(
        SendProbe{{{}, remote}, wire::encode({wire::ProbeKind::challenge, *knock_nonce_, {}}, wire::ProbeKey{})});
}

void PeerPaths::on_knock(const Route& from, base::ByteView datagram, base::TimePoint now, PathEffects& out) {
    const auto probe = wire::decode_path_probe(datagram, wire::ProbeKey{});
    const bool is_challenge = probe && probe->kind == wire::ProbeKind::challenge;
    if (is_challenge && knocks_answered_.take(kKnocksAnswered, now))
        out.push_back(SendProbe{from, wire::encode({wire::ProbeKind::answer, probe->nonce, {}}, wire::ProbeKey{})});
    else if (probe && !is_challenge && probe->nonce == knock_nonce_)
        out.push_back(KnockAnswered{from.remote});
    else
        ++counters_.dropped_stranger;
}

}  // namespace grapevine::paths
