#pragma once

// Resolves seeds that are given by host name ("<id>@seed.example:7421"), or announce one (net/wire/dns_addr.hpp). A
// name is resolved at the start and before each retry of the seed, at most once in kPause. If that fails, the previous
// addresses stay in use.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "net/wire/addr.hpp"
#include "platform/net/host_resolver.hpp"

namespace grapevine::host {

struct NamedSeed {
    base::EndpointId id;
    std::string host;
    std::uint16_t port = 0;
    std::vector<wire::TransportAddr> also{};  // Tried beside the resolved addresses.
    bool serves_relay = false;                // At the same address and port.
    friend bool operator==(const NamedSeed&, const NamedSeed&) = default;
};

class NamedSeeds {
public:
    static constexpr base::Duration kPause = std::chrono::seconds(5);
    static constexpr base::Duration kTimeout = std::chrono::seconds(10);

    using Resolved = std::function<void(const wire::EndpointAddr&)>;

    NamedSeeds(io::Runtime& runtime, const std::vector<NamedSeed>& seeds, Resolved resolved,
               io::ResolverOptions options = {});

    // Adds a seed, or changes its name.
    void add(const NamedSeed& seed);
    // Does nothing for a seed without a host name.
    void resolve(const base::EndpointId& id);

private:
    struct Seed {
        NamedSeed name;
        std::unique_ptr<io::Resolver> resolver;
        base::TimePoint next{};  // Earliest time of the next lookup.
        std::string failure{};   // The last failure logged.
    };
    void on_result(Seed& seed, const base::Result<std::vector<base::SocketAddr>>& result);

    io::Runtime& runtime_;
    Resolved resolved_;
    io::ResolverOptions options_;
    std::map<base::EndpointId, Seed> seeds_;  // Bounded by the configuration, and by the number of issuers.
};

}  // namespace grapevine::host
