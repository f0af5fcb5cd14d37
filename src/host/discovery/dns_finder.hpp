#pragma once

// Finds endpoints by id in the DNS, in the TXT records at `_iroh.<z-base-32 of the id>.<origin>` that iroh's name
// servers publish (net/wire/endpoint_txt.hpp).

#include <memory>
#include <vector>

#include "host/discovery/finder.hpp"
#include "net/wire/dns.hpp"
#include "platform/net/host_resolver.hpp"

namespace grapevine::host {

class DnsFinder final : public Finder {
public:
    // Concurrent lookups. Extra requests are dropped and retried later.
    static constexpr std::size_t kLookupsMax = 8;
    static constexpr base::Duration kTimeout = std::chrono::seconds(10);

    // `runtime` outlives it.
    DnsFinder(io::Runtime& runtime, wire::DnsName origin, Found found, io::ResolverOptions options = {});

    void look_up(const base::EndpointId& id) override;

private:
    struct Lookup {
        std::unique_ptr<io::Resolver> resolver;
        base::EndpointId id;
        bool is_open = false;
    };
    void on_answer(Lookup& lookup, const base::Result<base::Bytes>& answer);

    io::Runtime& runtime_;
    wire::DnsName origin_;
    Found found_;
    std::vector<Lookup> lookups_;
};

}  // namespace grapevine::host
