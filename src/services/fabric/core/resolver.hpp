#pragma once

// Resolves "mesh.type" and "mesh.type.digits" to digests, for this node and for peers. It answers from the own
// directory, from a cache, or by asking gateways. A *sibling* is a gateway on duty (duty.hpp) of the own mesh.
//
// Rules
//  1. A name in the own mesh is answered from the directory at once. A bare id is not resolved here.
//  2. A name in another mesh is answered from the cache. Otherwise a node on duty asks that mesh's gateways, and any
//     other node asks a sibling.
//  3. A query to a sibling has a hop limit of two, and one to the target mesh a limit of one. So a query passes at most
//     two gateways, and cannot loop. A peer's query never waits for one that we sent to a sibling, because two siblings
//     could deadlock.
//  4. Only a node on duty resolves the names of other meshes for peers.
//  5. If the target mesh is partitioned, up to sides_max sides are asked at once. In each, up to tries_per_side
//     gateways are tried in turn, until one finds something within per_try. The first is random, to spread the load.
//     Gateways that recently lied or were silent come last.
//  6. Once one side has found something, the others are awaited for at most `gathering`.
//  7. Answers are validated (answer_check.hpp). An invalid one is counted by cause, and its sender is reported.
//  8. Concurrent queries for a name share one lookup. Each has exactly one outcome by its own deadline: what is known
//     by then, or else `deadline`.
//  9. Answers are cached (answer_cache.hpp), and returned with their age. Peers have their own caches, so one that asks
//     again needs fresh data. Peers therefore get a cached answer only if it is younger than `shared`.
// 10. If no gateway answers, this node's own queries get a stale answer. A restart of all gateways must not make
//     running nodes unreachable.
//
// The bounds are in ResolverConfig, and each has a counter. A query over a bound or a rate limit is answered as busy.
// Members, Routes, the Rng and the objects in the configuration must outlive the resolver.

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/rng.hpp"
#include "base/time.hpp"
#include "base/token_bucket.hpp"
#include "services/fabric/core/answer_cache.hpp"
#include "services/fabric/core/answer_check.hpp"
#include "services/fabric/core/flight.hpp"
#include "services/fabric/core/lru.hpp"
#include "services/fabric/core/query.hpp"
#include "services/fabric/core/routes.hpp"

namespace grapevine::fabric {

class Resolver {
public:
    Resolver(ResolverConfig config, const base::EndpointId& self, Members& members, Routes& routes, base::Rng& rng);
    Resolver(const Resolver&) = delete;
    Resolver& operator=(const Resolver&) = delete;

    // Starts a lookup. Exactly one Done follows, at once or by `deadline`.
    void ask(QueryId query, std::string_view name, base::TimePoint deadline, base::TimePoint now, ResolverEffects& out);
    // Like ask(), but looks up a node that does not respond at its cached address. Returns false, and emits no Done, if
    // no cached answer lists the node.
    bool ask_again(QueryId query, const base::EndpointId& id, base::TimePoint deadline, base::TimePoint now,
                   ResolverEffects& out);
    // Cancels the query. No Done follows.
    void cancel(QueryId query, base::TimePoint now, ResolverEffects& out);

    // Ends every query with its results so far. Called when the node leaves.
    void end_all(base::TimePoint now, ResolverEffects& out);

    // Handles a peer's query. Exactly one Answer follows, unless on_asker_gone() is called first.
    void on_query(const base::EndpointId& peer, AskRef ref, std::string_view name, std::uint8_t hops,
                  base::TimePoint now, ResolverEffects& out);
    void on_asker_gone(const base::EndpointId& peer, AskRef ref, base::TimePoint now, ResolverEffects& out);

    // Handles the response to a SendQuery.
    void on_answer(TryId id, const wire::Resolved& resolved, base::TimePoint now, ResolverEffects& out);
    // Call when a gateway refuses to admit this node. on_failed() must follow for each query sent to it.
    void on_refused(const base::EndpointId& gateway);
    void on_failed(TryId id, base::TimePoint now, ResolverEffects& out);

    // Reports a node as unreachable, so that cached answers that list it are refreshed.
    void forget(const base::EndpointId& id) { cache_.forget(id); }
    // Clears the cache, for when the authorities that validated its answers have changed.
    void forget_all() { cache_.clear(); }

    void on_deadline(base::TimePoint now, ResolverEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    // What is cached, sorted by name.
    [[nodiscard]] std::vector<CacheRow> cache(base::TimePoint now) const { return cache_.rows(now); }
    [[nodiscard]] std::size_t in_flight() const { return flights_.size(); }
    [[nodiscard]] ResolverCounters counters() const;

private:
    struct Plan {
        std::vector<Walk> walks;
        std::uint8_t hops = 0;
    };

    void answer_locally(const Waiter& waiter, const wire::NameParts& name, base::TimePoint now, ResolverEffects& out);
    void tell(const Waiter& waiter, const Outcome& outcome, ResolverEffects& out);
    void tell(const Waiter& waiter, LookupStatus verdict, std::string text, ResolverEffects& out);
    void tell_best(const Waiter& waiter, const std::string& name, const Outcome& outcome, base::TimePoint now,
                   ResolverEffects& out);
    [[nodiscard]] bool too_often(const base::EndpointId& peer, base::TimePoint now);

    [[nodiscard]] Plan plan_for(const Waiter& waiter, std::string_view mesh, base::TimePoint now);
    [[nodiscard]] Walk walk_over(std::vector<wire::EndpointAddr> gateways, base::TimePoint now);
    [[nodiscard]] bool is_doubted(const base::EndpointId& gateway, base::TimePoint now) const;
    void doubt(const base::EndpointId& gateway, base::Duration duration, base::TimePoint now);

    [[nodiscard]] Outcome without_gateways(base::TimePoint now) const;
    void join(Waiter waiter, std::string_view name, const wire::NameParts& parts, base::TimePoint now,
              ResolverEffects& out);
    void step(const FlightKey& key, base::TimePoint now, ResolverEffects& out);
    void advance(const FlightKey& key, Flight& flight, base::TimePoint now, ResolverEffects& out);
    void ask_next(const FlightKey& key, Flight& flight, Walk& walk, base::TimePoint now, ResolverEffects& out);
    void end_overdue(Flight& flight, Walk& walk, base::TimePoint now, ResolverEffects& out);
    void take_answer(const FlightKey& key, Flight& flight, Walk& walk, const base::EndpointId& gateway,
                     const wire::Resolved& resolved, base::TimePoint now, ResolverEffects& out);
    void conclude(const FlightKey& key, Flight& flight, base::TimePoint now, ResolverEffects& out);
    void expire_waiters(const FlightKey& key, Flight& flight, base::TimePoint now, ResolverEffects& out);
    void drop_open(Walk& walk, ResolverEffects& out);
    void remove(const FlightKey& key, ResolverEffects& out);
    template <typename Matches>
    void drop_waiters(Matches matches, base::TimePoint now, ResolverEffects& out);

    ResolverConfig config_;
    base::EndpointId self_;
    Members& members_;
    Routes& routes_;
    base::Rng& rng_;
    AnswerCheck check_;
    AnswerCache cache_;
    std::map<FlightKey, Flight> flights_;
    std::set<std::pair<base::TimePoint, FlightKey>> due_;
    std::map<TryId, FlightKey> tries_;
    std::uint64_t last_try_ = 0;
    Lru<base::EndpointId, base::TimePoint> doubted_;  // Gateways to ask last, and until when.
    Lru<base::EndpointId, base::TokenBucket> askers_;
    base::TokenBucket all_askers_;
    std::optional<base::TimePoint> had_siblings_;  // When a lookup last had a sibling available.
    ResolverCounters counters_;
};

}  // namespace grapevine::fabric
