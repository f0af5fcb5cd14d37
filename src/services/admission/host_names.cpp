#include "services/admission/host_names.hpp"

#include <algorithm>

#include "base/encoding.hpp"
#include "base/parsing.hpp"
#include "kernel/wire/names.hpp"

namespace grapevine::services {

namespace {

constexpr std::size_t kProposedNameMax = 40;  // Leaves room for digits of the id.

}  // namespace

std::string host_name_from(std::string_view machine) {
    std::string name = base::lower_case(base::take_until(machine, '.').substr(0, kProposedNameMax));
    std::ranges::replace_if(name, [](char c) { return (c < 'a' || c > 'z') && (c < '0' || c > '9'); }, '-');
    return name.erase(0, name.find_first_not_of('-'));
}

bool HostNames::is_removed(const admission::RosterEntry& member) const {
    const auto ticket = wire::read_ticket(member.ticket);
    if (!ticket || !gatekeeper_.trusts(ticket->authority)) return true;
    const wire::SignedRecord* record = gatekeeper_.records().voiding(ticket->authority, ticket->value);
    return record != nullptr && !wire::is_replacement(*record);
}

std::vector<base::EndpointId> HostNames::called(const std::string& host) const {
    const std::vector<base::EndpointId> all = roster_.called(host);
    std::vector<base::EndpointId> members = all;
    if (all.size() > 1) std::erase_if(members, [this](const auto& id) { return is_removed(*roster_.find(id)); });
    return members.empty() ? all : members;
}

bool HostNames::is_removed(const base::EndpointId& node) const {
    const admission::RosterEntry* member = roster_.find(node);
    return member != nullptr && is_removed(*member);
}

std::string HostNames::host_of(const base::EndpointId& member) const {
    const admission::RosterEntry* entry = roster_.find(member);
    return entry != nullptr ? entry->host : std::string();
}

bool HostNames::is_mesh(const std::string& word) const {
    return word == mesh() || gatekeeper_.records().peerings().contains(word);
}

bool HostNames::is_type(const std::string& word) const {
    return roster_.has_type(word) || !directory_.of_type(word).empty();
}

// "type.digits" could also be a mesh and a type that looks like digits. It is the former if this mesh has the type.
std::string HostNames::with_mesh(std::string_view name) const {
    const std::size_t dot = name.find('.');
    if (dot == std::string_view::npos)
        return wire::parse_name("", name) ? mesh() + '.' + std::string(name) : std::string(name);
    if (name.starts_with(mesh()) && dot == mesh().size()) return std::string(name);
    std::string longer = mesh() + '.' + std::string(name);
    return wire::split_name(longer) && is_type(std::string(name.substr(0, dot))) ? longer : std::string(name);
}

std::string HostNames::exact_name(const base::EndpointId& member, std::size_t digits) const {
    const admission::RosterEntry* entry = roster_.find(member);
    return entry != nullptr ? mesh() + '.' + entry->type + '.' + member.short_hex(digits) : directory_.name_of(member);
}

base::Result<base::EndpointId> HostNames::only_one(std::string_view name,
                                                   const std::vector<base::EndpointId>& fits) const {
    const std::string subject = "'" + base::printable(name) + "': ";
    if (fits.size() == 1) return fits.front();
    if (fits.empty())
        return base::fail(base::ErrorCode::not_found, subject + "no known member has this name" + suggestion_for(name));
    return base::invalid(subject + "is the name of both " + exact_name(fits[0], wire::kNameDigits) + " and " +
                         exact_name(fits[1], wire::kNameDigits) + "; rename one with 'grapevine set'");
}

base::Result<std::string> HostNames::full_name(std::string_view name) const {
    std::string full = with_mesh(name);
    const auto parts = roster_.members().empty() ? std::nullopt : wire::split_name(full);
    if (!parts || parts->mesh != mesh() || !parts->digits.empty()) return full;
    const std::string word(parts->type);
    const std::vector<base::EndpointId> hosts = called(word);
    if (hosts.empty() || (word != name && is_type(word))) return full;
    const auto host = only_one(name, hosts);
    if (!host) return tl::unexpected(host.error());
    if (is_type(word) && roster_.find(*host)->type != word)
        return base::invalid("'" + word + "': is both a type and the name of " + exact_name(*host, wire::kNameDigits) +
                             "; rename that with 'grapevine set'");
    return exact_name(*host, 2 * base::kIdBytes);
}

std::vector<base::EndpointId> HostNames::members_named(const std::string& type, std::string_view digits) const {
    std::vector<base::EndpointId> fits =
        gatekeeper_.closed() ? std::vector<base::EndpointId>() : directory_.of_type(type);
    for (const auto& [id, member] : roster_.members())
        if (member.type == type && gatekeeper_.closed()) fits.push_back(id);
    std::erase_if(fits, [&](const auto& id) { return !wire::begins_with(id, digits); });
    return fits;
}

bool HostNames::is_older(const base::EndpointId& member) const {
    const admission::RosterEntry* entry = roster_.find(member);
    const auto theirs = wire::read_ticket(entry != nullptr ? entry->ticket : base::ByteView());
    return theirs && theirs->value.admitted_unix_ms() <= roster_.began_unix_ms();
}

base::Result<std::string> HostNames::meaning_of(const std::string& who, Credentials::Hosts hosts) const {
    const auto unknown = [&](const std::string& why) {
        return base::fail(base::ErrorCode::not_found, "'" + who + "': " + why);
    };
    std::string full = is_mesh(who) ? who : with_mesh(who);
    const auto parts = wire::split_name(full);
    if (!parts || parts->mesh != mesh()) {
        const std::string other(parts ? parts->mesh : who);
        if (parts && !parts->digits.empty()) return unknown("a node of another mesh must be allowed by its id");
        if (other == mesh() || gatekeeper_.peering(other) != nullptr) return who;
        return unknown("matches nobody, because mesh " + other + " is not peered with this one");
    }
    const std::string word(parts->type);
    const bool may_be_host = word == who || (hosts == Credentials::Hosts::any_dotted && !is_type(word));
    std::vector<base::EndpointId> fits = !parts->digits.empty() ? members_named(word, parts->digits)
                                         : may_be_host          ? called(word)
                                                                : std::vector<base::EndpointId>();
    for (const auto& [id, member] : roster_.members())
        if (word == who && word.size() >= wire::kNameDigits && member.host != word && id.hex().starts_with(word))
            fits.push_back(id);
    if (fits.empty() && parts->digits.empty() && is_type(word)) return full;
    const auto member = only_one(who, fits);
    if (!member) return tl::unexpected(member.error());
    if (hosts == Credentials::Hosts::older && !is_older(*member))
        return unknown(
            "that node has joined since the rule was set; to allow it, set the rule again with 'grapevine expose'");
    return member->hex();
}

std::string HostNames::suggestion_for(std::string_view name) const {
    std::vector<std::string_view> words;
    for (const auto& [id, member] : roster_.members()) {
        words.push_back(member.type);
        if (!member.host.empty()) words.push_back(member.host);
    }
    if (name.starts_with(mesh() + '.')) name.remove_prefix(mesh().size() + 1);
    return base::did_you_mean(name, words);
}

base::Status HostNames::check_free(const base::EndpointId& node, const std::string& type,
                                   const std::string& host) const {
    const auto owner_of = [&](const std::string& word) -> std::optional<base::EndpointId> {
        for (const base::EndpointId& id : roster_.called(word))
            if (id != node && !is_removed(*roster_.find(id))) return id;
        return std::nullopt;
    };
    if (type == wire::kProgramType || host == wire::kProgramType)
        return base::invalid("'program': is the type of programs that use their host's node; choose another word");
    if (const auto other = owner_of(type); other && roster_.find(*other)->type != type)
        return base::invalid("type '" + type + "': is the name of " + exact_name(*other, wire::kNameDigits) +
                             "; rename that with 'grapevine set', or choose another type");
    if (host.empty()) return {};
    if (const auto valid = wire::parse_name("name", host); !valid) return tl::unexpected(valid.error());
    if (const auto other = owner_of(host))
        return base::invalid("name '" + host + "': belongs to " + exact_name(*other, wire::kNameDigits) +
                             "; rename or remove that first");
    const auto has_it_as_type = [&](const auto& one) { return one.first != node && one.second.type == host; };
    if (is_mesh(host) || (host != type && std::ranges::any_of(roster_.members(), has_it_as_type)))
        return base::invalid("name '" + host + "': is the name of a " + (is_mesh(host) ? "mesh" : "type"));
    return {};
}

std::string HostNames::free_name(const base::EndpointId& node, const std::string& type, const std::string& wanted,
                                 const admission::Invitations& invitations) const {
    const auto was_used = [&](const std::string& name) {
        return roster_.was_host(name) || (name != type && roster_.was_type(name)) ||
               std::ranges::any_of(invitations, [&](const auto& one) {
                   return one.second.terms.host == name || (one.second.terms.type == name && name != type);
               });
    };
    for (const std::string& name :
         {wanted, wanted.substr(0, kProposedNameMax) + '-' + node.short_hex(wire::kNameDigits)})
        if (!wanted.empty() && !was_used(name) && check_free(node, type, name)) return name;
    return {};
}

}  // namespace grapevine::services
