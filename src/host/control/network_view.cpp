#include "host/control/network_view.hpp"

#include <algorithm>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "base/json.hpp"
#include "host/control/node_views.hpp"
#include "net/paths/relay_addrs.hpp"

namespace grapevine::host {

namespace {

namespace json = boost::json;

json::object relay_object(const RelayRow& row) {
    json::object out{{"url", row.url.text}, {"state", name(row.state)}, {"home", row.home}, {"spare", row.spare}};
    if (row.latency) out["latency_us"] = base::json_us(*row.latency);
    if (!row.error.empty()) out["error"] = row.error;
    if (!row.proxy.empty()) out["proxy"] = row.proxy;
    if (!row.certificate.empty()) out["certificate"] = row.certificate;
    return out;
}

// The family whose NAT is reported: IPv4, unless the machine has only IPv6.
base::IpFamily family_of(const Host& host) {
    const auto& addrs = host.addrs();
    const bool has_v4 = std::any_of(addrs.begin(), addrs.end(),
                                    [](const base::SocketAddr& addr) { return addr.family == base::IpFamily::v4; });
    return has_v4 || addrs.empty() ? base::IpFamily::v4 : base::IpFamily::v6;
}

// Counts of overlay peers by type of path.
struct Peers {
    std::size_t ipv4 = 0, ipv6 = 0, relayed = 0;
};

Peers peers_of(const Host& host) {
    Peers peers;
    for (const stack::NeighborRow& row : host.stack().neighbors(host.now()))
        ++(paths::is_relayed(row.remote)             ? peers.relayed
           : row.remote.family == base::IpFamily::v4 ? peers.ipv4
                                                     : peers.ipv6);
    return peers;
}

}  // namespace

json::object network_result(const Host& host) {
    const paths::ObservedAddresses& observed = host.stack().node().observed();
    const Peers peers = peers_of(host);
    json::object answer{{"name", host.stack().node().own_name()}};
    answer["bound"] = base::array_of(host.bound(), &base::SocketAddr::text);
    answer["announced"] = base::array_of(host.stack().node().announced(), wire::addr_text);
    answer["peers"] = {{"ipv4", peers.ipv4}, {"ipv6", peers.ipv6}, {"relayed", peers.relayed}};
    if (const stack::UdpState udp = host.stack().udp(); udp != stack::UdpState::unknown)
        answer["udp"] = udp == stack::UdpState::works;
    json::array seen;
    for (const auto& observation : observed.all()) {
        const bool is_relay = observation.by == base::EndpointId{};
        seen.emplace_back(json::object{{"by", is_relay ? "a relay" : host.stack().node().name_of(observation.by)},
                                       {"addr", observation.address.text()}});
    }
    answer["seen"] = std::move(seen);
    answer["nat"] = paths::name(observed.mapping(family_of(host)));
    if (const auto& mapped = host.port_mapped())
        answer["port_mapping"] = {{"addr", mapped->external.text()}, {"protocol", mapped->protocol}};
    answer["port_mapping_why_not"] = host.port_mapping_why_not();
    answer["relays"] = base::array_of(host.relays().rows(), relay_object);
    return answer;
}

}  // namespace grapevine::host
