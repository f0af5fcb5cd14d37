#pragma once

// A test fixture: a resolver with fake members and routes, and the effects of its last input.

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.hpp"
#include "services/fabric/core/fabric_testing.hpp"
#include "services/fabric/core/resolver.hpp"

namespace grapevine::fabric::testing {

// Members by type; a lookup finds those whose id begins with the digits.
struct FakeMembers : Members {
    std::string mesh = "mesh1";
    std::map<std::string, std::vector<std::uint32_t>> of_type;
    std::uint64_t sequence = 10;
    base::Duration age = 1s;
    std::uint64_t lookups = 0;
    Lookup lookup(const wire::NameParts& name, TimePoint now) override;
};

struct FakeRoutes : Routes {
    bool duty = true;
    std::vector<wire::EndpointAddr> own;
    std::map<std::string, std::vector<Side>, std::less<>> meshes;
    std::map<std::string, EndpointId, std::less<>> closed_by;
    std::vector<std::string> used;
    [[nodiscard]] bool on_duty() const override { return duty; }
    [[nodiscard]] std::vector<wire::EndpointAddr> siblings() const override { return own; }
    std::vector<Side> route(std::string_view mesh, TimePoint now) override;
    [[nodiscard]] Authorities authorities(std::string_view mesh) const override;
};

inline ResolverConfig resolver_config() {
    ResolverConfig c;
    c.mesh = "mesh1";
    return c;
}

// Key number 1, of mesh1.
struct Asker {
    explicit Asker(ResolverConfig c = resolver_config(), std::uint64_t seed = 1)
        : rng(seed), resolver(std::move(c), id(1), members, routes, rng) {}

    void ask(std::uint64_t query, const std::string& name, TimePoint now, base::Duration time = 10s) {
        out.clear();
        resolver.ask(QueryId{query}, name, now + time, now, out);
    }
    void serve(std::uint32_t peer, std::uint64_t ref, const std::string& name, std::uint8_t hops, TimePoint now) {
        out.clear();
        resolver.on_query(id(peer), AskRef{ref}, name, hops, now, out);
    }
    void answer(TryId to, const wire::Resolved& resolved, TimePoint now) {
        out.clear();
        resolver.on_answer(to, resolved, now, out);
    }
    void fail(TryId to, TimePoint now) {
        out.clear();
        resolver.on_failed(to, now, out);
    }
    void run_until(TimePoint until);

    [[nodiscard]] std::vector<SendQuery> sent() const { return pick<SendQuery>(out); }
    [[nodiscard]] std::vector<Done> done() const { return pick<Done>(out); }
    // The only one asked by the last input.
    [[nodiscard]] SendQuery only_sent() const;
    // The only outcome of the last input.
    [[nodiscard]] Outcome only_outcome() const;

    FakeMembers members;
    FakeRoutes routes;
    base::Rng rng;
    Resolver resolver;
    ResolverEffects out;
};

// A gateway of mesh1 that knows mesh2 by one side of three gateways.
struct OnDuty : Asker {
    explicit OnDuty(ResolverConfig c = resolver_config(), std::uint64_t seed = 1) : Asker(std::move(c), seed) {
        routes.meshes["mesh2"] = {Side{addrs({20, 21, 22})}};
        members.of_type["broker"] = {5, 6};
    }
};
// "found", with the digests of these nodes.
wire::Resolved found(const std::string& mesh, const std::string& type, const std::vector<std::uint32_t>& nodes,
                     std::uint64_t sequence = 10, std::uint32_t age_ms = 1000);
inline wire::Resolved nothing(wire::ResolveCode code, std::string text = {}) {
    return {code, {}, std::move(text)};
}

// Ids of the candidates, in order.
std::vector<EndpointId> ids_of(const Outcome& outcome);
std::vector<EndpointId> sorted_ids(const std::vector<std::uint32_t>& numbers);

}  // namespace grapevine::fabric::testing
