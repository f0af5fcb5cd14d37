#pragma once

// Learns this node's public address and the type of its NAT from the addresses at which peers see it. This replaces a
// STUN server. Two peers suffice, or one that answers at two ports, as in RFC 5780.
//
// Rules
//  1. The newest report of each connected peer is kept, for each of its ports and IP versions. Reports are unverified,
//     so the majority decides the IP address, and the newest report breaks a tie. There are only kObserversMax, so a
//     new public address soon wins. A report from the same private network counts only if there is no other, and is
//     dropped first. Reports from members of this mesh take precedence.
//  2. The mapping is classified in the terms of RFC 4787 section 4.1. It is `none` if a peer sees one of this machine's
//     own addresses, and endpoint_independent if all peers see the same address. Otherwise the NAT is symmetric, and
//     allocates ports sequentially (`counted`) or at random (`random`).
//  3. An address is announced to everybody if all reports agree on its port, even if there is only one. A peer that is
//     about to punch a hole is also told the next kPredictedPorts ports, if the NAT is sequential or if a single report
//     leaves that open.
//  4. A report of a private address that this machine no longer has is out of date, and is ignored.
//  5. A port is *unsteady* from the moment at which another one is reported for the same IP address, until two reports
//     agree, or after one peer has seen two unrelated ports. With one observer at a time, nothing else reveals it.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/socket_addr.hpp"

namespace grapevine::paths {

inline constexpr std::size_t kObserversMax = 4;
inline constexpr std::uint16_t kPredictedPorts = 4;
inline constexpr std::size_t kPunchAddrsMax = 16;
inline constexpr std::uint16_t kCountedStepMax = 16;  // Largest port step that counts as sequential allocation.

// The port of the peer that observed this node's address.
enum class Vantage : std::uint8_t { node_port, other_port };

enum class NatMapping : std::uint8_t { unknown, none, endpoint_independent, counted, random };
std::string_view name(NatMapping mapping);

class ObservedAddresses {
public:
    struct Observation {
        base::EndpointId by;
        base::SocketAddr address;
        Vantage vantage = Vantage::node_port;
        friend bool operator==(const Observation&, const Observation&) = default;
    };
    using IsMember = std::function<bool(const base::EndpointId&)>;

    explicit ObservedAddresses(IsMember is_member = [](const auto&) { return false; })
        : is_member_(std::move(is_member)) {}

    // Records a peer's report. Addresses that cannot belong to a node are ignored.
    void observe(const base::EndpointId& by, const base::SocketAddr& address, Vantage vantage = Vantage::node_port);
    // Drops a disconnected peer's reports, unless it is the last observer or the last external one.
    void forget(const base::EndpointId& by);
    // set_own() sets the announced listening addresses, and set_local() those on this machine's interfaces.
    void set_own(std::span<const base::SocketAddr> own) { own_.assign(own.begin(), own.end()); }
    void set_local(std::span<const base::SocketAddr> local);
    // Discards all reports, after a network change.
    void clear() { observations_.clear(); }

    [[nodiscard]] NatMapping mapping(base::IpFamily family = base::IpFamily::v4) const;
    [[nodiscard]] bool is_symmetric() const { return mapping() == NatMapping::random; }
    // Returns the public IPv4 address that most peers report, without a port, or nullopt if none was reported.
    [[nodiscard]] std::optional<base::SocketAddr> outer_ip() const;
    // Returns the observed addresses to announce, excluding this machine's own.
    [[nodiscard]] std::vector<base::SocketAddr> to_announce() const;
    [[nodiscard]] bool is_unsteady(const base::SocketAddr& addr) const {
        return is_unsteady_ && addr.family == last_.family && addr.ip == last_.ip;
    }
    // Returns up to kPunchAddrsMax addresses for hole punching, including our own, as the peer may share our network.
    [[nodiscard]] std::vector<base::SocketAddr> to_punch() const;
    // Whether a peer sees an address that this machine does not have. This detects a NAT even if it forwards a port and
    // its address is announced as our own.
    [[nodiscard]] bool is_translated() const {
        return std::any_of(observations_.begin(), observations_.end(), [&](const Observation& seen) {
            return !seen.address.is_loopback() && std::none_of(local_.begin(), local_.end(), [&](const auto& local) {
                return local.family == seen.address.family && local.ip == seen.address.ip;
            });
        });
    }
    // Some peer sees a public address, so it is not in the same private network.
    [[nodiscard]] bool is_seen_from_outside() const;
    // Whether peers see an address that is not one of our own announced addresses.
    [[nodiscard]] bool is_behind_nat() const {
        return std::any_of(kFamilies.begin(), kFamilies.end(), [&](base::IpFamily family) {
            const Seen seen = this->seen(family);
            return !seen.ports.empty() && !is_own(seen.ip);
        });
    }
    [[nodiscard]] const std::deque<Observation>& all() const { return observations_; }

private:
    static constexpr std::array<base::IpFamily, 2> kFamilies{base::IpFamily::v4, base::IpFamily::v6};
    // The chosen IP address and its reported ports, in order of report. `ports` is empty if no address was chosen.
    struct Seen {
        base::SocketAddr ip;  // Port 0.
        std::vector<std::uint16_t> ports;
    };
    [[nodiscard]] Seen seen(base::IpFamily family) const;
    [[nodiscard]] std::vector<Observation> believed(base::IpFamily family) const;
    [[nodiscard]] bool is_own(const base::SocketAddr& addr) const;

    void judge_steadiness(const base::SocketAddr& reported, Vantage vantage);

    IsMember is_member_;
    base::SocketAddr last_;  // The newest report of the public IPv4 address.
    bool is_unsteady_ = false;
    bool was_random_ = false;               // Random ports were seen since the port became unsteady.
    std::deque<Observation> observations_;  // Newest last.
    std::vector<base::SocketAddr> own_;
    std::vector<base::SocketAddr> local_;
    std::vector<base::SocketAddr> lost_;  // The IP addresses most recently lost, without ports.
};

}  // namespace grapevine::paths
