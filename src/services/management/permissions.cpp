#include "services/management/permissions.hpp"

#include "services/common/access_rules.hpp"

namespace grapevine::services::management {

namespace {

base::Status deny(const std::string& why) {
    return base::fail(base::ErrorCode::denied, why);
}

}  // namespace

base::Status Permissions::check(const base::EndpointId& caller, wire::Control needed) const {
    if (credentials_.principal_of(caller)) return deny("not allowed: a program without a token controls no node");
    const wire::Control named = !credentials_.is_guest(caller)       ? wire::Control::none
                                : policy_.managers.contains(caller)  ? wire::Control::manage
                                : policy_.observers.contains(caller) ? wire::Control::observe
                                                                     : wire::Control::none;
    const wire::Control most = credentials_.is_member(caller) ? wire::Control::manage : wire::Control::observe;
    if (std::max(named, std::min(most, credentials_.control_of(caller))) >= needed)
        return credentials_.is_catching_up() ? deny(std::string(kCatchingUpRefusal)) : base::Status();
    const std::string verb(wire::name(needed)), host = credentials_.host_of(caller);
    const std::string refusal =
        "not allowed: " + (host.empty() ? caller.short_hex() : host) + " may not " + verb + " it; ";
    if (!credentials_.authority())
        return deny(refusal + "in an open mesh, it must be started with " +
                    (needed == wire::Control::manage ? "--managers " : "--observers ") + caller.hex());
    if (credentials_.is_member(caller))
        return deny(refusal + "an issuer can grant that: grapevine set " + (host.empty() ? caller.short_hex() : host) +
                    " --" + verb);
    return deny(refusal +
                (needed > most
                     ? "visitors may at most observe"
                     : "a visitor needs that grant at home, and in the peering: grapevine peer CARD --observe"));
}

base::Status Permissions::check(const base::EndpointId& caller, const Arguments& request) const {
    using enum Operation::Access;
    const Operation& operation = request.operation();
    const std::string subject = "'" + std::string(operation.name) + "' ";
    if (operation.access == changes_locally || operation.access == uses)
        return deny("not allowed: " + subject + "works only on the node's own host");
    for (const Parameter& parameter : operation.parameters)
        if ((parameter.is_local || parameter.is_secret) && request.has(parameter.name))
            return deny("not allowed: " + subject + "with '" + std::string(parameter.name) +
                        "' works only on the node's own host");
    base::Status granted = check(caller, operation.access == reads ? wire::Control::observe : wire::Control::manage);
    if (!granted || operation.access != opens_network || policy_.takes_remote_rules) return granted;
    return deny("not allowed: its rules can be changed only on its own host, because it runs without --remote-rules");
}

}  // namespace grapevine::services::management
