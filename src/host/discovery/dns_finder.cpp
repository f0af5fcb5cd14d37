#include "host/discovery/dns_finder.hpp"

#include <algorithm>
#include <utility>

#include "net/wire/endpoint_txt.hpp"

namespace grapevine::host {

DnsFinder::DnsFinder(io::Runtime& runtime, wire::DnsName origin, Found found, io::ResolverOptions options)
    : runtime_(runtime), origin_(std::move(origin)), found_(std::move(found)), lookups_(kLookupsMax) {
    for (Lookup& lookup : lookups_)
        lookup.resolver = std::make_unique<io::Resolver>(runtime, options);
}

void DnsFinder::look_up(const base::EndpointId& id) {
    const auto same = [&](const Lookup& lookup) { return lookup.is_open && lookup.id == id; };
    const auto free = std::find_if(lookups_.begin(), lookups_.end(), [](const Lookup& one) { return !one.is_open; });
    if (free == lookups_.end() || std::any_of(lookups_.begin(), lookups_.end(), same)) return;
    free->id = id;
    free->is_open = true;
    free->resolver->lookup_txt(wire::endpoint_txt_name(id, origin_).text(), runtime_.now() + kTimeout,
                               [this, &lookup = *free](const auto& answer) { on_answer(lookup, answer); });
}

void DnsFinder::on_answer(Lookup& lookup, const base::Result<base::Bytes>& answer) {
    lookup.is_open = false;
    const auto message = answer ? wire::decode_dns(*answer) : tl::unexpected(answer.error());
    if (!message) {
        runtime_.log().write(io::LogLevel::debug, "paths.dns", "%s", message.error().message.c_str());
        return;
    }
    auto txt = wire::endpoint_txt_in(*message, wire::endpoint_txt_name(lookup.id, origin_));
    found_({{lookup.id, std::move(txt.addrs)}});
}

}  // namespace grapevine::host
