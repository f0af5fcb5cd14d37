#include <utility>

#include "base/units.hpp"
#include "host/host.hpp"
#include "services/forward/forwarder.hpp"
#include "services/management/control_tunnels.hpp"

namespace grapevine::host {

namespace {

struct FeatureName {
    const char* name;
    bool io::UdpFeatures::* member;
};

constexpr FeatureName kFeatureNames[] = {
    {"udp.sockets_with_gso", &io::UdpFeatures::gso},
    {"udp.sockets_with_gro", &io::UdpFeatures::gro},
    {"udp.sockets_with_ecn", &io::UdpFeatures::ecn},
    {"udp.sockets_with_error_queue", &io::UdpFeatures::error_queue},
};

std::uint64_t us_of(base::Duration time) {
    return static_cast<std::uint64_t>(base::in_us(time));
}

}  // namespace

std::vector<stack::NamedCounter> Host::own_counters() const {
    std::vector<stack::NamedCounter> all;
    const auto sum = [this](const auto& value_of) {
        std::uint64_t total = 0;
        for (const Socket& socket : sockets_)
            total += value_of(*socket.udp);
        return total;
    };
    io::UdpCounters udp_counters = side_sockets_.counters();
    for (const Socket& socket : sockets_)
        udp_counters.add(socket.udp->counters());
    append(all, "udp.", udp_counters);
    all.push_back({"udp.sockets", sockets_.size()});
    all.push_back({"udp.side_sockets", side_sockets_.size()});
    all.push_back({"udp.side_sockets_refused", side_sockets_.refused()});
    for (const FeatureName& feature : kFeatureNames)
        all.push_back({feature.name, sum([&](const io::UdpSocket& udp) { return udp.features().*feature.member; })});
    all.push_back({"udp.dropped_unroutable", unroutable_});
    all.push_back({"udp.dropped_relayed_source", relayed_sources_});
    append(all, "faults.", fault_counters_);
    for (stack::NamedCounter& counter : relays_->named_counters())
        all.push_back(std::move(counter));
    if (forwarding_) forwarder().add_counters(all);
    if (forwarding_) control_tunnels().add_counters(all);
    all.push_back({"loop.turns", runtime_.turns()});
    all.push_back({"loop.exceptions", runtime_.exceptions()});
    all.push_back({"host.turns", turns_});
    all.push_back({"ledger.invariants_broken", stack_->leak_limits().broken() + leak_watch_.leak_limits().broken()});
    all.push_back({"ledger.invariants_broken_ever",
                   stack_->leak_limits().broken_ever() + leak_watch_.leak_limits().broken_ever()});
    all.push_back({"log.lines_suppressed", runtime_.log().suppressed()});
    all.push_back({"log.lines_lost", runtime_.log().lost()});
    const io::LoopLag& lag = runtime_.lag();
    all.push_back({"loop.slow_turns", lag.slow_turns().seen});
    all.push_back({"loop.longest_turn_us", us_of(lag.slow_turns().longest)});
    all.push_back({"loop.pauses", lag.pauses().seen});
    all.push_back({"loop.longest_pause_us", us_of(lag.pauses().longest)});
    return all;
}

std::vector<stack::NamedCounter> Host::named_counters() const {
    std::vector<stack::NamedCounter> all = own_counters();
    const auto stack = stack_->named_counters();
    all.insert(all.end(), stack.begin(), stack.end());
    return all;
}

}  // namespace grapevine::host
