// Operations of a workload: queries, views, watching, load, tickets.

#include <algorithm>

#include "base/units.hpp"
#include "host/stack/services.hpp"
#include "tools/sim/workload_operations_impl.hpp"

namespace grapevine::sim::operation {

namespace {

using namespace std::chrono_literals;

constexpr base::Duration kPingDeadline = 5s;  // As stack.hpp says.

// Excludes nodes whose clock is far ahead, because they rightly refuse a new ticket as expired.
bool takes_tickets_by_hand(Workload& w, std::size_t node) {
    return w.member(node).mesh == "mesh2" && !w.has(Feature::tokens) &&
           w.world().spec(node).clock_skew < std::chrono::days(100);
}

}  // namespace

std::string ask(Workload& w, std::size_t node, base::Rng& rng) {
    const std::string name = w.random_name(node, rng);
    const base::TimePoint deadline = w.now() + rng.between(50ms, 6s);
    const auto query = w.stack(node).services()->lookup.ask(name, deadline, w.now());
    w.judge().begin(Promise::query, w.life(node), query.value, deadline, name);
    return name;
}

std::string ping(Workload& w, std::size_t node, base::Rng& rng) {
    const std::size_t other = rng.index(w.size());
    const auto request = w.stack(node).ping(w.world().id(other), w.now());
    w.judge().begin(Promise::ping, w.life(node), request.value, w.now() + kPingDeadline,
                    "to node " + std::to_string(other));
    return "node " + std::to_string(other);
}

// Calls the read-only APIs and checks their invariants.
std::string look(Workload& w, std::size_t node, base::Rng& rng) {
    stack::Stack& stack = w.stack(node);
    const base::TimePoint now = w.now();
    const std::string who = to_text(w.life(node));
    const auto expect = [&](bool holds, std::string_view what) {
        if (!holds) w.judge().find(who + ": " + std::string(what));
    };
    const auto own = stack.node().resolve(stack.node().own_name());
    expect(own && *own == stack.id(), "its own name resolves to another node");
    expect(stack.node().name_of(stack.id()) == stack.node().own_name(), "it has two names");
    expect(stack.why(stack.node().own_name(), now).acquaintance == stack::Acquaintance::self,
           "it does not know itself");
    const auto rows = stack.node().directory(now);
    expect(std::any_of(rows.begin(), rows.end(), [&](const auto& row) { return row.id == stack.id(); }),
           "it is not in its own directory");
    for (const auto& row : rows)
        expect(row.mesh == w.member(node).mesh, "its directory holds a node of another mesh");
    for (const auto& row : stack.neighbors(now))
        expect(row.id != stack.id(), "it is its own neighbour");
    for (const auto& row : stack.services()->watch.watched(w.member(node).mesh == "mesh1" ? "mesh2" : "mesh1", now))
        expect(row.mesh != w.member(node).mesh, "it watches its own mesh as another one");
    const std::vector<std::string> meshes = w.meshes();
    const bool was_attacked = w.world().size() > w.size();  // Anybody may found a mesh in an open fabric.
    for (const std::string& mesh : stack.services()->watch.known_meshes())
        expect(was_attacked || std::find(meshes.begin(), meshes.end(), mesh) != meshes.end(),
               "it knows a mesh that does not exist");
    for (const auto& known : stack.known_peers(now).members)
        expect(known.addr.id != stack.id(), "it keeps itself among the peers to look for");
    for (const auto& seed : stack.seeds(now))
        expect(seed.id != stack.id(), "it is its own seed");
    for (const auto& id : stack.cut_off(now))
        expect(id != stack.id(), "it lists itself as unreachable");
    (void)stack.turned_away();
    (void)stack.node().health().overload(now);
    expect(stack.node().members_of_type("gateway") <= rows.size(), "it has more gateways than members");
    expect(!stack.has_neighbor() || !stack.neighbors(now).empty(), "it has a neighbour that it does not list");
    (void)stack.udp();
    expect(stack.traffic().upkeep().handshakes <= w.world().counter(node, "quic.handshakes_started"),
           "it counts handshakes twice");
    expect(w.member(node).was_cloned || !stack.duplicate_key(now), "it reports a duplicate key, but was never cloned");
    (void)stack.node().lost_members(now);
    (void)stack.why(w.random_name(node, rng), now);
    (void)stack.services()->lookup.meshes(now);
    (void)stack.services()->lookup.cache(now);
    (void)stack.services()->watch.sources();
    expect(!stack.named_counters().empty() && !stack.metrics(now).empty(), "it has no counters or no metrics");
    // Attacks cause legitimate alarms about connections; the world checks all other alarms.
    expect(was_attacked || stack.leak_limits().broken() == 0, "it exceeded a leak limit");
    expect(w.world().counter(node, "delivery.handed_over") == w.app(node).handed,
           "its counters disagree with the number of messages that its handlers got");
    return std::to_string(rows.size()) + " members";
}

std::string watch(Workload& w, std::size_t node, base::Rng& rng) {
    const std::string mesh = rng.chance(0.1) ? "mesh9" : w.member(node).mesh == "mesh1" ? "mesh2" : "mesh1";
    const bool list = rng.chance(0.3);
    services::Watch& watches = w.stack(node).services()->watch;
    const auto status = list            ? watches.watch_meshes(w.now())
                        : node % 3 == 0 ? watches.lease(mesh, w.now())
                                        : watches.watch(mesh, w.now());
    if (!status) w.judge().find(to_text(w.life(node)) + " may not watch " + mesh + ": " + status.error().message);
    return list ? "the list of meshes" : mesh;
}

std::string unwatch(Workload& w, std::size_t node, base::Rng& rng) {
    const std::string mesh = w.member(node).mesh == "mesh1" ? "mesh2" : "mesh1";
    const bool list = rng.chance(0.3);
    if (list)
        w.stack(node).services()->watch.unwatch_meshes(w.now());
    else
        w.stack(node).services()->watch.unwatch(mesh, w.now());
    return list ? "the list of meshes" : mesh;
}

std::string set_load(Workload& w, std::size_t node, base::Rng& rng) {
    const wire::Load load{static_cast<std::uint32_t>(rng.below(2000)), static_cast<std::uint32_t>(rng.below(100'000)),
                          rng.chance(0.5) ? 1000U : 0U, 0};
    w.stack(node).set_load(load, w.now());
    return std::to_string(load.cpu_millicores) + " millicores";
}

std::string renew_ticket(Workload& w, std::size_t node, base::Rng&) {
    if (!takes_tickets_by_hand(w, node)) return "";
    w.renew_ticket(node);
    return "serial " + std::to_string(w.member(node).serial);
}

// Revokes a superseded ticket, which must not expel anyone.
std::string revoke(Workload& w, std::size_t node, base::Rng&) {
    if (!takes_tickets_by_hand(w, node)) return "";
    const std::uint64_t old = w.member(node).serial;
    w.renew_ticket(node);
    const base::Bytes record = w.revocation(node, old);
    (void)w.stack(node).services()->records.publish(record, w.now());  // Its disk may be full.
    if (!w.stack(node).services()->admission.state().gatekeeper().records().has(record))
        w.judge().find(to_text(w.life(node)) + " did not take a revocation");
    return "serial " + std::to_string(old);
}

// Temporarily trusts a second authority, as during rotation. It has signed no ticket, so no node may be expelled,
// although it removes this one. That removal must outlast the trust.
std::string trust(Workload& w, std::size_t node, base::Rng& rng) {
    if (!takes_tickets_by_hand(w, node)) return "";
    const base::SecretKey key = *base::SecretKey::from_seed(base::Bytes(32, 201));
    const base::EndpointId second = key.id();
    const auto expect = [&w, node](bool holds, std::string_view what) {
        if (!holds) w.judge().find(to_text(w.life(node)) + ": " + std::string(what));
    };
    expect(w.stack(node).services()->admission.trust(second, w.now()).has_value(),
           "it may not trust a second authority");
    expect(w.stack(node).services()->admission.view().second_authority == second,
           "it does not report its second authority");
    expect(w.stack(node).services()->admission.members_by(second).empty(),
           "a member is admitted by an authority that signed no ticket");
    const wire::Removal removal{w.stack(node).id(), kWallClockStart, true};
    const base::Bytes record = wire::sign_record(key, {"mesh2", wire::kExpiryMax, {}, removal})->envelope;
    (void)w.stack(node).services()->records.publish(record, w.now());  // Its disk may be full.
    w.later(rng.between(100ms, 10s), node, [&w, node, second, record, expect] {
        expect(w.stack(node).services()->admission.distrust(second, w.now()).has_value(),
               "it may not distrust its second authority");
        expect(!w.stack(node).services()->admission.view().second_authority, "it still trusts its second authority");
        expect(w.stack(node).services()->admission.state().gatekeeper().former_records().has(record),
               "it has dropped a removal by its former authority");
    });
    return "a second authority";
}

}  // namespace grapevine::sim::operation
