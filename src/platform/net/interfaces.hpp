#pragma once

// The addresses of this machine's interfaces, and a watch on their changes.

#include <compare>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "base/socket_addr.hpp"
#include "platform/files/fd.hpp"
#include "platform/loop/upkeep.hpp"

namespace grapevine::io {

// The kind of an address's interface, best first. Addresses need a ranking because a digest carries only eight, and a
// host with containers has more.
//
//  - default_route: the interface with the default route, where others most likely reach this machine. On a VM host or
//    inside a container, this can be a bridge or a veth.
//  - device: any other network card, bond or VLAN.
//  - tunnel: VPNs and TUN devices, reachable only from the same VPN.
//  - container: bridges and their ports (docker0, br-*, virbr0, cni0, podman0, veth*, flannel). Many machines have the
//    same addresses there, so they work only locally.
enum class InterfaceUse : std::uint8_t { default_route, device, tunnel, container, loopback };

// Classifies an interface by its kernel driver ("bridge", "veth", "tun"; empty if unknown), because interface names are
// arbitrary.
InterfaceUse judge_interface(std::string_view driver, bool has_default_route, bool is_point_to_point);

struct InterfaceAddr {
    base::SocketAddr addr;  // Without a port.
    InterfaceUse use = InterfaceUse::device;
    friend auto operator<=>(const InterfaceAddr&, const InterfaceAddr&) = default;
};

// Returns the addresses of the interfaces that are up, best first. Link-local addresses are omitted.
std::vector<InterfaceAddr> interface_addrs();

// Whether an interface has this IP address now.
bool is_on_this_machine(base::SocketAddr addr);

// Calls `changed` when addresses or links change. Linux reports that (rtnetlink), unless the kernel refuses the socket.
// Elsewhere the addresses are compared at each Upkeep.
class InterfaceWatch {
public:
    InterfaceWatch(Runtime& runtime, std::function<void()> changed);
    InterfaceWatch(const InterfaceWatch&) = delete;
    InterfaceWatch& operator=(const InterfaceWatch&) = delete;

private:
    void drain();
    Runtime& runtime_;
    std::function<void()> changed_;
    Fd socket_;
    FdWatch watch_;
    std::optional<Upkeep> polling_;
};

}  // namespace grapevine::io
