#pragma once

// Runs the enabled discovery mechanisms (finder.hpp) for a node, and lets paths::AddressLookup decide which results to
// try. If none is enabled and no seed is a host name, it does nothing and has no timer.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ed25519.hpp"
#include "host/discovery/dht_finder.hpp"
#include "host/discovery/finder.hpp"
#include "host/discovery/named_seeds.hpp"
#include "host/discovery/pkarr_finder.hpp"
#include "host/host.hpp"
#include "host/stack/stack_types.hpp"
#include "net/paths/address_lookup.hpp"
#include "net/wire/dns.hpp"
#include "platform/loop/task.hpp"
#include "platform/net/interfaces.hpp"

namespace grapevine::host {

enum class Mdns : std::uint8_t { off, on };

struct DiscoveryConfig {
    std::string mesh;
    Mdns mdns = Mdns::off;
    std::vector<NamedSeed> named_seeds{};
    std::optional<wire::DnsName> dns_origin{};  // The domain under which iroh's DNS records are looked up.
    std::optional<HttpPlace> pkarr{};           // A pkarr server, for both lookups and publishing.
    std::vector<io::HostPort> dht_bootstrap{};  // Bootstrap nodes of the BitTorrent DHT.
};

class Discovery {
public:
    // `host` must have a mesh, and must outlive this.
    Discovery(Host& host, const base::SecretKey& key, const DiscoveryConfig& config);
    Discovery(const Discovery&) = delete;
    Discovery& operator=(const Discovery&) = delete;

    void on_event(const stack::Event& event);
    [[nodiscard]] const paths::AddressLookup& lookup() const { return lookup_; }

private:
    void follow_dns_name(const wire::EndpointAddr& node);
    void open_mdns(const std::string& mesh);
    void open_dht(const std::vector<io::HostPort>& bootstrap, const base::SecretKey& key);
    template <typename Kind>
    void take(base::Result<std::unique_ptr<Kind>> finder);
    [[nodiscard]] Finder::Found found();
    void publish();
    void review_seeds();
    void review_connectivity();
    void carry_out(const paths::LookupEffects& effects);
    void run();
    void arm();
    [[nodiscard]] paths::MeshView mesh_view() const;

    Host& host_;
    paths::AddressLookup lookup_;
    std::vector<std::unique_ptr<Finder>> finders_;
    NamedSeeds named_;
    std::unique_ptr<io::InterfaceWatch> interfaces_;
    std::vector<base::SocketAddr> published_;
    paths::Connectivity connectivity_ = paths::Connectivity::isolated;
    io::Task timer_;
};

}  // namespace grapevine::host
