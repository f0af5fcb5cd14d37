// What a directory does in an idle minute, by the size of its mesh: it chooses a random member and compares with it,
// and another one compares with it.

#include <benchmark/benchmark.h>

#include "base/assert.hpp"
#include "kernel/directory/directory_testing.hpp"
#include "kernel/directory/reconcile.hpp"

namespace {

using namespace grapevine;
using namespace grapevine::directory;
using namespace grapevine::directory::testing;

// The members form a ring. The first two have directories.
struct Ring {
    explicit Ring(std::uint32_t size) {
        std::vector<EndpointId> ids;
        for (std::uint32_t n = 0; n < size; ++n)
            ids.push_back(id(n));
        for (std::uint32_t n = 0; n < size; ++n) {
            wire::Digest said = digest(1);
            said.upkeep = wire::Upkeep::by_links;
            said.neighbors = {ids[(n + size - 1) % size], ids[(n + 1) % size]};
            std::ranges::sort(said.neighbors);
            Bytes envelope = wire::sign(key(n), said).envelope;
            if (n < 2) {
                Node& node = n == 0 ? one : other;
                node.directory.set_neighbors(said.neighbors, now, node.out);
                node.start();
                envelope = node.directory.find(ids[n])->envelope();
            }
            for (Node* node : {&one, &other})
                node->hear(envelope, now);
        }
    }

    static Config by_links() {
        Config c = config();
        c.upkeep = wire::Upkeep::by_links;
        return c;
    }

    // Until the first has probed a member, for which the second stands in. Returns the bytes of both.
    std::size_t probe() {
        std::vector<ProbeMember> probes;
        while (probes.empty()) {
            one.deadline(now = *one.directory.next_deadline());
            probes = pick<ProbeMember>(one.out);
        }
        (void)one.directory.on_member_answered(probes.front().id);
        SyncSession asking(one.directory, other.directory.self(), one.ledger);
        SyncSession answering(other.directory, one.directory.self(), other.ledger);
        const wire::SyncTurn question = asking.start();
        const SyncStep answer = answering.on_turn(question, now, other.out).value();
        GRAPEVINE_ASSERT(answer.done && answer.reply->signed_messages.empty(), "the directories are equal");
        return wire::encode(wire::MeshFrame(question)).size() + wire::encode(wire::MeshFrame(*answer.reply)).size();
    }

    TimePoint now = at(0s);
    Node one{0, by_links()};
    Node other{1, by_links()};
};

void idle_minute(benchmark::State& state) {
    Ring ring(static_cast<std::uint32_t>(state.range(0)));
    std::size_t bytes = ring.probe();
    for ([[maybe_unused]] auto _ : state)
        bytes = ring.probe();
    state.counters["bytes"] = static_cast<double>(bytes);
    state.counters["members"] = static_cast<double>(ring.one.directory.size());
    state.counters["surveys"] = static_cast<double>(ring.one.directory.counters().surveys);
}
BENCHMARK(idle_minute)->RangeMultiplier(10)->Range(10, 10'000)->Iterations(2000)->Unit(benchmark::kMicrosecond);

}  // namespace
