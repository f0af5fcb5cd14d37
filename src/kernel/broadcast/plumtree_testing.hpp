#pragma once

// A test fixture: one Plumtree, numbered peers, and the effects of the last input.

#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "base/blake3.hpp"
#include "kernel/broadcast/plumtree.hpp"

namespace grapevine::broadcast {

using wire::Announcement;
using wire::Round;
using wire::Scope;
using wire::ScopeKind;

inline EndpointId peer(std::uint8_t n) {
    EndpointId id;
    id.bytes.fill(n);
    return id;
}

inline TimePoint at(Duration since_start) {
    return TimePoint(since_start);
}

inline base::Bytes bytes(std::string_view text) {
    return {text.begin(), text.end()};
}

inline MessageId id_of(std::string_view text) {
    return MessageId{base::blake3(base::as_bytes(text))};
}

inline wire::Gossip gossip(std::string_view text, std::uint16_t round) {
    return {id_of(text), bytes(text), Scope{ScopeKind::swarm, Round{round}}};
}

class PlumtreeTest : public ::testing::Test {
protected:
    void make(const Config& config = {}) { tree_ = std::make_unique<Plumtree>(peer(0), config, ledger_); }

    void up(std::initializer_list<std::uint8_t> peers) {
        Effects out;
        for (const std::uint8_t n : peers)
            tree_->on_neighbor_up(peer(n), NeighborRole::essential, at(0s), out);
    }
    Effects receive(std::uint8_t from, wire::BroadcastMessage message, Duration when = 0s) {
        Effects out;
        tree_->on_message(peer(from), std::move(message), at(when), out);
        return out;
    }
    Effects deadline(Duration when) {
        Effects out;
        tree_->on_deadline(at(when), out);
        return out;
    }
    Effects broadcast(std::string_view text, ScopeKind scope = ScopeKind::swarm, Duration when = 0s) {
        Effects out;
        EXPECT_TRUE(tree_->broadcast(bytes(text), scope, at(when), out).has_value());
        return out;
    }
    static Effect send(std::uint8_t to, wire::BroadcastMessage message) { return send_all({to}, std::move(message)); }
    static Effect send_all(std::initializer_list<std::uint8_t> to, wire::BroadcastMessage message) {
        SendBroadcast all{{}, std::move(message)};
        for (const std::uint8_t n : to)
            all.to.push_back(peer(n));
        return all;
    }
    static Effect deliver(std::string_view text, std::uint8_t from, Scope scope) {
        return Deliver{bytes(text), id_of(text), peer(from), scope};
    }

    telemetry::Ledger ledger_;
    std::unique_ptr<Plumtree> tree_;
};

}  // namespace grapevine::broadcast
