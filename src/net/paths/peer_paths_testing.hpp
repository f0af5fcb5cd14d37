#pragma once

// The fixture of the tests of PeerPaths.

#include <gtest/gtest.h>

#include "net/paths/peer_paths.hpp"
#include "net/paths/relay_addrs.hpp"

namespace grapevine::paths::peer_paths_testing {

inline base::EndpointId id(std::uint8_t n) {
    base::EndpointId id;
    id.bytes[0] = n;
    return id;
}
inline base::SocketAddr at(std::uint8_t n, std::uint16_t port = 4433) {
    return base::SocketAddr::v4(203, 0, 113, n, port);
}

// One side, and a peer that answers as the test wants it.
class PeerPathsTest : public ::testing::Test {
protected:
    static wire::PathSecret secret() { return {}; }

    void connect(const base::SocketAddr& remote, PeerPaths::Session session = 1) {
        paths_.on_connected(session, kPeer, wire::probe_keys(secret(), wire::ProbeSide::dialled), {{}, remote}, now_,
                            out_);
        paths_.on_linked(kPeer, now_);
    }
    // What was wanted since it was last asked for.
    template <typename T>
    std::vector<T> take() {
        std::vector<T> found;
        for (const PathEffect& effect : out_)
            if (const T* match = std::get_if<T>(&effect)) found.push_back(*match);
        std::erase_if(out_, [](const PathEffect& effect) { return std::holds_alternative<T>(effect); });
        return found;
    }
    // Answers the open challenges to `remote`, and those alone.
    std::size_t answer(const base::SocketAddr& remote, std::size_t size_max = kPacketMax,
                       const base::SocketAddr& local = {}) {
        std::size_t answered = 0;
        for (const SendProbe& sent : take<SendProbe>()) {
            const auto probe = wire::decode_path_probe(sent.datagram, peer_keys_.theirs);
            if (!probe || probe->kind != wire::ProbeKind::challenge) continue;
            if (sent.route.remote != remote || sent.datagram.size() > size_max) continue;
            ++answered;
            const wire::PathProbe word{wire::ProbeKind::answer, probe->nonce, at(1)};
            paths_.on_datagram({local, remote}, wire::encode(word, peer_keys_.ours), now_, out_);
        }
        return answered;
    }
    // Also those that the answers lead to.
    void answer_all(const base::SocketAddr& remote, std::size_t size_max = kPacketMax,
                    const base::SocketAddr& local = {}) {
        while (answer(remote, size_max, local) > 0) {
        }
    }
    void ask_from(const base::SocketAddr& remote) {
        const wire::PathProbe word{wire::ProbeKind::challenge, ++nonce_, {}};
        paths_.on_datagram({{}, remote}, wire::encode(word, peer_keys_.ours), now_, out_);
    }
    void pass(base::Duration time) {
        now_ += time;
        paths_.on_deadline(now_, out_);
    }

    const base::EndpointId kPeer = id(2);
    const wire::ProbeKeys peer_keys_ = wire::probe_keys(secret(), wire::ProbeSide::accepted);
    RelayAddrs relays_;
    const base::SocketAddr relay_ = relays_.of({wire::RelayUrl{"https://relay.example/"}, kPeer});
    base::Rng rng_{1};
    PeerPaths paths_{PeerPathsConfig{}, rng_};
    PathEffects out_;
    base::TimePoint now_ = base::TimePoint{} + std::chrono::seconds(100);
    std::uint64_t nonce_ = 0;
};

}  // namespace grapevine::paths::peer_paths_testing
