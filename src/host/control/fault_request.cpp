#include "host/control/fault_request.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>
#include <vector>

#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>

#include "base/json.hpp"
#include "base/units.hpp"
#include "platform/files/fd.hpp"

namespace grapevine::host {

namespace {

namespace json = boost::json;

constexpr std::array<std::string_view, 3> kDirections{"in", "out", "both"};
constexpr std::array<std::string_view, 3> kRelayFaults{"", "drop", "shut"};

base::Result<std::vector<base::EndpointId>> decode_peers(const services::Arguments& in) {
    std::vector<base::EndpointId> peers;
    for (const std::string& text : in.texts("peers")) {
        const auto id = base::EndpointId::parse(text);
        if (!id) return base::invalid("request: 'peers': " + id.error().message);
        peers.push_back(*id);
    }
    if (in.has("peers") && (peers.empty() || peers.size() > kFaultPeersMax))
        return base::invalid("request: 'peers' must be a list of 1 to " + std::to_string(kFaultPeersMax) + " ids");
    std::ranges::sort(peers);
    if (std::ranges::adjacent_find(peers) != peers.end()) return base::invalid("request: 'peers' names a node twice");
    return peers;
}

base::Result<std::optional<PacketRule>> decode_packets(const services::Arguments& in) {
    if (!in.has("loss") && !in.has("delay_ms") && !in.flag("firewall")) {
        for (const std::string_view name : {"peers", "direction", "cycles", "down_ms", "up_ms", "seed"})
            if (in.has(name))
                return base::invalid("request: '" + std::string(name) +
                                     "' needs one of 'loss', 'delay_ms' and 'firewall' beside it");
        return std::nullopt;
    }
    auto peers = decode_peers(in);
    if (!peers) return tl::unexpected(peers.error());
    PacketRule rule;
    rule.peers = std::move(*peers);
    rule.direction = static_cast<FaultDirection>(
        std::ranges::find(kDirections, in.has("direction") ? in.text("direction") : "both") - kDirections.begin());
    rule.loss = in.has("loss") ? in.at("loss").to_number<double>() : 0;
    if (in.has("loss") && (rule.loss <= 0 || rule.loss > 1))
        return base::invalid("request: 'loss' must be a share above 0, up to 1");
    rule.delay = in.milliseconds("delay_ms");
    rule.firewall = in.flag("firewall") ? Firewall::stateful : Firewall::none;
    if (in.has("cycles") != in.has("down_ms") || in.has("cycles") != in.has("up_ms"))
        return base::invalid("request: 'cycles', 'down_ms' and 'up_ms' go together");
    if (in.has("cycles"))
        rule.flapping =
            Flapping{in.integer<std::uint32_t>("cycles"), in.milliseconds("down_ms"), in.milliseconds("up_ms")};
    rule.seed =
        in.has("seed") ? in.integer<std::uint32_t>("seed") : static_cast<std::uint32_t>(io::seeded_rng().next());
    return std::optional(std::move(rule));
}

void put_packets(json::object& out, const PacketRule& rule) {
    if (!rule.peers.empty())
        out["peers"] = base::array_of(rule.peers, [](const base::EndpointId& id) { return id.hex(); });
    out["direction"] = kDirections.at(static_cast<std::size_t>(rule.direction));
    if (rule.loss > 0) out["loss"] = rule.loss;
    if (rule.delay > base::Duration::zero()) out["delay_ms"] = base::json_ms(rule.delay);
    if (rule.firewall != Firewall::none) out["firewall"] = true;
    if (rule.flapping) {
        out["cycles"] = rule.flapping->cycles;
        out["down_ms"] = base::json_ms(rule.flapping->down);
        out["up_ms"] = base::json_ms(rule.flapping->up);
    }
    out["seed"] = rule.seed;
}

}  // namespace

std::vector<services::Parameter> fault_parameters() {
    using P = services::Parameter;
    const P::Range phase{base::in_ms(kFlapPhaseMin), base::in_ms(kFlapPhaseMax)};
    return {
        {"loss", "the share of datagrams that is lost: above 0, up to 1", P::Type::real},
        P::integer("delay_ms", "the delay added to each datagram", {1, base::in_ms(kFaultDelayMax)}),
        P::choice("direction", "the direction of loss and delay; both by default",
                  {kDirections.begin(), kDirections.end()}),
        P::flag("firewall", "drop datagrams from addresses to which the node has not sent"),
        P::texts("peers", "limit the faults above to the nodes with these ids"),
        P::integer("cycles", "switch the faults above on and off this many times", {1, kFlapCyclesMax}),
        P::integer("down_ms", "how long they are on in each cycle", phase),
        P::integer("up_ms", "how long they are off", phase),
        P::integer("seed", "decides which datagrams are lost", {0, UINT32_MAX}),
        P::integer("clock_skew_ms", "move the wall clock", {-base::in_ms(kClockSkewMax), base::in_ms(kClockSkewMax)}),
        P::flag("disk_full", "let all writes of the process to files fail"),
        P::flag("nat_shift", "move the UDP sockets to other ports"),
        P::choice("relay", "let the relay of this node lose all data, or refuse connections",
                  {kRelayFaults.begin() + 1, kRelayFaults.end()}),
        P::flag("end", "instead, end all faults of this caller")};
}

base::Result<FaultRequest> decode_fault(const services::Arguments& in) {
    auto packets = decode_packets(in);
    if (!packets) return tl::unexpected(packets.error());
    FaultSpec spec;
    spec.packets = std::move(*packets);
    spec.clock_skew = in.milliseconds("clock_skew_ms");
    spec.disk = in.flag("disk_full") ? DiskFault::full : DiskFault::none;
    spec.port = in.flag("nat_shift") ? PortFault::shifted : PortFault::none;
    spec.relay = static_cast<RelayFault>(std::ranges::find(kRelayFaults, in.text("relay")) - kRelayFaults.begin());
    if (in.flag("end") == (spec == FaultSpec())) return FaultRequest{std::move(spec), in.flag("end")};
    return base::invalid(in.flag("end") ? "request: 'end' stands alone"
                                        : "request: names no fault: loss, delay_ms, firewall, clock_skew_ms, "
                                          "disk_full, nat_shift or relay; or end");
}

json::object fault_object(const ActiveFault& fault, base::TimePoint now) {
    json::object out;
    out["number"] = fault.id;
    out["text"] = describe(fault.spec);
    out["age_ms"] = base::json_ms(now - fault.since);
    if (fault.spec.packets) put_packets(out, *fault.spec.packets);
    if (fault.spec.clock_skew != base::Duration::zero()) out["clock_skew_ms"] = base::in_ms(fault.spec.clock_skew);
    if (fault.spec.disk == DiskFault::full) out["disk_full"] = true;
    if (fault.spec.port == PortFault::shifted) out["nat_shift"] = true;
    if (fault.spec.relay != RelayFault::none)
        out["relay"] = kRelayFaults.at(static_cast<std::size_t>(fault.spec.relay));
    return out;
}

json::object begun_result(const ActiveFault& fault, const Host& host) {
    json::object row = fault_object(fault, host.now());
    if (fault.spec.packets && !fault.spec.packets->peers.empty()) {
        row["targets"] = base::array_of(fault.spec.packets->peers, [&](const base::EndpointId& peer) {
            return json::object{
                {"id", peer.hex()},
                {"addrs", base::array_of(paths_to(host.stack(), peer, host.now()), &base::SocketAddr::text)}};
        });
    }
    return {{"fault", std::move(row)}};
}

std::string encode_fault_event(std::string_view event, const ActiveFault& fault, Host& host) {
    json::object out;
    out["unix_ms"] = host.runtime().wall_now().unix_ms;
    out["event"] = event;
    for (auto& member : fault_object(fault, host.now()))
        out[member.key()] = std::move(member.value());
    return json::serialize(out);
}

}  // namespace grapevine::host
