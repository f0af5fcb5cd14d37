#include "net/paths/dht.hpp"

#include <algorithm>
#include <map>
#include <set>

#include <gtest/gtest.h>

#include "base/ed25519.hpp"
#include "net/paths/paths_testing.hpp"
#include "net/wire/bencode.hpp"

namespace grapevine::paths {
namespace {

using namespace testing;
using wire::Bencode;

// A DHT whose nodes answer at once, each with the eight nodes closest to the target among those that it knows.
class VirtualDht {
public:
    explicit VirtualDht(std::size_t size) {
        for (std::size_t n = 0; n < size; ++n) {
            wire::DhtId node{};
            rng.fill(node);
            nodes.push_back({node, base::SocketAddr::v4(10, 0, 1, static_cast<std::uint8_t>(n), 6881)});
        }
    }

    void run(DhtSearch& search, TimePoint now) {
        DhtEffects effects;
        search.start({nodes[0].addr}, now, effects);
        for (;;) {
            DhtEffects next;
            for (const auto& effect : effects)
                take(search, effect, now, next);
            if (next.empty() && search.next_deadline()) {
                now = *search.next_deadline();
                search.on_deadline(now, next);
            }
            if (next.empty()) return;
            effects = std::move(next);
        }
    }

    base::Rng rng{5};
    std::vector<wire::DhtNode> nodes;
    std::set<base::SocketAddr> dead;
    std::map<base::SocketAddr, wire::PkarrPacket> items;
    std::map<base::SocketAddr, int> gets;
    std::vector<wire::PkarrPacket> found;
    std::optional<std::size_t> stored;

private:
    void take(DhtSearch& search, const DhtEffect& effect, TimePoint now, DhtEffects& out) {
        if (const auto* item = std::get_if<DhtItem>(&effect)) found.push_back(item->packet);
        if (const auto* done = std::get_if<DhtDone>(&effect)) stored = done->stored;
        const auto* sent = std::get_if<SendDht>(&effect);
        if (sent == nullptr || dead.contains(sent->to)) return;
        const Bencode query = *wire::decode_bencode(sent->message);
        const Bencode& arguments = *query.at("a");
        if (*query.get<std::string>("q") == "put") {
            wire::PkarrPacket packet;
            const auto& signature = *arguments.get<std::string>("sig");
            std::copy(signature.begin(), signature.end(), packet.signature.begin());
            packet.timestamp_us = static_cast<std::uint64_t>(*arguments.get<std::int64_t>("seq"));
            packet.dns = base::to_bytes(*arguments.get<std::string>("v"));
            items[sent->to] = packet;
            return;
        }
        ++gets[sent->to];
        search.on_message(answer(query, sent->to), sent->to, now, out);
    }

    base::Bytes answer(const Bencode& query, const base::SocketAddr& at) {
        const std::string& target = *query.at("a")->get<std::string>("target");
        const auto distance = [&](const wire::DhtNode& node) {
            wire::DhtId result{};
            for (std::size_t i = 0; i < result.size(); ++i)
                result[i] = node.id[i] ^ static_cast<std::uint8_t>(target[i]);
            return result;
        };
        std::vector<wire::DhtNode> closest = nodes;
        std::sort(closest.begin(), closest.end(),
                  [&](const auto& a, const auto& b) { return distance(a) < distance(b); });
        std::string text;
        for (std::size_t i = 0; i < 8; ++i) {
            text.append(closest[i].id.begin(), closest[i].id.end());
            text.append(closest[i].addr.ip.begin(), closest[i].addr.ip.begin() + 4);
            text += std::string("\x1a\xe1", 2);
        }
        const auto self = std::find_if(nodes.begin(), nodes.end(), [&](const auto& node) { return node.addr == at; });
        Bencode::Dictionary reply{{"id", {std::string(self->id.begin(), self->id.end())}},
                                  {"nodes", {text}},
                                  {"token", {std::string("tok")}}};
        if (const auto item = items.find(at); item != items.end()) {
            reply["sig"] = {base::to_text(item->second.signature)};
            reply["seq"] = {static_cast<std::int64_t>(item->second.timestamp_us)};
            reply["v"] = {base::to_text(item->second.dns)};
        }
        return base::to_bytes(wire::encode(Bencode{
            Bencode::Dictionary{{"r", {reply}}, {"t", {*query.get<std::string>("t")}}, {"y", {std::string("r")}}}}));
    }
};

struct DhtTest : ::testing::Test {
    wire::PkarrPacket packet(std::uint64_t timestamp) const {
        return wire::make_pkarr(key, {{port(7000)}, {}}, timestamp);
    }
    std::vector<wire::PkarrPacket> find() {
        dht.found.clear();
        DhtSearch search(key.id(), target, std::nullopt, {}, rng);
        dht.run(search, at(0s));
        EXPECT_TRUE(search.is_done());
        return dht.found;
    }
    std::size_t store(const wire::PkarrPacket& item) {
        DhtSearch search(key.id(), target, item, {}, rng);
        dht.run(search, at(0s));
        return dht.stored.value_or(0);
    }

    base::SecretKey key = *base::SecretKey::from_seed(base::Bytes(32, 1));
    wire::DhtId target{1, 2, 3};
    base::Rng rng{1};
    VirtualDht dht{100};
};

TEST_F(DhtTest, WhatWasStoredIsFoundWithFewQueries) {
    EXPECT_EQ(store(packet(1)), 8U);
    EXPECT_EQ(dht.items.size(), 8U);
    dht.gets.clear();
    EXPECT_EQ(find(), std::vector{packet(1)});
    EXPECT_LE(dht.gets.size(), 12U);
    for (const auto& [node, queries] : dht.gets)
        EXPECT_EQ(queries, 1);
}

TEST_F(DhtTest, DeadNodesAreLeftOut) {
    for (std::size_t n = 1; n < 100; n += 2)
        dht.dead.insert(dht.nodes[n].addr);
    EXPECT_GE(store(packet(1)), 3U);
    EXPECT_EQ(find(), std::vector{packet(1)});
}

TEST_F(DhtTest, ForgedItemsAreNotFoundAndTheNewestCounts) {
    store(packet(1));
    const auto forged = wire::make_pkarr(*base::SecretKey::from_seed(base::Bytes(32, 2)), {{port(666)}, {}}, 9);
    auto item = dht.items.begin();
    item->second = forged;
    std::next(item)->second = packet(5);
    const auto found = find();
    ASSERT_FALSE(found.empty());
    EXPECT_EQ(found.back(), packet(5));
    EXPECT_LE(found.size(), 2U);
}

TEST_F(DhtTest, NobodyThereIsAnEndToo) {
    dht.dead.insert(dht.nodes[0].addr);
    EXPECT_TRUE(find().empty());
    EXPECT_EQ(dht.stored, 0U);
}

}  // namespace
}  // namespace grapevine::paths
