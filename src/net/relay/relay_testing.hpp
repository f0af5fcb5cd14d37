#pragma once

// A relay and its clients, connected in memory. pump() moves bytes until nothing more happens.

#include <algorithm>
#include <array>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "net/relay/relay_client.hpp"
#include "net/relay/relay_server.hpp"

namespace grapevine::relay::testing {

inline base::SecretKey test_key(std::uint8_t byte) {
    return *base::SecretKey::from_seed(base::Bytes(32, byte));
}

class MemoryRelay {
public:
    struct Peer {
        Peer(const wire::RelayUrl& url, const RelayClientConfig& config, std::uint8_t seed, base::TimePoint now)
            : key(test_key(seed)), rng(seed), client(url, config, key, rng, now) {}
        base::SecretKey key;
        base::Rng rng;
        RelayClient client;
        RelayClientRef ref;
        bool reads = true;  // Else what the relay writes stays there.
        // Changes what the relay writes, if it is set: whole WebSocket frames, after the answer to the upgrade.
        std::function<void(base::Bytes&)> tamper;
        bool open = true;  // The relay's side.
        bool accepted = false;
        std::vector<std::string> received;  // Datagrams, batches split.
        std::vector<base::EndpointId> gone;
        std::vector<wire::RelayStatus> status;
        std::vector<wire::RelayRestarting> restarts;
        std::string failure;
    };

    explicit MemoryRelay(RelayServerConfig config = {}) : server(std::move(config), base::Rng(1)) {}

    Peer& connect(std::uint8_t seed, const RelayClientConfig& config = {}) {
        peers_.push_back(std::make_unique<Peer>(url, config, seed, now));
        peers_.back()->ref = *server.connect(now);
        pump();
        return *peers_.back();
    }

    void pump() {
        for (bool moved = true; moved;) {
            moved = false;
            for (const auto& peer : peers_)
                moved = carry(*peer) || moved;
            for (const RelayClientRef ref : server.take_ended()) {
                server.disconnect(ref, now);
                for (const auto& peer : peers_)
                    if (peer->ref == ref) peer->open = false;
                moved = true;
            }
        }
        static_cast<void>(server.take_waiting());
    }

    // To a time, with all deadlines until then.
    void advance(base::Duration time) {
        const base::TimePoint end = now + time;
        while (const auto next = next_deadline()) {
            if (*next > end) break;
            now = std::max(now, *next);
            server.on_deadline(now);
            for (const auto& peer : peers_) {
                peer->client.on_deadline(now);
                take_events(*peer);
            }
            pump();
        }
        now = end;
    }

    void hang_up(Peer& peer) {
        peer.open = false;
        server.disconnect(peer.ref, now);
        static_cast<void>(server.take_ended());
        pump();
    }

    const wire::RelayUrl url{"http://127.0.0.1:3340/"};
    base::TimePoint now{std::chrono::seconds(1000)};
    RelayServer server;

private:
    std::optional<base::TimePoint> next_deadline() const {
        auto next = server.next_deadline();
        for (const auto& peer : peers_)
            if (peer->open) next = base::earliest(next, peer->client.next_deadline());
        return next;
    }

    bool carry(Peer& peer) {
        if (!peer.open) return false;
        bool moved = false;
        if (base::Bytes out(peer.client.outgoing().begin(), peer.client.outgoing().end());
            !out.empty() && !server.is_paused(peer.ref)) {
            peer.client.sent(out.size());
            server.put(peer.ref, out, now);
            for (const auto& receiver : peers_)
                if (receiver->open) deliver(*receiver);  // From where it lies, as sockets do.
            server.settle();
            moved = true;
        }
        return deliver(peer) || moved;
    }

    bool deliver(Peer& peer) {
        bool moved = false;
        std::array<base::ByteView, 4> pieces;
        while (peer.reads && server.waiting_bytes(peer.ref) > 0) {
            base::Bytes in;
            for (std::size_t i = 0, count = server.gather(peer.ref, pieces); i < count; ++i)
                in.insert(in.end(), pieces[i].begin(), pieces[i].end());
            server.sent(peer.ref, in.size());
            if (peer.tamper) peer.tamper(in);
            peer.client.put(in, now);
            take_events(peer);
            moved = true;
        }
        return moved;
    }

    static void take_events(Peer& peer) {
        while (const auto event = peer.client.next()) {
            if (std::holds_alternative<RelayAccepted>(*event)) peer.accepted = true;
            if (const auto* datagrams = std::get_if<wire::RelayDatagrams>(&*event)) split(peer, *datagrams);
            if (const auto* gone = std::get_if<wire::RelayPeerGone>(&*event)) peer.gone.push_back(gone->id);
            if (const auto* status = std::get_if<wire::RelayStatus>(&*event)) peer.status.push_back(*status);
            if (const auto* restart = std::get_if<wire::RelayRestarting>(&*event)) peer.restarts.push_back(*restart);
            if (const auto* failed = std::get_if<RelayFailed>(&*event)) peer.failure = failed->why;
        }
    }

    static void split(Peer& peer, const wire::RelayDatagrams& datagrams) {
        const std::size_t size = datagrams.segment_bytes != 0 ? datagrams.segment_bytes : datagrams.payload.size();
        base::ByteView rest = datagrams.payload;
        do {
            const std::size_t part = std::min(size, rest.size());
            peer.received.push_back(base::to_text(rest.first(part)));
            rest = rest.subspan(part);
        } while (!rest.empty());
    }

    std::vector<std::unique_ptr<Peer>> peers_;
};

// Calls `change` with each frame of datagrams among short frames of a relay, with its type byte first, and removes
// those for which it returns false.
inline void change_datagrams(base::Bytes& frames, const std::function<bool(std::span<std::uint8_t>)>& change) {
    constexpr std::uint8_t kDatagrams = 6;
    base::Bytes kept;
    for (std::span<std::uint8_t> rest = frames; !rest.empty();) {
        const std::span<std::uint8_t> frame = rest.first(2U + rest[1]);
        rest = rest.subspan(frame.size());
        if (frame[2] != kDatagrams || change(frame.subspan(2))) kept.insert(kept.end(), frame.begin(), frame.end());
    }
    frames = std::move(kept);
}

inline wire::RelayDatagrams datagrams_to(const base::EndpointId& peer, std::string_view text,
                                         std::uint16_t segment_bytes = 0) {
    return {peer, 0, segment_bytes, base::as_bytes(text)};
}

}  // namespace grapevine::relay::testing
