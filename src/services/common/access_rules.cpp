#include "services/common/access_rules.hpp"

#include "kernel/wire/names.hpp"

namespace grapevine::services {

namespace {

bool is_name_in_rule(const std::string& who) {
    return wire::split_name(who) || wire::parse_name("", who);
}

}  // namespace

base::Result<std::string> parse_allowed(std::string_view who) {
    if (const auto id = base::EndpointId::parse(who)) return id->hex();
    if (who == kAnybody || is_name_in_rule(std::string(who))) return std::string(who);
    return base::invalid("must allow a host's name, an id, MESH.TYPE or MESH");
}

bool pin_names(std::vector<std::string>& allowed, const Credentials& credentials, Credentials::Hosts hosts) {
    bool has_changed = false;
    for (std::string& who : allowed) {
        const auto meaning = is_name_in_rule(who) ? credentials.meaning_of(who, hosts) : who;
        if (!meaning || *meaning == who) continue;
        who = *meaning;
        has_changed = true;
    }
    return has_changed;
}

std::string refusal_of(const Caller& caller, const std::vector<std::string>& allowed, const Credentials& credentials) {
    if (!caller.is_among(allowed)) {
        const Caller named =
            caller.principal ? Caller{caller.principal->first, caller.mesh, caller.principal->second} : caller;
        const std::string host = credentials.host_of(named.id);
        return "not allowed: no rule names " + named.name() + (host.empty() ? "" : " (" + host + ")");
    }
    if (credentials.is_catching_up()) return std::string(kCatchingUpRefusal);
    return {};
}

std::vector<std::string> warnings_about(const std::vector<std::string>& allowed, const Credentials& credentials) {
    std::vector<std::string> warnings;
    for (const std::string& who : allowed) {
        if (const auto id = base::EndpointId::parse(who); id && credentials.is_removed(*id))
            warnings.push_back("it allows " + id->short_hex() +
                               ", which was removed; for a host that replaces it, set the rule again");
        if (!is_name_in_rule(who) && who != kAnybody) continue;
        const auto parts = wire::split_name(who);
        if (!credentials.authority() && (!parts || parts->digits.empty()))
            warnings.push_back("the mesh is open, so anybody can call itself " + who +
                               "; allow ids, or close the mesh");
        else if (const auto meaning = who == kAnybody ? who : credentials.meaning_of(who, Credentials::Hosts::older);
                 !meaning)
            warnings.push_back(meaning.error().message);
    }
    return warnings;
}

}  // namespace grapevine::services
