#include "kernel/wire/topic_names.hpp"

#include <algorithm>

#include "base/encoding.hpp"
#include "base/hashes.hpp"
#include "base/parsing.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::wire {

namespace {

constexpr std::string_view kAnyPart = "*";
constexpr std::string_view kAnyRest = "**";

bool is_topic_character(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           std::string_view("-_.:@=+").find(c) != std::string_view::npos;
}

// Returns the rule that the pattern breaks, or an empty string.
std::string_view fault_of_pattern(std::string_view rest) {
    if (rest.size() > kTopicBytesMax) return "has more than 255 characters";
    if (rest.empty() || rest.ends_with('/')) return "has an empty part";
    for (std::size_t parts = 1; !rest.empty(); ++parts) {
        const std::string_view part = take_part(rest);
        if (parts > kTopicPartsMax) return "has more than 16 parts";
        if (part.empty()) return "has an empty part";
        if (part == kAnyRest && !rest.empty()) return "'**' must be the last part";
        if (part == kAnyPart || part == kAnyRest) continue;
        if (part.find('*') != std::string_view::npos) return "'*' and '**' must be whole parts";
        if (parts == 1 && !parse_name("tenant", part)) return "its tenant must match [a-z0-9][a-z0-9-]{0,62}";
        if (!std::ranges::all_of(part, is_topic_character)) return "a part may have letters, digits and -_.:@=+ only";
    }
    return {};
}

base::Status refuse_name(std::string_view what, std::string_view text, std::string_view rule) {
    if (rule.empty()) return {};
    return base::invalid(std::string(what) + " '" + base::printable(text) + "': " + std::string(rule));
}

std::uint64_t bits_of_tenant(std::string_view tenant) {
    const std::uint64_t hash = base::siphash({}, base::as_bytes(tenant));
    return std::uint64_t{1} << (hash % 64) | std::uint64_t{1} << (hash / 64 % 64);
}

}  // namespace

base::Status check_topic(std::string_view topic) {
    const bool is_pattern = topic.find('*') != std::string_view::npos;
    return refuse_name("topic", topic, is_pattern ? "'*' is for patterns only" : fault_of_pattern(topic));
}

base::Status check_pattern(std::string_view pattern) {
    return refuse_name("pattern", pattern, fault_of_pattern(pattern));
}

std::string_view take_part(std::string_view& rest) {
    return base::take_until(rest, '/');
}

bool covers(std::string_view wide, std::string_view narrow) {
    if (narrow == kAnyRest) narrow = "*/**";  // Every topic has a tenant.
    while (wide != kAnyRest) {
        if (wide.empty() || narrow.empty()) return wide == narrow;
        const std::string_view ours = take_part(wide), theirs = take_part(narrow);
        if (theirs == kAnyRest || (ours != kAnyPart && ours != theirs)) return false;
    }
    return true;
}

bool covers(std::span<const std::string> wide, std::string_view narrow) {
    return std::ranges::any_of(wide, [&](std::string_view one) { return covers(one, narrow); });
}

bool overlaps(std::string_view a, std::string_view b) {
    while (a != kAnyRest && b != kAnyRest) {
        if (a.empty() || b.empty()) return a == b;
        const std::string_view left = take_part(a), right = take_part(b);
        if (left != kAnyPart && right != kAnyPart && left != right) return false;
    }
    return true;
}

Patterns within_tenant(std::span<const std::string> patterns, std::string_view tenant) {
    Patterns narrowed;
    for (const std::string& pattern : patterns) {
        const std::string_view first = tenant_of(pattern);
        if (first == kAnyRest)
            narrowed.push_back(std::string(tenant) + "/**");
        else if (first == kAnyPart || first == tenant)
            narrowed.push_back(std::string(tenant) + pattern.substr(first.size()));
    }
    return narrowed;
}

void TenantSet::add(std::string_view tenant) {
    bits |= tenant.starts_with('*') ? ~std::uint64_t{0} : bits_of_tenant(tenant);
}

bool TenantSet::may_contain(std::string_view tenant) const {
    if (empty() || tenant.starts_with('*')) return !empty();
    return (bits_of_tenant(tenant) & ~bits) == 0;
}

bool TenantSet::may_match(std::span<const std::string> patterns) const {
    return std::ranges::any_of(patterns, [&](std::string_view pattern) { return may_contain(tenant_of(pattern)); });
}

}  // namespace grapevine::wire
