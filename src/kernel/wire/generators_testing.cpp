#include "kernel/wire/generators_testing.hpp"

namespace grapevine::wire::testing {

namespace {

std::optional<PeerData> any_peer_data(base::Rng& rng) {
    if (rng.chance(0.5)) return std::nullopt;
    return any_bytes(rng, 40);
}

PeerInfo any_peer(base::Rng& rng) {
    PeerInfo peer;
    peer.id = any_id<base::EndpointId>(rng);
    peer.data = any_peer_data(rng);
    return peer;
}

Ttl any_ttl(base::Rng& rng) {
    return Ttl{any_integer<std::uint16_t>(rng)};
}
Round any_round(base::Rng& rng) {
    return Round{any_integer<std::uint16_t>(rng)};
}

MembershipMessage any_membership(base::Rng& rng) {
    switch (rng.below(6)) {
        case 0: return Join{any_peer_data(rng)};
        case 1: return ForwardJoin{any_peer(rng), any_ttl(rng)};
        case 2: return Shuffle{any_id<base::EndpointId>(rng), any_list<PeerInfo>(rng, 10, any_peer), any_ttl(rng)};
        case 3: return ShuffleReply{any_list<PeerInfo>(rng, 10, any_peer)};
        case 4: return Neighbor{rng.chance(0.5) ? Priority::high : Priority::low, any_peer_data(rng)};
        default: return Disconnect{rng.chance(0.5), rng.chance(0.5)};
    }
}

BroadcastMessage any_broadcast(base::Rng& rng) {
    const auto announcement = [](base::Rng& r) { return Announcement{any_id<base::MessageId>(r), any_round(r)}; };
    switch (rng.below(4)) {
        case 0: {
            Gossip gossip{any_id<base::MessageId>(rng), any_bytes(rng, 300), {}};
            gossip.scope.kind = rng.chance(0.5) ? ScopeKind::swarm : ScopeKind::neighbors;
            if (gossip.scope.kind == ScopeKind::swarm) gossip.scope.round = any_round(rng);
            return gossip;
        }
        case 1: return Prune{};
        case 2: {
            Graft graft{std::nullopt, any_round(rng)};
            if (rng.chance(0.5)) graft.id = any_id<base::MessageId>(rng);
            return graft;
        }
        default: return IHave{any_list<Announcement>(rng, 116, announcement)};
    }
}

Release any_release(base::Rng& rng) {
    if (rng.chance(0.5)) return {};
    return {{any_integer<std::uint32_t>(rng), any_integer<std::uint32_t>(rng), any_integer<std::uint32_t>(rng)}};
}

Digest any_digest(base::Rng& rng) {
    Digest digest;
    digest.mesh = any_name(rng);
    digest.type = any_name(rng);
    digest.sequence = Sequence{any_integer<std::uint64_t>(rng)};
    digest.presence = rng.chance(0.5) ? Presence::present : Presence::leaving;
    digest.started_unix_ms = any_integer<std::uint64_t>(rng);
    digest.addrs = any_transport_addrs(rng, kDigestAddrsMax);
    digest.neighbors = any_list<base::EndpointId>(rng, kDigestNeighborsMax, any_id<base::EndpointId>);
    digest.messages_sent = any_integer<std::uint64_t>(rng);
    digest.messages_received = any_integer<std::uint64_t>(rng);
    digest.load = {any_integer<std::uint32_t>(rng), any_integer<std::uint32_t>(rng), any_integer<std::uint32_t>(rng),
                   any_integer<std::uint32_t>(rng)};
    digest.context = any_context(rng);
    if (rng.chance(0.5)) digest.ticket = any_bytes(rng, 200);
    digest.release = any_release(rng);
    return digest;
}

Accusation any_accusation(base::Rng& rng) {
    Accusation accusation;
    accusation.mesh = any_name(rng);
    accusation.accused = any_id<base::EndpointId>(rng);
    accusation.sequence = Sequence{any_integer<std::uint64_t>(rng)};
    accusation.phase = static_cast<AccusationPhase>(rng.below(2));
    accusation.reason = static_cast<AccusationReason>(rng.below(3));
    accusation.context = any_context(rng);
    return accusation;
}

// Ranges in order, entries in order within their range, as the format demands.
std::vector<SyncRange> any_ranges(base::Rng& rng) {
    auto ids = any_list<base::EndpointId>(rng, 60, any_id<base::EndpointId>);
    std::sort(ids.begin(), ids.end());
    std::vector<SyncRange> ranges;
    for (const auto& id : ids) {
        auto* entries = ranges.empty() ? nullptr : std::get_if<std::vector<KnownEntry>>(&ranges.back().content);
        if (entries != nullptr && rng.chance(0.8)) {
            entries->push_back({id, Sequence{any_integer<std::uint64_t>(rng)}});
            continue;
        }
        SyncRange range{id, {}};
        const std::uint64_t kind = rng.below(3);
        if (kind == 1) rng.fill(range.content.emplace<Fingerprint>().bytes);
        if (kind == 2) range.content.emplace<std::vector<KnownEntry>>();
        ranges.push_back(range);
    }
    return ranges;
}

SyncTurn any_turn(base::Rng& rng) {
    SyncTurn turn;
    turn.ranges = any_ranges(rng);
    turn.wanted = any_list<base::EndpointId>(rng, 20, any_id<base::EndpointId>);
    turn.signed_messages = any_list<base::Bytes>(rng, 8, [](base::Rng& r) { return any_bytes(r, 500); });
    turn.tombstones = any_list<KnownEntry>(rng, 8, [](base::Rng& r) {
        return KnownEntry{any_id<base::EndpointId>(r), Sequence{any_integer<std::uint64_t>(r)}};
    });
    turn.context = any_context(rng);
    return turn;
}

}  // namespace

// None, or one that is valid: the others read as none.
base::TraceContext any_context(base::Rng& rng) {
    if (rng.chance(0.5)) return {};
    base::TraceContext context;
    rng.fill(context.trace.bytes);
    rng.fill(context.span.bytes);
    context.trace.bytes[0] |= 1U;
    context.span.bytes[0] |= 1U;
    context.sampled = rng.chance(0.5);
    context.sent_unix_ns = any_integer<std::uint64_t>(rng);
    return context;
}

std::optional<AnswerTimes> any_times(base::Rng& rng) {
    if (rng.chance(0.5)) return std::nullopt;
    return AnswerTimes{any_integer<std::uint64_t>(rng), any_integer<std::uint64_t>(rng)};
}

SwarmMessage any_swarm_message(base::Rng& rng) {
    if (rng.chance(0.5)) return any_membership(rng);
    return any_broadcast(rng);
}

std::string any_name(base::Rng& rng) {
    constexpr std::string_view kDigits = "abcdefghijklmnopqrstuvwxyz0123456789-";
    std::string name(1, kDigits[rng.index(kDigits.size() - 1)]);
    for (std::size_t i = rng.index(kNameMax); i > 0; --i)
        name.push_back(kDigits[rng.index(kDigits.size())]);
    return name;
}

Claim any_claim(base::Rng& rng) {
    if (rng.chance(0.5)) return any_digest(rng);
    return any_accusation(rng);
}

MeshFrame any_mesh_frame(base::Rng& rng) {
    switch (rng.below(15)) {
        case 0:
            return Hello{
                any_integer<std::uint8_t>(rng),      any_name(rng),    any_name(rng),  any_integer<std::uint64_t>(rng),
                any_bytes(rng, kAdmissionTicketMax), any_context(rng), any_times(rng), any_release(rng)};
        case 1: return Refused{static_cast<RefusalCode>(rng.below(5)), any_name(rng), any_bytes(rng, 40)};
        case 2: return Ping{any_integer<std::uint64_t>(rng), any_context(rng)};
        case 3: return Pong{any_integer<std::uint64_t>(rng), any_context(rng), any_times(rng)};
        case 4: return Echo{any_bytes(rng, 2000)};
        case 8: return ObservedAddress{any_socket_addr(rng)};
        case 9:
            return PunchMe{any_id<base::EndpointId>(rng),
                           any_list<base::SocketAddr>(rng, kPunchAddrsMax, any_socket_addr),
                           static_cast<OuterPorts>(rng.below(3))};
        case 10:
            return Introduce{any_id<base::EndpointId>(rng),
                             any_list<base::SocketAddr>(rng, kPunchAddrsMax, any_socket_addr)};
        case 11: return Locate{any_id<base::EndpointId>(rng)};
        case 12:
            return Located{rng.chance(0.5) ? std::optional(any_socket_addr(rng)) : std::nullopt,
                           any_integer<std::uint16_t>(rng)};
        case 13: return ServiceFrame{any_integer<std::uint8_t>(rng), any_bytes(rng, 100), any_context(rng)};
        default: return any_turn(rng);
    }
}

}  // namespace grapevine::wire::testing
