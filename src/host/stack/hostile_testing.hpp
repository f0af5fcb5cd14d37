#pragma once

// A test fixture: one node, and a peer that speaks correct QUIC but breaks the protocols above it.

#include <gtest/gtest.h>

#include "base/blake3.hpp"
#include "host/stack/stack.hpp"
#include "kernel/node/node.hpp"
#include "kernel/wire/gossip.hpp"
#include "kernel/wire/mesh.hpp"
#include "net/quic/endpoint.hpp"
#include "services/delivery/wire/delivery.hpp"

namespace grapevine::stack::testing {

using namespace std::chrono_literals;

constexpr std::string_view kHostileMesh = "mesh1";

inline base::SecretKey hostile_key(std::uint8_t fill) {
    return *base::SecretKey::from_seed(base::Bytes(32, fill));
}

// One node and one hostile endpoint, a millisecond apart.
class Hostile : public ::testing::Test {
protected:
    Hostile()
        : victim_(config(), victim_key_, rng_, ledger_),
          attacker_(attacker_config(), attacker_key_, attacker_rng_, attacker_ledger_) {
        victim_.start({kVictimAddr}, now_);
        exchange();
    }

    static Config config() {
        Config config;
        config.mesh.emplace();
        config.mesh->mesh = kHostileMesh;
        config.mesh->type = "broker";
        config.mesh->started_unix_ms = 1000;
        return config;
    }
    static quic::Config attacker_config() {
        quic::Config config;
        config.alpns = {std::string(wire::kGossipAlpn), std::string(wire::kMeshAlpn)};
        config.limits.connections_per_peer_max = 100;
        return config;
    }

    // Lets both run until nothing is in flight.
    void exchange() {
        for (bool moved = true; moved;) {
            std::vector<base::Bytes> to_attacker;
            std::vector<base::Bytes> to_victim;
            const auto split = [](const quic::Transmit& t, std::vector<base::Bytes>& out) {
                const std::size_t step = t.segment_bytes == 0 ? t.payload.size() : t.segment_bytes;
                for (std::size_t at = 0; at < t.payload.size(); at += step) {
                    const auto piece = t.payload.subspan(at, std::min(step, t.payload.size() - at));
                    out.emplace_back(piece.begin(), piece.end());
                }
            };
            victim_.flush(now_, [&](const quic::Transmit& t) {
                if (t.remote == kAttackerAddr) split(t, to_attacker);
            });
            attacker_.flush(now_, [&](const quic::Transmit& t) { split(t, to_victim); });
            now_ += 1ms;
            for (const auto& bytes : to_attacker)
                attacker_.on_datagram({kAttackerAddr, kVictimAddr, quic::Ecn::not_ect, bytes, 0}, now_);
            for (const auto& bytes : to_victim)
                victim_.on_datagram({kVictimAddr, kAttackerAddr, quic::Ecn::not_ect, bytes, 0}, now_);
            while (auto event = attacker_.poll_event())
                seen_.push_back(std::move(*event));
            while (auto event = victim_.poll_event())
                heard_.push_back(std::move(*event));
            tick();
            moved = !to_attacker.empty() || !to_victim.empty();
        }
    }

    void tick() {
        if (victim_.next_deadline().value_or(base::TimePoint::max()) <= now_) victim_.on_deadline(now_);
        if (attacker_.next_deadline().value_or(base::TimePoint::max()) <= now_) attacker_.on_deadline(now_);
    }

    void run_for(base::Duration duration) {
        const auto end = now_ + duration;
        while (true) {
            const auto next = base::earliest(victim_.next_deadline(), attacker_.next_deadline());
            if (!next || *next > end) break;
            now_ = std::max(now_, *next);
            tick();
            exchange();
        }
        now_ = end;
    }

    quic::ConnectionRef connect(std::string_view alpn) {
        const auto connection = attacker_.connect(victim_.id(), {kVictimAddr}, alpn, now_);
        EXPECT_TRUE(connection);
        exchange();
        return *connection;
    }

    quic::StreamRef send(quic::ConnectionRef connection, quic::Direction direction, base::ByteView bytes, bool fin) {
        const auto stream = attacker_.open_stream(connection, direction);
        EXPECT_TRUE(stream);
        EXPECT_TRUE(attacker_.write(connection, *stream, bytes, fin));
        exchange();
        return *stream;
    }

    bool closed(quic::ConnectionRef connection) const {
        for (const auto& event : seen_)
            if (const auto* e = std::get_if<quic::Closed>(&event); e != nullptr && e->connection == connection)
                return true;
        return false;
    }

    std::uint64_t counter(std::string_view name) const {
        for (const auto& f : victim_.named_counters())
            if (f.name == name) return f.value;
        ADD_FAILURE() << "no counter " << name;
        return 0;
    }

    // The node still answers a decent peer.
    void expect_still_serving() {
        const auto connection = connect(wire::kMeshAlpn);
        send(connection, quic::Direction::bidirectional,
             wire::encode(wire::Hello{1, std::string(kHostileMesh), "gateway"}), true);
        const auto before = counter("mesh.pings_answered");
        send(connection, quic::Direction::bidirectional, wire::encode(wire::Ping{7}), true);
        EXPECT_EQ(counter("mesh.pings_answered"), before + 1);
    }

    // A gossip stream of the mesh's swarm with these frames behind its header.
    base::Bytes stream_of(std::initializer_list<base::Bytes> frames) const {
        base::Bytes bytes = wire::encode_stream_header(node::Node::swarm_of_mesh(kHostileMesh));
        for (const auto& frame : frames)
            bytes.insert(bytes.end(), frame.begin(), frame.end());
        return bytes;
    }
    static base::Bytes frame_of(const wire::SwarmMessage& message) { return wire::encode_frame(wire::encode(message)); }
    static base::Bytes gossip_of(const base::Bytes& content) {
        return frame_of(wire::BroadcastMessage{
            wire::Gossip{base::MessageId{base::blake3(content)}, content, {wire::ScopeKind::swarm, {}}}});
    }

    static constexpr auto kUni = quic::Direction::unidirectional;
    static constexpr auto kBidi = quic::Direction::bidirectional;
    const base::SocketAddr kVictimAddr = base::SocketAddr::v4(10, 0, 0, 1, 1);
    const base::SocketAddr kAttackerAddr = base::SocketAddr::v4(10, 0, 0, 2, 2);
    base::TimePoint now_{1000s};
    base::SecretKey victim_key_ = hostile_key(1);
    base::SecretKey attacker_key_ = hostile_key(2);
    base::Rng rng_{1}, attacker_rng_{2};
    telemetry::Ledger ledger_, attacker_ledger_;
    Stack victim_;
    quic::Endpoint attacker_;
    std::vector<quic::Event> seen_;  // By the attacker.
    std::vector<Event> heard_;       // By the victim's application.
};

inline wire::Deliver deliver(std::uint64_t sequence, std::size_t bytes) {
    wire::Deliver frame;
    frame.sequence = wire::MessageSequence{sequence};
    frame.kind = wire::MessageKind::request;
    frame.time_left_ms = 60'000;
    frame.name = "mesh1.broker";
    frame.payload = base::Bytes(bytes, 'x');
    return frame;
}

}  // namespace grapevine::stack::testing
