#include "host/control/fault_request.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>
#include <vector>

#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>

#include "base/units.hpp"
#include "host/control/json.hpp"
#include "platform/files/fd.hpp"

namespace grapevine::io {

namespace {

namespace json = boost::json;

constexpr std::array<std::string_view, 3> kDirections{"in", "out", "both"};
constexpr std::array<std::string_view, 3> kRelayFaults{"", "drop", "shut"};

std::uint64_t ms_of(base::Duration time) {
    return static_cast<std::uint64_t>(base::in_ms(time));
}

std::vector<base::EndpointId> decode_peers(RequestReader& in) {
    const json::value* list = in.find("peers");
    if (list == nullptr) return {};
    std::vector<base::EndpointId> peers;
    if (!list->is_array() || list->get_array().empty() || list->get_array().size() > kFaultPeersMax) {
        in.refuse("request: 'peers' must be a list of 1 to " + std::to_string(kFaultPeersMax) + " ids");
        return {};
    }
    for (const json::value& item : list->get_array()) {
        const std::string text = item.is_string() ? std::string(item.get_string()) : std::string();
        peers.push_back(in.take("request: 'peers': ", base::EndpointId::parse(text)));
    }
    std::sort(peers.begin(), peers.end());
    if (std::adjacent_find(peers.begin(), peers.end()) != peers.end()) in.refuse("request: 'peers' names a node twice");
    return peers;
}

// Returns the index of the member's value in `words`, or `absent` if the member is missing.
template <std::size_t n>
std::size_t decode_word(RequestReader& in, std::string_view name, const std::array<std::string_view, n>& words,
                        std::size_t absent) {
    if (!in.has(name)) return absent;
    const std::string word = in.code(name);
    const auto found = std::find(words.begin(), words.end(), word);
    if (found != words.end() && !word.empty()) return static_cast<std::size_t>(found - words.begin());
    std::string all;
    for (const std::string_view one : words)
        if (!one.empty()) all += (all.empty() ? "" : ", ") + std::string(one);
    in.refuse("request: '" + std::string(name) + "' must be one of " + all);
    return absent;
}

double decode_loss(RequestReader& in) {
    const json::value* value = in.find("loss");
    if (value == nullptr) return 0;
    const double loss = value->is_double()  ? value->get_double()
                        : value->is_int64() ? static_cast<double>(value->get_int64())
                                            : 0;
    if (loss > 0 && loss <= 1) return loss;
    in.refuse("request: 'loss' must be a share above 0, up to 1");
    return 0;
}

std::optional<Flapping> decode_flapping(RequestReader& in) {
    const std::uint64_t cycles = in.number("cycles", {1, kFlapCyclesMax}, 0);
    const RequestReader::Range phase{ms_of(kFlapPhaseMin), ms_of(kFlapPhaseMax)};
    const std::uint64_t down = in.number("down_ms", phase, 0);
    const std::uint64_t up = in.number("up_ms", phase, 0);
    if (cycles == 0 && down == 0 && up == 0) return std::nullopt;
    if (cycles == 0 || down == 0 || up == 0) in.refuse("request: 'cycles', 'down_ms' and 'up_ms' go together");
    return Flapping{static_cast<std::uint32_t>(cycles), std::chrono::milliseconds(down), std::chrono::milliseconds(up)};
}

std::optional<PacketRule> decode_packets(RequestReader& in) {
    PacketRule rule;
    rule.peers = decode_peers(in);
    rule.direction = static_cast<FaultDirection>(decode_word(in, "direction", kDirections, 2));
    rule.loss = decode_loss(in);
    rule.delay = std::chrono::milliseconds(in.number("delay_ms", {1, ms_of(kFaultDelayMax)}, 0));
    rule.firewall = in.flag("firewall") ? Firewall::stateful : Firewall::none;
    rule.flapping = decode_flapping(in);
    rule.seed = static_cast<std::uint32_t>(in.number("seed", {0, UINT32_MAX}, 0));
    const bool hurts = rule.loss > 0 || rule.delay > base::Duration::zero() || rule.firewall != Firewall::none;
    if (hurts) {
        if (!in.has("seed")) rule.seed = static_cast<std::uint32_t>(seeded_rng().next());
        return rule;
    }
    for (const std::string_view name : {"peers", "direction", "cycles", "seed"})
        if (in.has(name))
            in.refuse("request: '" + std::string(name) + "' needs one of 'loss', 'delay_ms' and 'firewall' beside it");
    return std::nullopt;
}

base::Duration decode_skew(RequestReader& in) {
    const json::value* value = in.find("clock_skew_ms");
    if (value == nullptr) return {};
    const std::int64_t most = base::in_ms(kClockSkewMax);
    const std::int64_t skew = value->is_int64() ? value->get_int64() : 0;
    if (skew != 0 && skew >= -most && skew <= most) return std::chrono::milliseconds(skew);
    in.refuse("request: 'clock_skew_ms' must be a number from " + std::to_string(-most) + " to " +
              std::to_string(most) + ", and not 0");
    return {};
}

void put_packets(json::object& out, const PacketRule& rule) {
    if (!rule.peers.empty()) out["peers"] = array_of(rule.peers, [](const base::EndpointId& id) { return id.hex(); });
    out["direction"] = kDirections.at(static_cast<std::size_t>(rule.direction));
    if (rule.loss > 0) out["loss"] = rule.loss;
    if (rule.delay > base::Duration::zero()) out["delay_ms"] = json_ms(rule.delay);
    if (rule.firewall != Firewall::none) out["firewall"] = true;
    if (rule.flapping) {
        out["cycles"] = rule.flapping->cycles;
        out["down_ms"] = json_ms(rule.flapping->down);
        out["up_ms"] = json_ms(rule.flapping->up);
    }
    out["seed"] = rule.seed;
}

}  // namespace

FaultRequest decode_fault(RequestReader& in) {
    FaultRequest out;
    out.end = in.flag("end");
    FaultSpec& spec = out.spec;
    spec.packets = decode_packets(in);
    spec.clock_skew = decode_skew(in);
    spec.disk = in.flag("disk_full") ? DiskFault::full : DiskFault::none;
    spec.port = in.flag("nat_shift") ? PortFault::shifted : PortFault::none;
    spec.relay = static_cast<RelayFault>(decode_word(in, "relay", kRelayFaults, 0));
    const bool is_empty = spec == FaultSpec();
    if (out.end && !is_empty) in.refuse("request: 'end' stands alone");
    if (!out.end && is_empty) {
        in.refuse(
            "request: names no fault: loss, delay_ms, firewall, clock_skew_ms, disk_full, nat_shift or relay; or end");
    }
    return out;
}

json::object fault_object(const ActiveFault& fault, base::TimePoint now) {
    json::object out;
    out["number"] = fault.id;
    out["text"] = describe(fault.spec);
    out["age_ms"] = json_ms(now - fault.since);
    if (fault.spec.packets) put_packets(out, *fault.spec.packets);
    if (fault.spec.clock_skew != base::Duration::zero()) out["clock_skew_ms"] = base::in_ms(fault.spec.clock_skew);
    if (fault.spec.disk == DiskFault::full) out["disk_full"] = true;
    if (fault.spec.port == PortFault::shifted) out["nat_shift"] = true;
    if (fault.spec.relay != RelayFault::none)
        out["relay"] = kRelayFaults.at(static_cast<std::size_t>(fault.spec.relay));
    return out;
}

std::string encode_begun(const ActiveFault& fault, const Host& host) {
    json::object row = fault_object(fault, host.now());
    if (fault.spec.packets && !fault.spec.packets->peers.empty()) {
        row["targets"] = array_of(fault.spec.packets->peers, [&](const base::EndpointId& peer) {
            return json::object{{"id", peer.hex()},
                                {"addrs", array_of(paths_to(host.stack(), peer, host.now()),
                                                   [](const base::SocketAddr& addr) { return addr.text(); })}};
        });
    }
    return json::serialize(json::object{{"ok", true}, {"fault", std::move(row)}});
}

std::string encode_ended(std::size_t faults) {
    return json::serialize(json::object{{"ok", true}, {"ended", faults}});
}

std::string encode_fault_event(std::string_view event, const ActiveFault& fault, Host& host) {
    json::object out;
    out["unix_ms"] = host.runtime().wall_now().unix_ms;
    out["event"] = event;
    for (auto& member : fault_object(fault, host.now()))
        out[member.key()] = std::move(member.value());
    return json::serialize(out);
}

}  // namespace grapevine::io
