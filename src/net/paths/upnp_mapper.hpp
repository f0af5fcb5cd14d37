#pragma once

// Asks a router by UPnP to forward a port. The steps are search, description, external address and mapping
// (net/wire/upnp.hpp).
//
// Rules
//  1. Only the default gateway is contacted. Answers from other devices, and URLs on other hosts, are ignored.
//     Otherwise any device on the network could make this node send HTTP requests.
//  2. A service without a public address is skipped, because routers also describe unused connections.
//  3. If another host has the port, random ones are tried, up to kPortsMax ports in all.
//  4. If the router supports only permanent mappings, it gets one. That stays until remove(), or until another node
//     with this port replaces it.
//  5. One run makes at most kCallsMax calls.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/rng.hpp"
#include "base/time.hpp"
#include "net/paths/router.hpp"
#include "net/wire/upnp.hpp"

namespace grapevine::paths {

class UpnpMapper {
public:
    static constexpr int kSearches = 2;
    // Our search asks devices to answer within 1 s.
    static constexpr base::Duration kSearchTimeout = std::chrono::milliseconds(1500);
    static constexpr int kPortsMax = 3;
    static constexpr int kCallsMax = 16;

    enum class State : std::uint8_t { idle, asking, mapped, failed };

    UpnpMapper(std::uint16_t local_port, base::Rng& rng) : local_port_(local_port), rng_(rng) {}

    void start(const Gateway& gateway, std::uint16_t wished_port, std::uint32_t lifetime, base::TimePoint now,
               PortMapperEffects& out);
    void on_search_answer(std::string_view answer, PortMapperEffects& out);
    void on_reply(const RouterReply& reply, PortMapperEffects& out);
    void on_deadline(base::TimePoint now, PortMapperEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;
    // Deletes the last granted mapping, even while it is being renewed. The router's reply is ignored.
    void remove(PortMapperEffects& out);
    // Stops making requests. A pending mapping is deleted only once the reply confirms that it is ours, because the
    // port may belong to another host.
    void withdraw();

    [[nodiscard]] State state() const;
    [[nodiscard]] bool is_withdrawing() const { return step_ == Step::withdrawing; }
    // Valid in state `mapped`.
    [[nodiscard]] const wire::Ipv4& external() const { return external_; }
    [[nodiscard]] std::uint16_t external_port() const { return port_; }
    // In seconds. A permanent mapping is reported as one day, so that it is still renewed.
    [[nodiscard]] std::uint32_t lifetime() const { return lifetime_ == 0 ? 24 * 3600 : lifetime_; }
    // Valid in state `failed`. Empty if the router does not support UPnP.
    [[nodiscard]] const std::string& why_not() const { return why_not_; }

private:
    enum class Step : std::uint8_t {
        idle,
        searching,
        describing,
        asking_address,
        mapping,
        mapped,
        withdrawing,
        failed
    };

    void search(base::TimePoint now, PortMapperEffects& out);
    void on_description(const RouterReply& reply, PortMapperEffects& out);
    void on_address(const RouterReply& reply, PortMapperEffects& out);
    void on_mapping(const RouterReply& reply, PortMapperEffects& out);
    void ask_address(PortMapperEffects& out);
    void ask_mapping(PortMapperEffects& out);
    [[nodiscard]] CallRouter deletion() const;
    void next_service(std::string why, PortMapperEffects& out);
    void call(Step step, const wire::UpnpUrl& url, wire::UpnpCall what, PortMapperEffects& out);
    void fail(std::string why);
    [[nodiscard]] bool is_gateway(const wire::UpnpUrl& url) const;

    const std::uint16_t local_port_;
    base::Rng& rng_;
    Gateway gateway_;
    Step step_ = Step::idle;
    base::TimePoint due_;  // When the search times out.
    int searches_ = 0, calls_ = 0, ports_ = 0;
    wire::UpnpUrl description_;
    std::vector<wire::UpnpService> services_;  // The first is being asked, or has the mapping.
    wire::Ipv4 external_{};
    std::uint16_t port_ = 0;
    std::uint32_t lifetime_ = 0;
    std::optional<CallRouter> deletion_;  // The call that deletes the last granted mapping.
    std::string why_not_;
};

}  // namespace grapevine::paths
