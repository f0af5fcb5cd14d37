#include "kernel/node/contacts.hpp"

#include <algorithm>

#include "kernel/wire/names.hpp"

namespace grapevine::node {

std::optional<base::EndpointId> Contacts::put(wire::SignedMessage message, ContactSource source, base::TimePoint now) {
    const base::EndpointId id = message.signer;
    Contact contact{std::get<wire::Digest>(std::move(message.claim)), std::move(message.envelope), source, {}, now};
    if (source == ContactSource::found && contact.digest.is_leaf) contact.parents = contact.digest.neighbors;
    if (const Contact* known = find(id); known != nullptr && source == ContactSource::found) {
        if (known->is_attached()) return std::nullopt;
        if (now - known->known_at < kClaimsWithin) {
            Contact other = *known;
            if (other.digest.sequence > contact.digest.sequence) std::swap(other, contact);
            for (const base::EndpointId& parent : other.parents)
                if (contact.parents.size() < kClaimsMax && std::ranges::count(contact.parents, parent) == 0)
                    contact.parents.push_back(parent);
            contact.known_at = now;
        }
    }
    erase(id);
    std::optional<base::EndpointId> dropped;
    if (source == ContactSource::found && found_.size() >= kFoundContactsMax)
        erase(*(dropped = found_.begin()->second));
    if (source == ContactSource::found) found_.emplace(now, id);
    by_type_.emplace(contact.digest.type, id);
    contacts_.emplace(id, std::move(contact));
    return dropped;
}

void Contacts::erase(const base::EndpointId& id) {
    const auto erased = contacts_.extract(id);
    if (erased.empty()) return;
    by_type_.erase({erased.mapped().digest.type, id});
    found_.erase({erased.mapped().known_at, id});
}

const Contact* Contacts::find(const base::EndpointId& id) const {
    const auto found = contacts_.find(id);
    return found == contacts_.end() ? nullptr : &found->second;
}

std::set<Contacts::Named>::const_iterator Contacts::first_named(std::string_view type, std::string_view digits) const {
    if (by_type_.empty()) return by_type_.end();
    return by_type_.lower_bound({std::string(type), directory::first_with(digits)});
}

bool Contacts::fits(const Named& named, std::string_view type, std::string_view digits) {
    return named.first == type && wire::begins_with(named.second, digits);
}

bool Contacts::has_type(std::string_view type) const {
    const auto first = first_named(type, {});
    return first != by_type_.end() && first->first == type;
}

directory::Resolution Contacts::resolve(std::string_view name) const {
    if (const auto id = base::EndpointId::parse(name); id && find(*id) != nullptr) return *id;
    const auto parts = wire::split_name(name);
    if (!parts || parts->digits.empty()) return directory::NoSuchName{};
    std::vector<base::EndpointId> named;
    each_named(parts->type, parts->digits, [&](const base::EndpointId& id, const Contact& contact) {
        if (contact.digest.mesh == parts->mesh) named.push_back(id);
        return named.size() < directory::kAmbiguousMax;
    });
    if (named.empty()) return directory::NoSuchName{};
    return named.size() == 1 ? directory::Resolution(named.front()) : directory::AmbiguousName{std::move(named)};
}

std::string Contacts::name_of(const base::EndpointId& id) const {
    const Contact* contact = find(id);
    if (contact == nullptr) return {};
    const wire::Digest& digest = contact->digest;
    return digest.mesh + '.' + digest.type + '.' +
           id.short_hex(digest.is_leaf ? wire::kLeafNameDigits : wire::kNameDigits);
}

}  // namespace grapevine::node
