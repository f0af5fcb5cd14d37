#include "platform/net/interface_list.hpp"

#include "platform/net/gateway.hpp"
#include "platform/net/sockaddr.hpp"
#include "platform/windows.hpp"

#include <iphlpapi.h>

#include <algorithm>

namespace grapevine::io {

namespace {

// The storage of GetAdaptersAddresses(); its first element begins the list. Empty on failure.
std::vector<IP_ADAPTER_ADDRESSES> read_adapters() {
    constexpr ULONG kFlags =
        GAA_FLAG_SKIP_ANYCAST | GAA_FLAG_SKIP_MULTICAST | GAA_FLAG_SKIP_DNS_SERVER | GAA_FLAG_INCLUDE_GATEWAYS;
    ULONG bytes = 32U * 1024U;
    for (int attempt = 0; attempt < 3; ++attempt) {
        std::vector<IP_ADAPTER_ADDRESSES> room(bytes / sizeof(IP_ADAPTER_ADDRESSES) + 1);
        const ULONG result = ::GetAdaptersAddresses(AF_UNSPEC, kFlags, nullptr, room.data(), &bytes);
        if (result == ERROR_SUCCESS) return room;
        if (result != ERROR_BUFFER_OVERFLOW) break;
    }
    return {};
}

std::vector<base::SocketAddr> addresses_of(const IP_ADAPTER_ADDRESSES& adapter) {
    std::vector<base::SocketAddr> all;
    for (const auto* one = adapter.FirstUnicastAddress; one != nullptr; one = one->Next)
        if (const auto addr = from_native(*one->Address.lpSockaddr); addr && one->DadState != IpDadStateDuplicate)
            all.push_back(addr->without_port());
    return all;
}

// Hyper-V and WSL make switches whose addresses are the same on many machines.
std::string driver_of(const IP_ADAPTER_ADDRESSES& adapter) {
    if (adapter.IfType == IF_TYPE_TUNNEL || adapter.IfType == IF_TYPE_PROP_VIRTUAL) return "tun";
    const std::wstring_view name = adapter.FriendlyName != nullptr ? adapter.FriendlyName : L"";
    return name.starts_with(L"vEthernet") ? "bridge" : "";
}

bool has_address(const std::vector<base::SocketAddr>& all, const std::optional<base::SocketAddr>& one) {
    return one && std::ranges::count(all, *one) > 0;
}

}  // namespace

std::vector<InterfaceEntry> list_interfaces() {
    std::vector<InterfaceEntry> all;
    const auto source_v4 = default_source(base::IpFamily::v4), source_v6 = default_source(base::IpFamily::v6);
    const auto adapters = read_adapters();
    for (const auto* adapter = adapters.empty() ? nullptr : adapters.data(); adapter; adapter = adapter->Next) {
        if (adapter->OperStatus != IfOperStatusUp) continue;
        const std::vector<base::SocketAddr> addrs = addresses_of(*adapter);
        for (const base::SocketAddr& addr : addrs)
            all.push_back({addr, adapter->IfIndex, driver_of(*adapter),
                           has_address(addrs, source_v4) || has_address(addrs, source_v6),
                           adapter->IfType == IF_TYPE_PPP, (adapter->Flags & IP_ADAPTER_NO_MULTICAST) == 0});
    }
    return all;
}

std::optional<paths::Gateway> default_gateway() {
    const auto self = default_source(base::IpFamily::v4);
    const auto adapters = read_adapters();
    for (const auto* adapter = adapters.empty() ? nullptr : adapters.data(); adapter; adapter = adapter->Next) {
        if (!has_address(addresses_of(*adapter), self)) continue;
        for (const auto* one = adapter->FirstGatewayAddress; one != nullptr; one = one->Next) {
            const auto router = from_native(*one->Address.lpSockaddr);
            if (router && router->family == base::IpFamily::v4 && !router->is_unspecified())
                return paths::Gateway{{router->ip[0], router->ip[1], router->ip[2], router->ip[3]},
                                      {self->ip[0], self->ip[1], self->ip[2], self->ip[3]}};
        }
    }
    return std::nullopt;
}

}  // namespace grapevine::io
