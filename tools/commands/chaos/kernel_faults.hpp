#pragma once

// Faults of the network in the kernel's packet filter, nftables. Unlike the injector in a node's socket, they share no
// code with the node that is tested. They need root (CAP_NET_ADMIN) and libnftables, which is loaded on demand.
//
// Rules
//  1. Only UDP between the nodes of this machine is touched: packets on the loopback interface, by their ports.
//  2. All rules are in one table that belongs to a netlink socket of this process (Linux 5.12). The kernel removes the
//     table when the process ends, however it ends.
//  3. The rules of one fault are added in one transaction: all or none.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/result.hpp"
#include "platform/net/nftables.hpp"
#include "tools/chaos/fault.hpp"

namespace grapevine::io {
class UdpSocket;
}

namespace grapevine::apps {

// The UDP port of each node that runs, by name.
using NodePorts = std::map<std::string, std::uint16_t>;

class KernelFaults {
public:
    // Errors: denied without permission; failed without the library, or if the kernel cannot do it.
    static base::Result<std::unique_ptr<KernelFaults>> open();
    ~KernelFaults();

    // Whether this is a network fault, as opposed to one of a process, clock, disk or relay.
    [[nodiscard]] static bool covers(chaos::Primitive primitive);

    // Errors: not_found for a target without a port; invalid for slow-link, because a packet filter cannot delay.
    base::Status apply(const chaos::Fault& fault, const NodePorts& ports);
    base::Status revert();

private:
    explicit KernelFaults(std::unique_ptr<io::Nftables> nftables);
    base::Status add(const std::string& sets, const std::string& input, const std::string& output);
    base::Status flap(const chaos::Fault& fault, const std::string& match);
    base::Status shift(std::uint16_t port);

    std::unique_ptr<io::Nftables> nftables_;
    std::size_t added_ = 0;                                 // Faults in the table; 0: there is no table.
    std::vector<std::unique_ptr<io::UdpSocket>> reserved_;  // Reserve the ports that nat-shift uses.
};

}  // namespace grapevine::apps
