// Directories of a whole mesh, joined by a network that delivers each broadcast to everybody after a random delay: what
// the mesh as a whole must show. The failure detector is modelled: a dead node's neighbours fall silent for it 1.7
// to 2.7 s later (net/paths/link_monitor.hpp).

#include <cstdio>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include <gtest/gtest.h>

#include "kernel/directory/directory_testing.hpp"
#include "kernel/directory/reconcile.hpp"

namespace grapevine::directory {
namespace {

using namespace testing;

class Mesh {
public:
    Mesh(std::uint32_t nodes, std::uint64_t seed) : rng_(seed), alive_(nodes, true), side_(nodes, 0) {
        for (std::uint32_t n = 0; n < nodes; ++n) {
            nodes_.push_back(std::make_unique<Node>(n, config(), seed * 1000 + n));
            numbers_[id(n)] = n;
        }
    }

    // Each node starts, links to its ring neighbours and to two others, and reconciles with the seed.
    void boot(TimePoint now) {
        for (std::uint32_t n = 0; n < nodes_.size(); ++n)
            start_node(n, now + 10ms * n);
    }
    void start_node(std::uint32_t n, TimePoint now) {
        run_until(now);
        nodes_[n]->start(now);
        publish(n, now);
        if (n > 0) sync(n, 0, now);
        link(n, now);
    }
    void link(std::uint32_t n, TimePoint now) {
        Node& node = *nodes_[n];
        node.run([&] { node.directory.set_neighbors(neighbor_ids(n), now, node.out); });
        publish(n, now);
    }
    void sync(std::uint32_t a, std::uint32_t b, TimePoint now) {
        Node& x = *nodes_[a];
        Node& y = *nodes_[b];
        x.out.clear();
        y.out.clear();
        SyncSession from(x.directory, id(b), x.ledger);
        SyncSession to(y.directory, id(a), y.ledger);
        std::optional<wire::SyncTurn> turn = from.start();
        for (bool there = true; turn; there = !there) {
            auto step = there ? to.on_turn(*turn, now, y.out) : from.on_turn(*turn, now, x.out);
            ASSERT_TRUE(step.has_value());
            turn = std::move(step->reply);
        }
        publish(a, now);
        publish(b, now);
    }
    void kill(std::uint32_t victim, TimePoint now) {
        run_until(now);
        alive_[victim] = false;
        for (const std::uint32_t n : neighbors(victim))
            later(now + rng_.between(1700ms, 2700ms), n, victim);
    }
    void split(std::uint32_t first_of_b) {
        for (std::uint32_t n = 0; n < side_.size(); ++n)
            side_[n] = n < first_of_b ? 0 : 1;
    }
    void heal() { std::fill(side_.begin(), side_.end(), 0); }

    void run_until(TimePoint until) {
        while (true) {
            std::optional<TimePoint> next;
            if (!events_.empty()) next = events_.begin()->first;
            std::optional<std::uint32_t> timer;
            for (std::uint32_t n = 0; n < nodes_.size(); ++n) {
                const auto due = alive_[n] ? nodes_[n]->directory.next_deadline() : std::nullopt;
                if (due && (!next || *due < *next)) {
                    next = due;
                    timer = n;
                }
            }
            if (!next || *next > until) return;
            if (timer) {
                nodes_[*timer]->deadline(*next);
                publish(*timer, *next);
            } else {
                fire(events_.extract(events_.begin()).mapped(), *next);
            }
        }
    }

    [[nodiscard]] Node& operator[](std::uint32_t n) { return *nodes_[n]; }
    // True when every living node of a side knows exactly the living nodes of that side.
    [[nodiscard]] bool converged() const {
        for (std::uint32_t n = 0; n < nodes_.size(); ++n) {
            if (!alive_[n]) continue;
            for (std::uint32_t m = 0; m < nodes_.size(); ++m) {
                const bool should = alive_[m] && side_[m] == side_[n];
                if ((nodes_[n]->directory.find(id(m)) != nullptr) != should) return false;
            }
        }
        return true;
    }
    // The first of the given moments at which the mesh is converged.
    base::Duration time_to_converge(TimePoint from, base::Duration limit) {
        for (base::Duration passed = 0ms; passed <= limit; passed += 10ms) {
            run_until(from + passed);
            if (converged()) return passed;
        }
        return base::Duration::max();
    }
    [[nodiscard]] std::uint64_t total(std::uint64_t Counters::* counter) const {
        std::uint64_t sum = 0;
        for (const auto& node : nodes_)
            sum += node->directory.counters().*counter;
        return sum;
    }
    [[nodiscard]] std::uint64_t broadcasts() const { return letters_.size(); }
    [[nodiscard]] base::Rng& rng() { return rng_; }

private:
    struct Event {
        std::uint32_t to = 0;
        std::uint32_t from = 0;
        std::optional<std::size_t> letter;  // Index of what was broadcast. Absent: `to` finds `from` silent.
    };

    [[nodiscard]] std::vector<std::uint32_t> neighbors(std::uint32_t n) const {
        const auto size = static_cast<std::uint32_t>(nodes_.size());
        std::set<std::uint32_t> result{(n + 1) % size, (n + size - 1) % size, (n + 3) % size, (n + size - 3) % size};
        result.erase(n);
        return {result.begin(), result.end()};
    }
    [[nodiscard]] std::vector<EndpointId> neighbor_ids(std::uint32_t n) const {
        std::vector<EndpointId> ids;
        for (const std::uint32_t m : neighbors(n))
            ids.push_back(id(m));
        return ids;
    }
    void later(TimePoint when, std::uint32_t to, std::uint32_t from, std::optional<std::size_t> letter = std::nullopt) {
        events_.emplace(when, Event{to, from, letter});
    }
    void fire(const Event& event, TimePoint now) {
        if (!alive_[event.to] || side_[event.to] != side_[event.from]) return;
        Node& node = *nodes_[event.to];
        if (event.letter)
            node.hear(letters_[*event.letter], now, Source::gossip, event.from);
        else
            node.run([&] {
                node.directory.on_neighbor_silent(id(event.from), wire::AccusationReason::silent, now, node.out);
            });
        publish(event.to, now);
    }
    void publish(std::uint32_t from, TimePoint now) {
        for (auto& broadcast : pick<BroadcastSignedMessage>(nodes_[from]->out)) {
            letters_.push_back(std::move(broadcast.envelope));
            for (std::uint32_t to = 0; to < nodes_.size(); ++to)
                if (to != from) later(now + rng_.between(1ms, 40ms), to, from, letters_.size() - 1);
        }
        nodes_[from]->out.clear();
    }

    base::Rng rng_;
    std::vector<std::unique_ptr<Node>> nodes_;
    std::vector<bool> alive_;
    std::vector<int> side_;
    std::map<EndpointId, std::uint32_t> numbers_;
    std::multimap<TimePoint, Event> events_;
    std::vector<Bytes> letters_;
};

TEST(Cluster, NineNodesKnowEachOtherWithinASecondOfTheLastStart) {
    for (std::uint64_t seed = 0; seed < 10; ++seed) {
        Mesh mesh(9, seed);
        mesh.boot(at(0s));
        EXPECT_LE(mesh.time_to_converge(at(80ms), 1s), 250ms) << "seed " << seed;
    }
}

TEST(Cluster, TenIdleMinutesRemoveNobodyAndSayNoMoreThanRefreshes) {
    Mesh mesh(9, 1);
    mesh.boot(at(0s));
    mesh.run_until(at(10s));
    const std::uint64_t before = mesh.broadcasts();
    for (int second = 10; second <= 610; ++second) {
        mesh.run_until(at(1s * second));
        ASSERT_TRUE(mesh.converged()) << "at " << second << " s";
    }
    EXPECT_LE(mesh.broadcasts() - before, 9U * 71U);
    EXPECT_EQ(mesh.total(&Counters::died) + mesh.total(&Counters::stale), 0U);
}

TEST(Cluster, DeathIsKnownToAllSurvivorsWithinFiveSeconds) {
    base::Duration worst{};
    for (std::uint64_t seed = 0; seed < 25; ++seed) {
        Mesh mesh(9, seed);
        mesh.boot(at(0s));
        mesh.kill(static_cast<std::uint32_t>(mesh.rng().below(9)), at(20s));
        const base::Duration passed = mesh.time_to_converge(at(20s), 10s);
        EXPECT_LE(passed, 5s) << "seed " << seed;
        worst = std::max(worst, passed);
    }
    // style: allow log, because the figure is the point.
    std::printf("  worst of 25 kills: %lld ms\n", static_cast<long long>(worst / 1ms));
}

TEST(Cluster, AWronglyAccusedNodeRefutesAndLivesHoweverOftenALiarTries) {
    Mesh mesh(9, 3);
    mesh.boot(at(0s));
    mesh.run_until(at(10s));
    for (int i = 0; i < 100; ++i) {
        const TimePoint now = at(10s + 300ms * i);
        mesh.run_until(now);
        const std::uint64_t sequence = mesh[4].directory.sequence().value;
        const auto phase = i % 2 == 0 ? wire::AccusationPhase::suspected : wire::AccusationPhase::confirmed;
        for (std::uint32_t n = 0; n < 9; ++n)
            mesh[n].hear(signed_accusation(1, id(4), sequence, phase), now);
        ASSERT_TRUE(mesh.converged()) << i;
    }
    mesh.run_until(at(60s));
    EXPECT_TRUE(mesh.converged());
    EXPECT_EQ(mesh.total(&Counters::died), 0U);
    EXPECT_GT(mesh[4].directory.counters().refutations, 10U);
}

TEST(Cluster, HalvesForgetEachOtherAndOneLinkBringsThemTogether) {
    Mesh mesh(18, 5);
    mesh.boot(at(0s));
    mesh.run_until(at(10s));
    ASSERT_TRUE(mesh.converged());
    mesh.split(9);
    mesh.run_until(at(100s));
    ASSERT_TRUE(mesh.converged());
    mesh.heal();
    ASSERT_FALSE(mesh.converged());
    const std::uint64_t before = mesh.total(&Counters::forwarded);
    mesh.sync(2, 12, at(100s));
    EXPECT_LE(mesh.time_to_converge(at(100s), 2s), 500ms);
    EXPECT_EQ(mesh.total(&Counters::forwarded) - before, 18U);  // Each node once, into the half that did not know it.
}

TEST(Cluster, AShortSplitLeavesTombstonesThatDoNotKeepTheLivingOut) {
    Mesh mesh(18, 6);
    mesh.boot(at(0s));
    mesh.run_until(at(10s));
    mesh.split(9);
    mesh.run_until(at(45s));  // Everybody has gone stale across, and is still buried.
    ASSERT_TRUE(mesh.converged());
    mesh.heal();
    mesh.sync(2, 12, at(45s));
    EXPECT_LE(mesh.time_to_converge(at(45s), 11s), 10s);
}

}  // namespace
}  // namespace grapevine::directory
