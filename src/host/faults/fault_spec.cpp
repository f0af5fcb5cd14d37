#include "host/faults/fault_spec.hpp"

#include <cmath>
#include <vector>

#include "base/encoding.hpp"
#include "base/units.hpp"

namespace grapevine::host {

namespace {

std::string percent_text(double share) {
    const auto thousandths = static_cast<long>(std::lround(share * 100'000));
    std::string text = std::to_string(thousandths / 1000);
    if (thousandths % 1000 == 0) return text + " %";
    std::string rest = std::to_string(1000 + thousandths % 1000).substr(1);
    rest.erase(rest.find_last_not_of('0') + 1);
    return text + '.' + rest + " %";
}

std::string datagrams_text(const PacketRule& rule) {
    const std::string peers = rule.peers.empty()       ? "everybody"
                              : rule.peers.size() == 1 ? "node " + rule.peers.front().short_hex()
                                                       : std::to_string(rule.peers.size()) + " nodes";
    switch (rule.direction) {
        case FaultDirection::in: return "what comes from " + peers;
        case FaultDirection::out: return "what goes to " + peers;
        case FaultDirection::both: break;
    }
    return "what goes to and comes from " + peers;
}

void describe_packets(const PacketRule& rule, std::vector<std::string>& parts) {
    const std::string what = datagrams_text(rule);
    if (rule.loss >= 1)
        parts.push_back("drops " + what);
    else if (rule.loss > 0)
        parts.push_back("loses " + percent_text(rule.loss) + " of " + what);
    if (rule.delay > base::Duration::zero()) parts.push_back("delays " + what + " by " + base::ms_text(rule.delay));
    if (rule.firewall != Firewall::none) parts.emplace_back("a firewall lets in answers only");
    if (rule.flapping) {
        parts.back() += ", " + std::to_string(rule.flapping->cycles) + " times for " +
                        base::ms_text(rule.flapping->down) + " with " + base::ms_text(rule.flapping->up) + " between";
    }
}

}  // namespace

std::string describe(const FaultSpec& spec) {
    std::vector<std::string> parts;
    if (spec.packets) describe_packets(*spec.packets, parts);
    if (spec.clock_skew != base::Duration::zero()) {
        const bool is_ahead = spec.clock_skew > base::Duration::zero();
        parts.push_back("the clock is " + base::ms_text(is_ahead ? spec.clock_skew : -spec.clock_skew) +
                        (is_ahead ? " fast" : " slow"));
    }
    if (spec.disk == DiskFault::full) parts.emplace_back("the disk is full");
    if (spec.port == PortFault::shifted) parts.emplace_back("the UDP port has changed");
    if (spec.relay == RelayFault::drop) parts.emplace_back("the relay drops everything");
    if (spec.relay == RelayFault::shut) parts.emplace_back("the relay is shut");
    return base::joined(parts, "; ");
}

}  // namespace grapevine::host
