#include "tools/commands/chaos/kernel_faults.hpp"

#include <algorithm>
#include <utility>

#include "platform/net/udp_socket.hpp"
#include "platform/process/process.hpp"

namespace grapevine::apps {

namespace {

std::string own_table() {
    return "table inet grapevine_chaos_" + std::to_string(io::process_id());
}

// Matches what passes between two groups of ports, in both directions.
std::string between_ports(const std::vector<std::uint16_t>& some, const std::vector<std::uint16_t>& others) {
    std::string pairs;
    for (const std::uint16_t one : some)
        for (const std::uint16_t other : others) {
            const std::string a = std::to_string(one), b = std::to_string(other);
            pairs += a + " . " + b + ", " + b + " . " + a + ", ";
        }
    return "iif lo udp sport . udp dport { " + pairs + "} ";
}

}  // namespace

KernelFaults::KernelFaults(std::unique_ptr<io::Nftables> nftables) : nftables_(std::move(nftables)) {}
KernelFaults::~KernelFaults() = default;

base::Result<std::unique_ptr<KernelFaults>> KernelFaults::open() {
    auto nftables = io::Nftables::open();
    if (!nftables) return base::fail(nftables.error().code, "--kernel: " + nftables.error().message);
    std::unique_ptr<KernelFaults> faults(new KernelFaults(std::move(*nftables)));
    // Add an empty table, to find out now whether the kernel supports this.
    base::Status tried = faults->add("", "", "");
    if (tried) tried = faults->revert();
    if (!tried) return tl::unexpected(tried.error());
    return faults;
}

bool KernelFaults::covers(chaos::Primitive primitive) {
    using enum chaos::Primitive;
    return primitive == partition_pair || primitive == partition_subset || primitive == flap_link ||
           primitive == firewall_inbound || primitive == nat_shift || primitive == slow_link || primitive == lossy_link;
}

base::Status KernelFaults::add(const std::string& sets, const std::string& input, const std::string& output) {
    // Prerouting runs before the socket lookup, so a rewritten port takes effect.
    auto done = nftables_->run(own_table() + " {\nflags owner\n" + sets +
                               "\nchain incoming {\ntype filter hook prerouting priority raw\n" + input +
                               "\n}\nchain outgoing {\ntype filter hook output priority raw\n" + output + "\n}\n}\n");
    if (done) ++added_;
    return done;
}

// The kernel does the timing. The first packet of each cycle adds two expiring set entries: one for the cycle, and one
// for its down time.
base::Status KernelFaults::flap(const chaos::Fault& fault, const std::string& match) {
    const std::string cycle = "cycle" + std::to_string(added_), down = "down" + std::to_string(added_);
    const auto set = [](const std::string& name, std::int64_t ms) {
        return "set " + name + " { type inet_proto; flags dynamic, timeout; timeout " + std::to_string(ms) + "ms; }\n";
    };
    const std::int64_t down_ms = fault.value(chaos::Parameter::down);
    return add(set(cycle, down_ms + fault.value(chaos::Parameter::up)) + set(down, down_ms),
               match + "meta l4proto != @" + cycle + " add @" + cycle + " { meta l4proto } add @" + down +
                   " { meta l4proto }\n" + match + "meta l4proto @" + down + " drop",
               "");
}

// Simulates a NAT that moves the node to another external port, and drops packets to the old one.
base::Status KernelFaults::shift(std::uint16_t port) {
    auto socket = io::UdpSocket::bind(*base::SocketAddr::parse("0.0.0.0:0"));
    if (!socket) return tl::unexpected(socket.error());
    const std::string inner = std::to_string(port), outer = std::to_string((*socket)->bound().port);
    reserved_.push_back(std::move(*socket));
    return add("", "iif lo udp dport " + inner + " drop\niif lo udp dport " + outer + " udp dport set " + inner,
               "oif lo udp sport " + inner + " udp sport set " + outer);
}

base::Status KernelFaults::apply(const chaos::Fault& fault, const NodePorts& ports) {
    for (const std::string& target : fault.targets)
        if (!ports.contains(target))
            return base::fail(base::ErrorCode::not_found, target + ": does not report its port");
    std::vector<std::uint16_t> hit, others;
    for (const auto& [name, port] : ports)
        (std::count(fault.targets.begin(), fault.targets.end(), name) > 0 ? hit : others).push_back(port);
    const std::string link = between_ports({hit.front()}, {hit.back()});
    const auto drop = [&](const std::string& match) { return add("", match + " drop", ""); };
    switch (fault.primitive) {
        case chaos::Primitive::partition_pair: return drop(link);
        case chaos::Primitive::partition_subset: return drop(between_ports(hit, others));
        case chaos::Primitive::firewall_inbound: return drop("iif lo udp dport " + std::to_string(hit.front()));
        case chaos::Primitive::lossy_link:
            return drop(link + "numgen random mod 100 < " + std::to_string(fault.value(chaos::Parameter::loss)));
        case chaos::Primitive::flap_link: return flap(fault, link);
        case chaos::Primitive::nat_shift: return shift(hit.front());
        default:
            return base::invalid(std::string(chaos::spec(fault.primitive).name) +
                                 ": a packet filter cannot do that; leave out --kernel");
    }
}

base::Status KernelFaults::revert() {
    if (added_ > 0)
        if (auto done = nftables_->run("delete " + own_table()); !done) return done;
    added_ = 0;
    reserved_.clear();
    return {};
}

}  // namespace grapevine::apps
