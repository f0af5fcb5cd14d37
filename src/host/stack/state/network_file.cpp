#include "host/stack/state/network_file.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/encoding.hpp"
#include "base/ip_text.hpp"
#include "base/parsing.hpp"
#include "kernel/wire/digest.hpp"
#include "net/wire/addr.hpp"

namespace grapevine::stack {

namespace {

using paths::KnownPeer;

constexpr std::string_view kHeading = "grapevine network ";
constexpr std::string_view kVersion = "1";
constexpr std::string_view kMember = "member";
constexpr std::string_view kLeft = "left";  // A member that left on purpose.
constexpr std::uint64_t kYearsMax = 100;    // Caps an age, so that a bogus date cannot overflow a Duration.
constexpr std::uint64_t kAgeMaxS = kYearsMax * 366 * 86400;

void append_peers(std::string& text, std::string_view word, const std::vector<KnownPeer>& peers, std::uint64_t now_s) {
    for (const KnownPeer& peer : peers) {
        const auto ago = static_cast<std::uint64_t>(std::chrono::floor<std::chrono::seconds>(peer.ago).count());
        text += std::string(word == kMember && peer.parting == paths::Parting::left ? kLeft : word) + ' ' +
                std::to_string(now_s - std::min(now_s, ago)) + ' ' + wire::ticket_text(peer.addr) + '\n';
    }
}

// Parses a file line by line. take() returns an error text, or nullopt for a good line.
class Reader {
public:
    explicit Reader(std::uint64_t now_s) : now_s_(now_s) {}

    std::optional<std::string> take(std::string_view line) {
        const std::string_view word = base::take_until(line, ' ');
        if (word == "node") return keep(base::EndpointId::parse(line), state.node);
        if (word == "mesh") return keep(wire::parse_name("mesh", line), state.mesh);
        if (word == "fabric") return keep(wire::parse_name("fabric", line), state.fabric);
        if (word == "listen") return add(base::SocketAddr::parse(line), kListenedMax, state.listened);
        if (word == "machine") return add(base::parse_ip(line), kMachineMax, state.known.machine);
        if (word == kMember) return add(peer(line), paths::kKnownPeersMax, state.known.members);
        if (word == kLeft) return add(peer(line, paths::Parting::left), paths::kKnownPeersMax, state.known.members);
        if (word == "gateway") return add(peer(line), paths::kKnownPeersMax, state.known.gateways);
        return std::nullopt;
    }

    NetworkState state;

private:
    template <typename T>
    static std::optional<std::string> keep(base::Result<T> value, T& place) {
        if (!value) return value.error().message;
        place = std::move(*value);
        return std::nullopt;
    }

    template <typename T>
    static std::optional<std::string> add(base::Result<T> value, std::size_t max, std::vector<T>& list) {
        if (!value) return value.error().message;
        if (list.size() >= max) return "more than " + std::to_string(max) + " of its kind";
        list.push_back(std::move(*value));
        return std::nullopt;
    }

    [[nodiscard]] base::Result<KnownPeer> peer(std::string_view rest,
                                               paths::Parting parting = paths::Parting::lost) const {
        const std::string_view digits = base::take_until(rest, ' ');
        const auto alive_s = base::to_number<std::uint64_t>(digits);
        if (!alive_s) return base::invalid("'" + base::printable(digits) + "' is no date");
        auto addr = wire::parse_ticket(rest);
        if (!addr) return tl::unexpected(addr.error());
        const std::uint64_t ago_s = std::min(now_s_ - std::min(now_s_, *alive_s), kAgeMaxS);
        return KnownPeer{std::move(*addr), std::chrono::seconds(ago_s), parting};
    }

    std::uint64_t now_s_;
};

}  // namespace

std::string encode(const NetworkState& state, base::WallTime now) {
    std::string text = std::string(kHeading) + std::string(kVersion) + "\nnode " + state.node.hex() + "\nmesh " +
                       state.mesh + "\nfabric " + state.fabric + '\n';
    for (const base::SocketAddr& addr : state.listened)
        text += "listen " + addr.text() + '\n';
    const auto& machine = state.known.machine;
    for (std::size_t i = 0; i < std::min(machine.size(), kMachineMax); ++i)
        text += "machine " + base::ip_text(machine[i]) + '\n';
    append_peers(text, kMember, state.known.members, now.unix_ms / 1000);
    append_peers(text, "gateway", state.known.gateways, now.unix_ms / 1000);
    return text + "end\n";
}

base::Result<NetworkState> decode_network_state(std::string_view subject, std::string_view text, base::WallTime now) {
    const std::string prefix = std::string(subject) + ": ";
    if (!text.starts_with(kHeading))
        return base::invalid(prefix + "is damaged: its first line must be 'grapevine network 1'");
    text.remove_prefix(kHeading.size());
    if (const std::string_view version = base::take_until(text, '\n'); version != kVersion)
        return base::invalid(prefix + "has version '" + base::printable(version, 16) + "' of the format, not 1");
    Reader reader(now.unix_ms / 1000);
    for (int number = 2; !text.empty(); ++number) {
        const std::string_view line = base::take_until(text, '\n');
        if (line == "end") return std::move(reader.state);
        if (const auto wrong = reader.take(line))
            return base::invalid(prefix + "line " + std::to_string(number) + ": " + *wrong);
    }
    return base::invalid(prefix + "is cut off");
}

base::Result<NetworkState> read_network_file(const Files& files, base::WallTime now) {
    const auto text = files.read(kNetworkFile, kNetworkFileMax);
    if (!text) return tl::unexpected(text.error());
    return decode_network_state(files.subject(kNetworkFile), *text, now);
}

base::Status write_network_file(Files& files, const NetworkState& state, base::WallTime now) {
    return files.write(kNetworkFile, encode(state, now), Survives::crash);
}

}  // namespace grapevine::stack
