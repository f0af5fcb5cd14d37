#pragma once

// Learns this node's public address and the type of its NAT from the addresses at which peers see it. This replaces a
// STUN server. Two peers suffice, or one that answers at two ports, as in RFC 5780.
//
// Rules
//  1. The newest report of each connected peer is kept, for each of its ports and IP versions. Reports are unverified,
//     so the majority decides the IP address, and the newest report breaks a tie. There are only kObserversMax, so a
//     new public address soon wins. A report from the same private network counts only if there is no other, and is
//     dropped first. Reports from members of the own mesh count before those of others.
//  2. The mapping is classified in the terms of RFC 4787 section 4.1. It is `none` if a peer sees one of this machine's
//     own addresses, and endpoint_independent if all peers see the same address. Otherwise the NAT is symmetric, and
//     allocates ports sequentially (`counted`) or at random (`random`).
//  3. An address is announced to everybody if all reports agree on its port, even if there is only one. A peer that is
//     about to punch a hole is also told the next kPredictedPorts ports, if the NAT is sequential or if a single report
//     leaves that open.
//  4. A report of a private address that this machine has lost was under way while it moved, and is ignored.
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
inline constexpr std::uint16_t kCountedStepMax = 16;  // Ports between two mappings of a NAT that is taken to count.

// At which port of the peer this node was seen.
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

    // An address at which no node can be is passed over.
    void observe(const base::EndpointId& by, const base::SocketAddr& address, Vantage vantage = Vantage::node_port);
    // The peer is not connected any more. What the last peer saw stays, and what the last one outside saw.
    void forget(const base::EndpointId& by);
    // Where this node listens: as it announces it, and on this machine.
    void set_own(std::span<const base::SocketAddr> own) { own_.assign(own.begin(), own.end()); }
    void set_local(std::span<const base::SocketAddr> local);
    // The network changed: what was seen before does not hold any more.
    void clear() { observations_.clear(); }

    [[nodiscard]] NatMapping mapping(base::IpFamily family = base::IpFamily::v4) const;
    [[nodiscard]] bool is_symmetric() const { return mapping() == NatMapping::random; }
    // The IPv4 address that counts, without port; absent: nobody has said any.
    [[nodiscard]] std::optional<base::SocketAddr> outer_ip() const;
    // Without those that this machine has anyway.
    [[nodiscard]] std::vector<base::SocketAddr> to_announce() const;
    [[nodiscard]] bool is_unsteady(const base::SocketAddr& addr) const {
        return is_unsteady_ && addr.family == last_.family && addr.ip == last_.ip;
    }
    // The own ones as well: the peer may be in the same network. At most kPunchAddrsMax.
    [[nodiscard]] std::vector<base::SocketAddr> to_punch() const;
    // A peer sees an address that this machine does not have. So there is a NAT, also if it forwards a port, and the
    // address is announced as an own one.
    [[nodiscard]] bool is_translated() const {
        return std::any_of(observations_.begin(), observations_.end(), [&](const Observation& seen) {
            return !seen.address.is_loopback() && std::none_of(local_.begin(), local_.end(), [&](const auto& local) {
                return local.family == seen.address.family && local.ip == seen.address.ip;
            });
        });
    }
    // Some peer sees a public address, so it is not in the same private network.
    [[nodiscard]] bool is_seen_from_outside() const;
    // Peers see an address that is not announced as an own one.
    [[nodiscard]] bool is_behind_nat() const {
        return std::any_of(kFamilies.begin(), kFamilies.end(), [&](base::IpFamily family) {
            const Seen seen = this->seen(family);
            return !seen.ports.empty() && !is_own(seen.ip);
        });
    }
    [[nodiscard]] const std::deque<Observation>& all() const { return observations_; }

private:
    static constexpr std::array<base::IpFamily, 2> kFamilies{base::IpFamily::v4, base::IpFamily::v6};
    // Ports at which the address that counts was seen, in the order of the reports; empty: none counts.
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
    bool was_random_ = false;               // Since it is unsteady.
    std::deque<Observation> observations_;  // Newest last.
    std::vector<base::SocketAddr> own_;
    std::vector<base::SocketAddr> local_;
    std::vector<base::SocketAddr> lost_;  // Without ports; of the last change that took any away.
};

}  // namespace grapevine::paths
