#include "tools/commands/chaos/fault_requests.hpp"

#include <algorithm>

#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>

namespace grapevine::apps {

namespace {

using boost::json::object;
using boost::json::serialize;
using chaos::Parameter;
using chaos::Primitive;

constexpr std::int64_t kFlapCycles = 10'000;  // The most that a node accepts. The fault is reverted sooner.
constexpr std::int64_t kSeed = 1;             // The same packets are lost each time.

std::string id_of(const std::string& name, const std::vector<Known>& everybody) {
    const auto it = std::ranges::find(everybody, name, &Known::name);
    return it == everybody.end() ? std::string() : it->id;
}

std::string supervise(std::string_view op, const std::vector<std::string>& nodes) {
    return serialize(
        object{{"op", op}, {"nodes", boost::json::array(nodes.begin(), nodes.end())}, {"while_connected", true}});
}

object packets(const boost::json::array& peers, object what) {
    what["op"] = "fault";
    if (!peers.empty()) what["peers"] = peers;
    what["seed"] = kSeed;
    return what;
}

}  // namespace

FaultRequests requests_for(const chaos::Fault& fault, const std::vector<Known>& everybody,
                           const std::function<std::string(const std::string& relay)>& server_of) {
    FaultRequests out;
    const auto at_targets = [&](const object& request) {
        for (const std::string& target : fault.targets)
            out.nodes.push_back({target, serialize(request)});
    };
    // A link fault is injected only at the first node, which sees the traffic in both directions.
    const auto between = [&](object what) {
        if (fault.targets.size() < 2) return;
        out.nodes.push_back(
            {fault.targets[0],
             serialize(packets({boost::json::string(id_of(fault.targets[1], everybody))}, std::move(what)))});
    };
    switch (fault.primitive) {
        case Primitive::kill_node:
        case Primitive::burst_kill: out.supervisor = {supervise("kill", fault.targets)}; break;
        case Primitive::restart_node:
            out.supervisor = {supervise("kill", fault.targets)};
            out.ends_at_once = true;
            break;
        case Primitive::wedge_node: out.supervisor = {supervise("wedge", fault.targets)}; break;
        case Primitive::disk_full: at_targets({{"op", "fault"}, {"disk_full", true}}); break;
        case Primitive::partition_pair: between({{"loss", 1.0}}); break;
        case Primitive::partition_subset: {
            boost::json::array others;
            for (const Known& node : everybody)
                if (std::ranges::count(fault.targets, node.name) == 0) others.emplace_back(node.id);
            at_targets(packets(others, {{"loss", 1.0}}));
            break;
        }
        case Primitive::flap_link:
            between({{"loss", 1.0},
                     {"cycles", kFlapCycles},
                     {"down_ms", fault.value(Parameter::down)},
                     {"up_ms", fault.value(Parameter::up)}});
            break;
        case Primitive::firewall_inbound: at_targets(packets({}, {{"loss", 1.0}, {"direction", "in"}})); break;
        case Primitive::clock_skew:
            at_targets({{"op", "fault"}, {"clock_skew_ms", fault.value(Parameter::offset)}});
            break;
        case Primitive::nat_shift: at_targets({{"op", "fault"}, {"nat_shift", true}}); break;
        case Primitive::slow_link: between({{"delay_ms", fault.value(Parameter::delay)}}); break;
        case Primitive::lossy_link: between({{"loss", static_cast<double>(fault.value(Parameter::loss)) / 100}}); break;
        case Primitive::relay_killed:
        case Primitive::relay_drops:
            for (const std::string& relay : fault.targets)
                out.nodes.push_back(
                    {server_of(relay),
                     serialize(object{{"op", "fault"},
                                      {"relay", fault.primitive == Primitive::relay_killed ? "shut" : "drop"}})});
            break;
        case Primitive::count_: break;
    }
    return out;
}

}  // namespace grapevine::apps
