#include "services/forward/forward_rules.hpp"

#include <algorithm>
#include <tuple>

#include "base/encoding.hpp"
#include "base/socket_addr.hpp"
#include "kernel/wire/digest.hpp"
#include "kernel/wire/names.hpp"
#include "net/wire/addr.hpp"
#include "services/common/access_rules.hpp"
#include "services/delivery/wire/delivery.hpp"

namespace grapevine::services::forward {
namespace {

std::pair<std::string, std::string> halves_of(const std::string& text, std::size_t equals) {
    return {text.substr(0, equals), equals == std::string::npos ? "" : text.substr(equals + 1)};
}

base::Status add_exposed(ForwardRules& rules, const std::string& text) {
    const auto [service, address] = halves_of(text, text.find('='));
    if (address.empty()) return base::invalid("must be SERVICE=ADDRESS, as in pg=127.0.0.1:5432");
    if (auto named = wire::check_services({service}); !named) return named;
    const auto backend = StreamAddr::parse(address);
    if (!backend) return tl::unexpected(backend.error());
    if (!rules.exposed.emplace(service, ExposeRule{*backend}).second)
        return base::invalid("the service is given twice");
    return {};
}

base::Status add_allowed(ForwardRules& rules, const std::string& text) {
    const auto [service, who] = halves_of(text, text.find('='));
    const auto rule = rules.exposed.find(service);
    if (who.empty()) return base::invalid("must be SERVICE=WHO, as in pg=home.laptop");
    const bool is_dumbpipe = who.starts_with(kDumbpipePrefix);
    const auto id = base::EndpointId::parse(who.substr(is_dumbpipe ? kDumbpipePrefix.size() : 0));
    if (is_dumbpipe && !id) return base::invalid("a dumbpipe is named by its whole id, 64 hex digits");
    const auto entry = is_dumbpipe ? dumbpipe_name(*id) : parse_allowed(who);
    if (!entry) return tl::unexpected(entry.error());
    if (auto named = wire::check_services({service}); !named) return named;
    if (rule == rules.exposed.end())  // Not an error, so that deleting just the service from the settings works.
        rules.allowed_but_not_exposed.insert(service);
    else
        rule->second.allowed.push_back(*entry);
    return {};
}

base::Status add_proxy_protocol(ForwardRules& rules, const std::string& service) {
    const auto rule = rules.exposed.find(service);
    if (rule == rules.exposed.end()) return base::invalid("no such service is exposed");
    rule->second.sends_proxy_header = true;
    return {};
}

base::Status add_listener(ForwardRules& rules, const std::string& address, std::string_view target) {
    const auto listen = StreamAddr::parse(address);
    if (!listen) return tl::unexpected(listen.error());
    if (!listen->is_unix() && !base::SocketAddr::parse(listen->text()))
        return base::invalid("a listener needs an IP address, or a port alone for 127.0.0.1");
    if (!rules.forwards.emplace(*listen, target).second) return base::invalid("the address is given twice");
    return {};
}

base::Status add_forward(ForwardRules& rules, const std::string& text) {
    const auto [address, name] = halves_of(text, text.rfind('='));
    if (name.empty()) return base::invalid("must be ADDRESS=NAME/SERVICE, as in 15432=home.db/pg");
    const base::Status added = add_listener(rules, address, name);
    return added ? check_forward_target(name) : added;
}

base::Status add_proxy(ForwardRules& rules, const std::string& address) {
    return add_listener(rules, address, kAnyService);
}

}  // namespace

bool ExposeRule::allows_dumbpipe(const base::EndpointId& id) const {
    return std::ranges::count(allowed, dumbpipe_name(id)) > 0;
}

std::string dumbpipe_name(const base::EndpointId& id) {
    return std::string(kDumbpipePrefix) + id.hex();
}

base::Status check_forward_target(std::string_view target) {
    if (is_dumbpipe_target(target) && wire::parse_ticket(target)) return {};
    const auto [node, service] = wire::split_service(target);
    if (!service || !wire::is_target_name(target) ||
        (!wire::split_name(node) && !wire::parse_name("", node) && !base::EndpointId::parse(node)))
        return base::invalid(
            "must be a service (nas/pg, home.db/pg, home.db.239dc9/pg or ID/pg), or a dumbpipe's ticket");
    return wire::check_services({std::string(*service)});
}

base::Result<ForwardRules> parse_forward_rules(const ForwardTexts& texts) {
    ForwardRules rules;
    for (const auto& [flag, values, add] :
         {std::tuple("expose", &texts.expose, &add_exposed), std::tuple("allow", &texts.allow, &add_allowed),
          std::tuple("proxy-protocol", &texts.proxy_protocol, &add_proxy_protocol),
          std::tuple("forward", &texts.forward, &add_forward), std::tuple("proxy", &texts.proxy, &add_proxy)})
        for (const std::string& value : *values)
            if (const auto added = add(rules, value); !added)
                return base::invalid(std::string(flag) + " '" + base::printable(value) + "': " + added.error().message);
    return rules;
}

ForwardTexts texts_of(const ForwardRules& rules) {
    ForwardTexts texts;
    for (const auto& [service, rule] : rules.exposed) {
        texts.expose.push_back(service + '=' + rule.backend.text());
        for (const std::string& who : rule.allowed)
            texts.allow.push_back(service + '=' + who);
        if (rule.sends_proxy_header) texts.proxy_protocol.push_back(service);
    }
    for (const auto& [listen, target] : rules.forwards)
        target == kAnyService ? texts.proxy.push_back(listen.text())
                              : texts.forward.push_back(listen.text() + '=' + target);
    return texts;
}

}  // namespace grapevine::services::forward
