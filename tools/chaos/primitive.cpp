#include "tools/chaos/primitive.hpp"

#include <algorithm>
#include <string>

#include "base/encoding.hpp"
#include "base/parsing.hpp"

namespace grapevine::chaos {

namespace {

using namespace std::chrono_literals;

constexpr std::int64_t kDay = 86'400'000;

constexpr ParameterSpec kCount{Parameter::count, Unit::number, 3, 2, 64};
constexpr ParameterSpec kSubset{Parameter::count, Unit::number, 2, 1, 64};
constexpr ParameterSpec kDelay{Parameter::delay, Unit::milliseconds, 250, 20, 5000};
constexpr ParameterSpec kLoss{Parameter::loss, Unit::percent, 30, 10, 90};
constexpr ParameterSpec kUp{Parameter::up, Unit::milliseconds, 500, 100, 2000};
constexpr ParameterSpec kDown{Parameter::down, Unit::milliseconds, 500, 200, 2000};
constexpr ParameterSpec kOffset{Parameter::offset, Unit::milliseconds, 3'600'000, -kDay, kDay};

constexpr std::string_view kAccused =
    "neighbours accuse a silent node after 1.2 s, and it dies 1 to 2.5 s later unless it answers";
constexpr std::string_view kStale =
    "a node without a neighbour on the other side learns of it by the staleness window, 30 s";
constexpr std::string_view kBack = "a node that starts or resumes finds its mesh within seconds";
constexpr std::string_view kReconciled = "seeds are tried at least every 30 s, then directories are compared";
constexpr std::string_view kAsked = "several answers are needed to tell a bad link from a busy node";
constexpr std::string_view kAtOnce = "no state was lost, so nothing has to recover";

constexpr std::array<PrimitiveSpec, kPrimitives> kTable{{
    {Primitive::kill_node,
     "kill-node",
     "the process ends without a goodbye; afterwards it is started again",
     TargetKind::node,
     1,
     {},
     Observers::others,
     Evidence::gone,
     {6s, kAccused},
     {15s, kBack}},
    {Primitive::restart_node,
     "restart-node",
     "the process ends without a goodbye and starts again at once",
     TargetKind::node,
     1,
     {},
     Observers::others,
     Evidence::restarted,
     {6s, kBack},
     {15s, kBack}},
    {Primitive::burst_kill,
     "burst-kill",
     "several processes end at the same instant",
     TargetKind::node,
     0,
     {kCount},
     Observers::others,
     Evidence::gone,
     {12s, "survivors suspect their own network for 5 s when most neighbours are silent"},
     {15s, kBack}},
    {Primitive::wedge_node,
     "wedge-node",
     "the process is stopped, keeps its sockets, and goes on afterwards",
     TargetKind::node,
     1,
     {},
     Observers::others,
     Evidence::gone,
     {6s, kAccused},
     {35s, kReconciled}},
    {Primitive::disk_full,
     "disk-full",
     "nothing can be written to the node's data directory",
     TargetKind::node,
     1,
     {},
     Observers::target,
     Evidence::issue,
     {90s, "a node writes its files at most once a minute"},
     {90s, "it tries again every minute"}},
    {Primitive::partition_pair,
     "partition-pair",
     "no packet passes between two nodes",
     TargetKind::node,
     2,
     {},
     Observers::ends,
     Evidence::unreachable,
     {10s, kAsked},
     {35s, kReconciled}},
    {Primitive::partition_subset,
     "partition-subset",
     "no packet passes between some nodes and all others",
     TargetKind::node,
     0,
     {kSubset},
     Observers::sides,
     Evidence::gone,
     {35s, kStale},
     {60s, kReconciled}},
    {Primitive::flap_link,
     "flap-link",
     "the link between two nodes goes down and up repeatedly",
     TargetKind::node,
     2,
     {kUp, kDown},
     Observers::ends,
     Evidence::unsteady,
     {15s, kAsked},
     {15s, kAtOnce}},
    {Primitive::firewall_inbound,
     "firewall-inbound",
     "the node sends, and receives nothing",
     TargetKind::node,
     1,
     {},
     Observers::others,
     Evidence::gone,
     {15s, "a node that leaves packets unacknowledged for 3 s counts as silent"},
     {60s, kReconciled}},
    {Primitive::clock_skew,
     "clock-skew",
     "the node's wall clock is wrong",
     TargetKind::node,
     1,
     {kOffset},
     Observers::others,
     Evidence::clock,
     {15s, "pings carry the tracing clock, which follows the system clock at the node's next turn"},
     {15s, "the tracing clock is corrected just as fast"}},
    {Primitive::nat_shift,
     "nat-shift",
     "the node's public address changes without its knowledge",
     TargetKind::node,
     1,
     {},
     Observers::neighbors,
     Evidence::moved,
     {15s, "a neighbour behind a NAT learns the new address from other nodes, which reconnect the two"},
     {15s, "other peers hear from the node every 5 s, by the keep-alive of their connections"}},
    {Primitive::slow_link,
     "slow-link",
     "packets between two nodes take longer",
     TargetKind::node,
     2,
     {kDelay},
     Observers::ends,
     Evidence::slower,
     {15s, kAsked},
     {15s, kAtOnce}},
    {Primitive::lossy_link,
     "lossy-link",
     "some packets between two nodes are lost",
     TargetKind::node,
     2,
     {kLoss},
     Observers::ends,
     Evidence::unsteady,
     {20s, kAsked},
     {15s, kAtOnce}},
    {Primitive::relay_killed,
     "relay-killed",
     "the relay ends, and closes its connections",
     TargetKind::relay,
     1,
     {},
     Observers::clients,
     Evidence::relay_left,
     {5s, "its clients take another relay at once"},
     {15s, kAtOnce}},
    {Primitive::relay_drops,
     "relay-drops",
     "the relay keeps its connections, and carries nothing",
     TargetKind::relay,
     1,
     {},
     Observers::clients,
     Evidence::relay_left,
     {30s, "a relay that is silent for 20 s is given up"},
     {15s, kAtOnce}},
}};

constexpr bool is_in_order() {
    for (std::size_t i = 0; i < kPrimitives; ++i)
        if (kTable[i].primitive != static_cast<Primitive>(i)) return false;
    return true;
}
static_assert(is_in_order());

constexpr std::array<std::string_view, kParameters> kParameterNames{"count", "delay", "loss", "up", "down", "offset"};

}  // namespace

std::span<const PrimitiveSpec, kPrimitives> primitives() {
    return kTable;
}

const PrimitiveSpec& spec(Primitive primitive) {
    return kTable[static_cast<std::size_t>(primitive)];
}

std::string_view name(Parameter parameter) {
    return kParameterNames[static_cast<std::size_t>(parameter)];
}

const ParameterSpec* find(const PrimitiveSpec& spec, Parameter parameter) {
    const auto it = std::find_if(spec.parameters.begin(), spec.parameters.end(), [&](const ParameterSpec& one) {
        return one.parameter == parameter && parameter != Parameter::count_;
    });
    return it == spec.parameters.end() ? nullptr : &*it;
}

base::Result<Primitive> parse_primitive(std::string_view text) {
    const auto same = std::find_if(kTable.begin(), kTable.end(), [&](const auto& one) { return one.name == text; });
    if (same != kTable.end()) return same->primitive;
    std::vector<std::string_view> names;
    for (const PrimitiveSpec& one : kTable)
        names.push_back(one.name);
    const std::string hint = base::did_you_mean(text, names);
    return base::invalid("'" + base::printable(text) + "': is not a known fault" +
                         (hint.empty() ? "; they are listed by grapevine chaos ls" : hint));
}

}  // namespace grapevine::chaos
