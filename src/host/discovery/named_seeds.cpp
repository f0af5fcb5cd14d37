#include "host/discovery/named_seeds.hpp"

#include <utility>

namespace grapevine::host {

NamedSeeds::NamedSeeds(io::Runtime& runtime, const std::vector<NamedSeed>& seeds, Resolved resolved,
                       io::ResolverOptions options)
    : runtime_(runtime), resolved_(std::move(resolved)) {
    for (const NamedSeed& seed : seeds) {
        seeds_.try_emplace(seed.id, Seed{seed, std::make_unique<io::Resolver>(runtime, options)});
        resolve(seed.id);
    }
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
        return resolved_({seed.name.id, {result->begin(), result->end()}});
    }
    if (seed.failure == result.error().message) return;
    seed.failure = result.error().message;
    runtime_.log().write(io::LogLevel::warn, "paths.seed", "seed %s: %s; it is looked up again",
                         seed.name.id.short_hex().c_str(), seed.failure.c_str());
}

}  // namespace grapevine::host
