#include "kernel/directory/names.hpp"

#include <algorithm>
#include <iterator>

#include "kernel/wire/names.hpp"

namespace grapevine::directory {

namespace {

std::size_t common_digits(const base::EndpointId& a, const base::EndpointId& b) {
    std::size_t i = 0;
    while (i < base::kIdBytes && a.bytes[i] == b.bytes[i])
        ++i;
    if (i == base::kIdBytes) return 2 * i;
    const bool high_equal = (a.bytes[i] >> 4U) == (b.bytes[i] >> 4U);
    return 2 * i + (high_equal ? 1 : 0);
}

}  // namespace

void Names::insert(const std::string& type, const base::EndpointId& id) {
    std::vector<base::EndpointId>& ids = by_type_[type];
    const auto at = std::ranges::lower_bound(ids, id);
    if (at == ids.end() || *at != id) ids.insert(at, id);
}

void Names::erase(const std::string& type, const base::EndpointId& id) {
    const auto ids = by_type_.find(type);
    if (ids == by_type_.end()) return;
    const auto at = std::ranges::lower_bound(ids->second, id);
    if (at != ids->second.end() && *at == id) ids->second.erase(at);
    if (ids->second.empty()) by_type_.erase(ids);
}

// Ids are sorted, so the longest prefix that an id shares with any other is shared with the one before or after it.
std::string Names::name_of(std::string_view mesh, const std::string& type, const base::EndpointId& id) const {
    std::size_t digits = wire::kNameDigits;
    if (const auto ids = by_type_.find(type); ids != by_type_.end()) {
        const auto at = std::ranges::lower_bound(ids->second, id);
        if (at != ids->second.begin()) digits = std::max(digits, common_digits(*std::prev(at), id) + 1);
        const auto after = at != ids->second.end() && *at == id ? std::next(at) : at;
        if (after != ids->second.end()) digits = std::max(digits, common_digits(*after, id) + 1);
    }
    std::string name;
    name.reserve(mesh.size() + type.size() + digits + 2);
    name.append(mesh).append(1, '.').append(type).append(1, '.').append(id.short_hex(digits));
    return name;
}

std::vector<base::EndpointId> Names::matching(std::string_view type, std::string_view digits, std::size_t limit) const {
    std::vector<base::EndpointId> result;
    const auto ids = by_type_.find(type);
    if (ids == by_type_.end()) return result;
    for (auto at = std::ranges::lower_bound(ids->second, first_with(digits)); at != ids->second.end(); ++at) {
        if (result.size() >= limit || !wire::begins_with(*at, digits)) break;
        result.push_back(*at);
    }
    return result;
}

std::vector<base::EndpointId> Names::of_type(std::string_view type) const {
    const auto ids = by_type_.find(type);
    if (ids == by_type_.end()) return {};
    return ids->second;
}

const base::EndpointId& Names::at(std::size_t index) const {
    auto ids = by_type_.begin();
    for (; index >= ids->second.size(); ++ids)
        index -= ids->second.size();
    return ids->second[index];
}

base::EndpointId first_with(std::string_view digits) {
    std::string padded(digits.substr(0, 2 * base::kIdBytes));
    padded.resize(2 * base::kIdBytes, '0');
    const auto id = base::EndpointId::parse(padded);
    return id ? *id : base::EndpointId{};
}

}  // namespace grapevine::directory
