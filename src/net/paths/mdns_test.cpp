#include "net/paths/mdns.hpp"

#include <deque>
#include <functional>
#include <memory>
#include <set>

#include <gtest/gtest.h>

#include "base/encoding.hpp"
#include "net/paths/paths_testing.hpp"

namespace grapevine::paths {
namespace {

using namespace testing;

base::SocketAddr host(std::uint8_t n, std::uint16_t port_number = 0) {
    return base::SocketAddr::v4(10, 0, 0, n, port_number);
}

base::SwarmId mesh(std::uint8_t n) {
    return base::SwarmId{{n}};
}

// Nodes with their address lookups on one network, on which each datagram reaches everybody after 1 ms.
class Lan {
public:
    struct Member {
        Member(Lan& lan, std::uint8_t n, std::uint8_t mesh_number)
            : number(n),
              view{[&lan, this](const auto& who) { return lan.group_of(who) == group; },
                   [&lan, this] { return lan.first_of(group) == id(number); }},
              rng(n),
              mdns(id(n), mesh(mesh_number), {}, view, rng),
              lookup(id(n), {}, view),
              group(n) {
            mdns.set_addrs({host(n, 7000)});
        }
        std::uint8_t number;
        MeshView view;
        base::Rng rng;
        Mdns mdns;
        AddressLookup lookup;
        std::uint8_t group;  // Who is in one mesh with it, as if gossip told at once.
        std::vector<Hint> heard{};
    };

    Member& add(std::uint8_t n, std::uint8_t mesh_number, TimePoint now) {
        members.push_back(std::make_unique<Member>(*this, n, mesh_number));
        members.back()->mdns.search(Mdns::Search::nodes, now);
        return *members.back();
    }
    std::uint8_t group_of(const EndpointId& who) const { return members.at(index(who))->group; }
    EndpointId first_of(std::uint8_t group) const {
        EndpointId first = id(255);
        for (const auto& member : members)
            if (member->group == group) first = std::min(first, id(member->number));
        return first;
    }
    std::size_t groups() const {
        std::set<std::uint8_t> all;
        for (const auto& member : members)
            all.insert(member->group);
        return all.size();
    }

    void run_until(TimePoint end) {
        for (;;) {
            std::optional<TimePoint> next = air.empty() ? std::nullopt : std::optional(air.front().at);
            for (const auto& member : members)
                next =
                    base::earliest(next, base::earliest(member->mdns.next_deadline(), member->lookup.next_deadline()));
            if (!next || *next > end) return;
            now_ = *next;
            deliver();
            for (const auto& member : members)
                step(*member);
        }
    }

    std::vector<std::unique_ptr<Member>> members;
    std::size_t packets = 0;
    std::size_t dials = 0;

private:
    struct Datagram {
        TimePoint at;
        base::Bytes bytes;
        base::SocketAddr from;
    };

    std::size_t index(const EndpointId& who) const {
        for (std::size_t i = 0; i < members.size(); ++i)
            if (id(members[i]->number) == who) return i;
        return members.size();
    }
    void deliver() {
        while (!air.empty() && air.front().at <= now_) {
            const Datagram datagram = std::move(air.front());
            air.pop_front();
            for (const auto& member : members) {
                MdnsEffects effects;
                member->mdns.on_message(datagram.bytes, datagram.from, now_, effects);
                take(*member, effects);
            }
        }
    }
    void take(Member& member, const MdnsEffects& effects) {
        for (const auto& effect : effects) {
            if (const auto* hint = std::get_if<Hint>(&effect)) {
                member.heard.push_back(*hint);
                member.lookup.on_hint(*hint, now_);
            } else {
                ++packets;
                air.push_back({now_ + 1ms, std::get<SendMulticast>(effect).message, host(member.number, 5353)});
            }
        }
    }
    void step(Member& member) {
        MdnsEffects effects;
        member.mdns.on_deadline(now_, effects);
        take(member, effects);
        LookupEffects wanted;
        member.lookup.on_deadline(now_, wanted);
        for (const auto& effect : wanted)
            if (const auto* found = std::get_if<TryFound>(&effect)) connect(member, found->peer.id);
    }
    void connect(Member& member, const EndpointId& peer) {
        ++dials;
        const std::uint8_t from = member.group, to = group_of(peer);
        for (const auto& other : members) {
            if (other->group != from && other->group != to) continue;
            other->group = to;
            other->lookup.set_connectivity(Connectivity::connected, now_);
            other->mdns.search(Mdns::Search::splits, now_);
        }
        member.lookup.on_attempt_over(peer, AddressLookup::Answer::came, now_);
    }

    TimePoint now_ = at(0s);
    std::deque<Datagram> air;
};

TEST(Mdns, TwoNodesOfOneMeshFindEachOther) {
    Lan lan;
    lan.add(1, 1, at(0s));
    lan.add(2, 1, at(0s));
    lan.run_until(at(500ms));
    EXPECT_EQ(lan.groups(), 1U);
    std::vector<Hint> heard;  // By whoever asked first.
    for (const auto& member : lan.members)
        heard.insert(heard.end(), member->heard.begin(), member->heard.end());
    ASSERT_FALSE(heard.empty());
    const std::uint8_t found = heard[0].addr.id == id(1) ? 1 : 2;
    EXPECT_EQ(heard[0], (Hint{{id(found), {host(found, 7000)}}, MeshClaim::ours, host(found)}));
}

TEST(Mdns, OtherMeshesAreNotAskedAndDoNotAnswer) {
    Lan lan;
    lan.add(1, 1, at(0s));
    lan.add(2, 2, at(0s));
    lan.run_until(at(10s));
    EXPECT_EQ(lan.groups(), 2U);
    for (const auto& member : lan.members) {
        EXPECT_TRUE(member->heard.empty());
        EXPECT_EQ(member->mdns.counters().answers_sent, 0U);
    }
}

// All start at once, and later one comes.
TEST(Mdns, FiftyNodesMakeOneMeshAndNoStorm) {
    Lan lan;
    for (std::uint8_t n = 1; n <= 50; ++n)
        lan.add(n, 1, at(0s));
    lan.run_until(at(2s));
    EXPECT_EQ(lan.groups(), 1U);
    EXPECT_LE(lan.packets, 60U);
    EXPECT_LE(lan.dials, 60U);
    lan.run_until(at(10min));
    lan.packets = 0;
    lan.add(51, 1, at(10min));
    lan.run_until(at(10min) + 2s);
    EXPECT_EQ(lan.groups(), 1U);
    EXPECT_LE(lan.packets, 12U);
    lan.packets = 0;
    lan.run_until(at(2h));
    EXPECT_LE(lan.packets, 80U);  // Of 51 nodes in two hours.
}

TEST(Mdns, TwoHalvesOfAMeshFindEachOther) {
    Lan lan;
    for (std::uint8_t n = 1; n <= 6; ++n) {
        auto& member = lan.add(n, 1, at(0s));
        member.group = n <= 3 ? 1 : 4;
        member.lookup.set_connectivity(Connectivity::connected, at(0s));
        member.mdns.search(Mdns::Search::splits, at(0s));
    }
    lan.run_until(at(30s));
    EXPECT_EQ(lan.groups(), 1U);
    EXPECT_LE(lan.dials, 2U);
}

struct Alone {
    Alone() : mdns(id(1), mesh(1), {}, {[](const auto&) { return false; }, [] { return true; }}, rng) {
        mdns.set_addrs({host(1, 7000), host(2, 7001)});
    }
    MdnsEffects hear(const wire::DnsMessage& message, const base::SocketAddr& from, TimePoint now) {
        MdnsEffects out;
        mdns.on_message(wire::encode(message), from, now, out);
        return out;
    }
    base::Rng rng{1};
    Mdns mdns;
};

wire::DnsName dns(std::string_view text) {
    return *wire::DnsName::parse(text);
}

// swarm-discovery asks for PTR records of class IN, and reads SRV answers and their addresses.
TEST(Mdns, IrohIsAnsweredInItsOwnForm) {
    Alone node;
    EXPECT_EQ(node.mdns.next_deadline(), std::nullopt);
    wire::DnsMessage query;
    query.questions.push_back({dns("_irohv1._udp.local"), wire::DnsType::ptr});
    node.hear(query, host(9, 5353), at(0s));
    ASSERT_TRUE(node.mdns.next_deadline());
    EXPECT_GE(*node.mdns.next_deadline(), at(20ms));
    EXPECT_LE(*node.mdns.next_deadline(), at(45ms));
    MdnsEffects out;
    node.mdns.on_deadline(at(45ms), out);
    ASSERT_EQ(out.size(), 1U);
    const auto answer = wire::decode_dns(std::get<SendMulticast>(out[0]).message);
    ASSERT_TRUE(answer);
    const std::string me = base::base32_encode(id(1).view());
    const auto target = [&](const char* number) { return dns(me + "-" + number + ".local"); };
    const auto service = dns(me + "._irohv1._udp.local");
    EXPECT_EQ(answer->answers,
              (std::vector<wire::DnsRecord>{{service, 0, wire::DnsService{0, 0, 7000, target("7000")}},
                                            {service, 0, wire::DnsService{0, 0, 7001, target("7001")}}}));
    EXPECT_EQ(answer->additionals, (std::vector<wire::DnsRecord>{{target("7000"), 0, wire::DnsAddress{host(1)}},
                                                                 {target("7001"), 0, wire::DnsAddress{host(2)}}}));
    EXPECT_EQ(node.mdns.next_deadline(), std::nullopt);
}

wire::DnsMessage answer_of_iroh(std::uint8_t n, const base::SocketAddr& place) {
    wire::DnsMessage answer;
    answer.kind = wire::DnsKind::response;
    const std::string who = base::base32_encode(id(n).view());
    answer.answers.push_back({dns(who + "._irohv1._udp.local"), 0, wire::DnsService{0, 0, place.port, dns("h.local")}});
    answer.additionals.push_back({dns("h.local"), 0, wire::DnsAddress{{place.family, place.ip, 0}}});
    return answer;
}

TEST(Mdns, NobodyCanNameTheAddressOfSomebodyElse) {
    Alone node;
    EXPECT_EQ(node.hear(answer_of_iroh(9, host(8, 4000)), host(9, 5353), at(0s)).size(), 0U);
    EXPECT_EQ(node.mdns.counters().foreign_addresses, 1U);
    const auto heard = node.hear(answer_of_iroh(9, host(9, 4000)), host(9, 5353), at(0s));
    ASSERT_EQ(heard.size(), 1U);
    EXPECT_EQ(std::get<Hint>(heard[0]), (Hint{{id(9), {host(9, 4000)}}, MeshClaim::none, host(9)}));
}

TEST(Mdns, WhenEnoughHaveAnsweredTheRestStaysSilent) {
    Alone node;
    wire::DnsMessage query;
    query.questions.push_back({dns("_irohv1._udp.local"), wire::DnsType::ptr});
    node.hear(query, host(9, 5353), at(0s));
    for (std::uint8_t n = 7; n <= 8; ++n)
        (void)node.hear(answer_of_iroh(n, host(n, 4000)), host(n, 5353), at(1ms));
    MdnsEffects out;
    node.mdns.on_deadline(*node.mdns.next_deadline(), out);
    EXPECT_TRUE(out.empty());
    EXPECT_EQ(node.mdns.counters().answers_withheld, 1U);
}

TEST(Mdns, ALonelyNodeAsksLessAndLess) {
    Alone node;
    node.mdns.search(Mdns::Search::nodes, at(0s));
    std::vector<TimePoint> asked;
    while (*node.mdns.next_deadline() < at(24h)) {
        asked.push_back(*node.mdns.next_deadline());
        MdnsEffects out;
        node.mdns.on_deadline(asked.back(), out);
        ASSERT_EQ(out.size(), 1U);
    }
    EXPECT_LE(asked[0], at(120ms));
    EXPECT_LE(asked[1], at(1300ms));
    EXPECT_LE(asked.size(), 40U);
}

TEST(Mdns, WhatIsNoDnsMessageCostsNothing) {
    Alone node;
    MdnsEffects out;
    node.mdns.on_message(base::as_bytes("hello"), host(9, 5353), at(0s), out);
    EXPECT_TRUE(out.empty());
    EXPECT_EQ(node.mdns.counters().undecodable, 1U);
    EXPECT_EQ(node.mdns.next_deadline(), std::nullopt);
}

}  // namespace
}  // namespace grapevine::paths
