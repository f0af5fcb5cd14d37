#include "host/discovery/named_seeds.hpp"
#include "net/paths/relay_addrs.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::host {

NamedSeeds::NamedSeeds(io::Runtime& runtime, const std::vector<NamedSeed>& seeds, Resolved resolved,
                       io::ResolverOptions options)
    : runtime_(runtime), resolved_(std::move(resolved)), options_(std::move(options)) {
    for (const NamedSeed& seed : seeds)
        add(seed);
}

void NamedSeeds::add(const NamedSeed& seed) {
    Seed& known = seeds_[seed.id];
    if (!known.resolver) known.resolver = std::make_unique<io::Resolver>(runtime_, options_);
    if (std::exchange(known.name, seed) != seed) resolve(seed.id);
}

void NamedSeeds::resolve(const base::EndpointId& id) {
    const auto found = seeds_.find(id);
    if (found == seeds_.end() || runtime_.now() < found->second.next) return;
    Seed& seed = found->second;
    seed.next = runtime_.now() + kTimeout + kPause;  // Overwritten when the result arrives.
    seed.resolver->lookup(seed.name.host, seed.name.port, runtime_.now() + kTimeout,
                          [this, &seed](const auto& result) { on_result(seed, result); });
}

void NamedSeeds::on_result(Seed& seed, const base::Result<std::vector<base::SocketAddr>>& result) {
    seed.next = runtime_.now() + kPause;
    if (result) {
        seed.failure.clear();
        wire::EndpointAddr found{seed.name.id, {result->begin(), result->end()}};
        if (seed.name.serves_relay && !result->empty()) found.addrs.emplace_back(paths::relay_at(result->front()));
        for (const wire::TransportAddr& addr : seed.name.also)
            if (std::ranges::count(found.addrs, addr) == 0) found.addrs.push_back(addr);
        return resolved_(found);
    }
    if (seed.failure == result.error().message) return;
    seed.failure = result.error().message;
    runtime_.log().write(io::LogLevel::warn, "paths.seed", "seed %s: %s; it is looked up again",
                         seed.name.id.short_hex().c_str(), seed.failure.c_str());
}

}  // namespace grapevine::host
