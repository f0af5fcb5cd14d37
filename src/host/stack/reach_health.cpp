#include "host/stack/reach_health.hpp"

#include <algorithm>
#include <utility>

#include "base/encoding.hpp"
#include "host/stack/services.hpp"
#include "kernel/wire/names.hpp"
#include "net/paths/likelihood.hpp"
#include "net/quic/flight_limit.hpp"
#include "services/delivery/health_codes.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::stack {

namespace {

std::string words_for(delivery::Ending ending) {
    using enum delivery::Ending;
    switch (ending) {
        case unknown_mesh:
            return "no gateway of that mesh is known: the mesh is down, or a firewall separates the gateways; check "
                   "their health";
        case no_such_node:
            return "no such node is known: it does not run, or a firewall or a broken network cuts it off";
        case ambiguous: return "the name matches several nodes";
        case refused:
            return "the receiver has no handler, or does not admit this node: to reach another mesh that is closed, "
                   "this node and the gateways of its mesh need visitors' tickets";
        case peer_busy: return "the receiver is too busy";
        case in_doubt: return "the receiver stopped or restarted before it answered";
        case unreachable:
            return "neither the receiver nor a gateway that knows it answers: they are down, or a firewall is in "
                   "between";
        default: return "no answer came in time: the receiver is slow, or it or a gateway cannot be reached";
    }
}

// Returns the likely reason why messages to a name fail: the obstacle to reaching the receiver, or to reaching a node
// that matches the name. If none is known, says how the last message ended.
std::string likely_cause(const Stack& stack, const services::FailingName& failing, base::TimePoint now) {
    if (wire::split_service(failing.name).service) {
        if (failing.ending == delivery::Ending::no_such_node) return "no known node offers the service";
        if (!failing.text.empty()) return base::printable(failing.text, wire::kOutcomeTextMax);
    }
    Why why = stack.why(failing.name, now);
    if (!why.fits.empty()) why = stack.why(why.fits.front().hex(), now);
    std::string obstacle = is_relayed(why.obstacle.kind) ? "" : text_of(why.obstacle);
    if (!obstacle.empty()) return obstacle;
    for (const WhyConnection& connection : why.connections)
        if (failing.ending == delivery::Ending::deadline && connection.seen.up &&
            connection.rtt > quic::kFlightQueueing)
            return "a round trip takes " + std::to_string(connection.rtt / std::chrono::milliseconds(1)) +
                   " ms, so the path is slow or full: large messages need a longer timeout";
    return words_for(failing.ending);
}

// Returns why this node seems unreachable, or an empty string if there is no evidence of that.
std::string why_unreachable(const Stack& stack, base::TimePoint now) {
    const node::Node& node = stack.node();
    const node::KnownRelays& known = node.known_relays();
    const node::KnownRelay* served = nullptr;
    for (const node::KnownRelay& relay : known.relays)
        if (relay.server == stack.id() && (served == nullptr || relay.users > served->users)) served = &relay;
    if (served != nullptr && served->users == 1 && known.members_without > 0)
        return "no member reaches the relay that this node serves at " + served->url.text +
               ": allow incoming TCP on that port, or set the public address with --advertise";
    if (!node.observed().is_seen_from_outside() || !node.observed().is_behind_nat()) return {};
    std::vector<base::SocketAddr> inner, outer;
    for (const wire::TransportAddr& addr : node.announced()) {
        const auto* direct = std::get_if<base::SocketAddr>(&addr);
        if (direct == nullptr || direct->family == base::IpFamily::v6) return {};
        (paths::is_private(*direct) ? inner : outer).push_back(*direct);
    }
    if (inner.empty()) return {};  // Not behind a NAT. A peer may be reporting a former clone's address.

    // If the outer port equals the inner one, the router may well be forwarding it.
    const auto keeps_port = [&](const auto& addr) {
        return std::ranges::count(inner, addr.port, &base::SocketAddr::port) > 0;
    };
    if (std::ranges::any_of(outer, keeps_port) || stack.services()->lookup.meshes(now).empty()) return {};
    return "other meshes cannot connect to this gateway: it is behind a NAT that changes its port, and has "
           "no relay; " +
           std::string(kServeRelay);
}

}  // namespace

void ReachHealth::check(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now) {
    judge_deliveries(stack, board, now);
    judge_reachable(stack, board, now);
}

void ReachHealth::judge_deliveries(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now) {
    std::vector<services::FailingName> failing = stack.services()->delivery.failing(now);
    if (failing.size() > kNamesShown) failing.resize(kNamesShown);
    auto before = std::exchange(told_, {});
    for (const services::FailingName& one : failing) {
        const std::string name = base::printable(one.name);
        const auto told = before.extract(name);
        told_[name] = one.failures;
        if (!told.empty() && told.mapped() == one.failures) continue;
        board.raise(services::kDeliveryFailing, name,
                    "the last " + std::to_string(one.failures) + " messages to " + name +
                        " have failed: " + likely_cause(stack, one, now),
                    one.first);
    }
    for (const auto& [name, failures] : before)
        board.clear(services::kDeliveryFailing, name);
}

void ReachHealth::judge_reachable(const Stack& stack, telemetry::HealthBoard& board, base::TimePoint now) {
    std::string why = why_unreachable(stack, now);
    if (why.empty()) {
        if (std::exchange(unreachable_since_, std::nullopt)) board.clear(telemetry::kNotReachable);
        return;
    }
    if (!unreachable_since_) unreachable_since_ = now;
    if (now - *unreachable_since_ >= kUnreachableGrace)
        board.raise(telemetry::kNotReachable, {}, std::move(why), *unreachable_since_);
}

}  // namespace grapevine::stack
