#pragma once

// Asks the router to forward a UDP port to this node, and renews the mapping. It is sans-IO.
//
// Rules
//  1. It tries PCP, then NAT-PMP, then UPnP. A router that speaks only one of the first two says so when it is asked in
//     the other (RFC 6887, appendix A).
//  2. Timeouts are short. PCP is sent once and gets 3 s (RFC 6887, section 8.1.1); NAT-PMP uses the same port and makes
//     up for a lost datagram. NAT-PMP is sent four times, with waits that double from 250 ms (RFC 6886, section 3.1,
//     has nine). A silent router costs seven datagrams and 10 s in all. An ICMP port unreachable ends PCP and NAT-PMP
//     at once.
//  3. After a failure it pauses for retry_after, unless the network changes. Without a default gateway, it asks the
//     kernel again after 1 s, doubling up to retry_after, because an address appears before its route.
//  4. A mapping is renewed after half of its lifetime plus a jitter of up to an eighth. If that fails, it is renewed
//     after half of the rest, and so on (RFC 6887, section 11.2.1). When it expires, everything starts over.
//  5. If the router announces that it has lost its mappings, it is asked at once.
//  6. Network changes and announcements start a new attempt at the same gateway at most every again_after.
//
// A hostile router can make this node announce one wrong address, and change it every again_after. Lifetimes are
// clamped between lifetime_min and lifetime_max. Answers that do not match the request are ignored.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/rng.hpp"
#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "net/paths/router.hpp"
#include "net/paths/upnp_mapper.hpp"
#include "net/wire/port_mapping.hpp"

namespace grapevine::paths {

struct PortMapperConfig {
    std::uint32_t lifetime = 7200;  // Requested lifetime in seconds (RFC 6886, section 3.3).
    // Shorter grants are rejected (RFC 6887, section 15: 2 min).
    base::Duration lifetime_min = std::chrono::minutes(1);
    base::Duration lifetime_max = std::chrono::hours(24);
    base::Duration pcp_timeout = std::chrono::seconds(3);
    base::Duration nat_pmp_timeout = std::chrono::milliseconds(250);  // Of the first attempt.
    int nat_pmp_attempts = 4;
    base::Duration retry_after = std::chrono::hours(1);
    base::Duration again_after = std::chrono::seconds(10);
    base::Duration gateway_first = std::chrono::seconds(1);
    base::Duration renew_min = std::chrono::seconds(4);  // RFC 6887, section 11.2.1.
};

enum class MappedBy : std::uint8_t { pcp, nat_pmp, upnp };
std::string_view name(MappedBy protocol);  // "pcp", "nat-pmp", "upnp"

struct MappedPort {
    base::SocketAddr external;
    base::TimePoint until;
    MappedBy protocol = MappedBy::pcp;
    friend bool operator==(const MappedPort&, const MappedPort&) = default;
};

struct PortMapperCounters {
    std::uint64_t asked = 0;     // Attempts by any protocol.
    std::uint64_t granted = 0;   // Mappings and renewals.
    std::uint64_t refused = 0;   // The router refused, or its offer was unacceptable.
    std::uint64_t ignored = 0;   // Answers that are malformed or match no request.
    std::uint64_t restarts = 0;  // Router restarts.
    friend bool operator==(const PortMapperCounters&, const PortMapperCounters&) = default;
};

class PortMapper {
public:
    // The nonce should be secret, and the same after a restart of the node: a router refuses to renew a mapping for a
    // host that does not know its nonce (RFC 6887, section 11.3).
    PortMapper(std::uint16_t local_port, const wire::MappingNonce& nonce, const PortMapperConfig& config,
               base::Rng& rng);

    // At the start, and whenever the addresses of this machine change.
    void on_network_change(base::TimePoint now, PortMapperEffects& out);
    void on_gateway(const std::optional<Gateway>& gateway, base::TimePoint now, PortMapperEffects& out);
    // Handles a datagram from the gateway's port wire::kRouterPort.
    void on_router_answer(base::ByteView datagram, base::TimePoint now, PortMapperEffects& out);
    // Handles a multicast from the gateway to wire::kAnnouncementPort.
    void on_announcement(base::ByteView datagram, base::TimePoint now);
    // Called on an ICMP port unreachable for wire::kRouterPort.
    void on_port_unreachable(base::TimePoint now, PortMapperEffects& out);
    // Handles an SSDP response from any port of the gateway.
    void on_search_answer(std::string_view datagram, base::TimePoint now, PortMapperEffects& out);
    void on_reply(const RouterReply& reply, base::TimePoint now, PortMapperEffects& out);
    void on_deadline(base::TimePoint now, PortMapperEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    // Deletes the mapping, even one that was only requested. The mapper then stays idle until the network changes.
    void end(PortMapperEffects& out);

    [[nodiscard]] const std::optional<MappedPort>& mapping() const { return mapping_; }
    // Whether the caller should listen for the gateway's announcements.
    [[nodiscard]] bool wants_announcements() const;
    // Whether a request is in progress, so that answers may arrive.
    [[nodiscard]] bool is_asking() const { return phase_ != Phase::resting; }
    // Why there is no mapping; empty if there is one.
    [[nodiscard]] const std::string& why_not() const { return why_not_; }
    [[nodiscard]] const PortMapperCounters& counters() const { return counters_; }

private:
    enum class Phase : std::uint8_t { resting, pcp, nat_pmp, upnp };

    void begin(Phase phase, base::TimePoint now, PortMapperEffects& out);
    void attempt(base::TimePoint now, PortMapperEffects& out);
    void ask_pcp(base::TimePoint now, PortMapperEffects& out);
    void ask_nat_pmp(base::TimePoint now, PortMapperEffects& out);
    void on_answer(const wire::PcpMapping& answer, base::TimePoint now, PortMapperEffects& out);
    void on_answer(const wire::NatPmpAddress& answer, base::TimePoint now, PortMapperEffects& out);
    void on_answer(const wire::NatPmpMapping& answer, base::TimePoint now, PortMapperEffects& out);
    void on_answer(const wire::PcpAnnouncement& answer, base::TimePoint now, PortMapperEffects& out);
    void on_answer(const wire::MappingRefusal& answer, base::TimePoint now, PortMapperEffects& out);
    void follow_upnp(base::TimePoint now, PortMapperEffects& out);
    void remove(MappedBy protocol, PortMapperEffects& out);
    bool note_epoch(wire::MappingProtocol protocol, std::uint32_t epoch, base::TimePoint now);

    void grant(const wire::Ipv4& address, std::uint16_t port, std::uint32_t lifetime, MappedBy protocol,
               base::TimePoint now, PortMapperEffects& out);
    void refuse(std::string why, base::TimePoint now, PortMapperEffects& out);
    void next_protocol(base::TimePoint now, PortMapperEffects& out);
    void ask_again_soon(base::TimePoint now);
    void wait_for_renewal(base::TimePoint now);
    void rest(std::string why, base::TimePoint until);
    void lose_mapping(PortMapperEffects& out);
    [[nodiscard]] std::uint16_t wished_port() const;

    const std::uint16_t local_port_;
    const wire::MappingNonce nonce_;
    const PortMapperConfig config_;
    base::Rng& rng_;
    std::optional<Gateway> gateway_;
    Phase phase_ = Phase::resting;
    int attempts_ = 0;              // In this phase.
    bool returned_to_pcp_ = false;  // Falling back from NAT-PMP to PCP is allowed only once.
    std::optional<base::TimePoint> deadline_;
    std::optional<base::TimePoint> last_asked_;  // When the last round of protocols began.
    base::Duration gateway_wait_{};
    std::optional<wire::Ipv4> nat_pmp_address_;  // The external address, from the first of NAT-PMP's two answers.
    UpnpMapper upnp_;
    RouterEpoch epoch_;
    std::optional<MappedPort> mapping_;
    std::string refusal_;  // The first refusal in this round of protocols.
    std::string why_not_;
    PortMapperCounters counters_;
};

}  // namespace grapevine::paths
