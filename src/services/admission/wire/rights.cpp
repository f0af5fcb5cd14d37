#include "services/admission/wire/rights.hpp"

#include <algorithm>
#include <functional>

#include "base/wire/postcard.hpp"
#include "kernel/wire/digest.hpp"
#include "kernel/wire/topic_names.hpp"

namespace grapevine::wire {

namespace {

template <typename T>
void sort_uniquely(std::vector<T>& items) {
    std::ranges::sort(items);
    items.erase(std::unique(items.begin(), items.end()), items.end());
}

template <typename T>
bool ascend_strictly(const std::vector<T>& items) {
    return std::ranges::adjacent_find(items, std::greater_equal<>()) == items.end();
}

}  // namespace

std::string_view name(TopicRight right) {
    return right == TopicRight::publish ? "publish" : right == TopicRight::subscribe ? "subscribe" : "keep";
}

std::vector<TopicGrant> all_topics() {
    std::vector<TopicGrant> topics;
    for (const TopicRight right : kTopicRights)
        topics.push_back({right, "**"});
    return topics;
}

Rights normalized(Rights rights) {
    sort_uniquely(rights.types);
    sort_uniquely(rights.topics);
    return rights;
}

bool grants(const std::vector<TopicGrant>& topics, TopicRight right, std::string_view pattern) {
    return std::ranges::any_of(
        topics, [&](const TopicGrant& grant) { return grant.right == right && covers(grant.pattern, pattern); });
}

base::Status check(const Rights& rights) {
    if (rights.types.size() > kTicketTypesMax)
        return base::invalid("types: " + std::to_string(rights.types.size()) + " items where " +
                             std::to_string(kTicketTypesMax) + " are allowed");
    for (const std::string& type : rights.types)
        if (const auto valid = parse_name("type", type); !valid) return tl::unexpected(valid.error());
    if (!ascend_strictly(rights.types)) return base::invalid("types: must ascend, each named once");
    if (rights.topics.size() > kPatternsMax) return base::invalid("topics: at most 16 grants");
    for (const TopicGrant& grant : rights.topics)
        if (auto valid = check_pattern(grant.pattern); !valid) return valid;
    if (!ascend_strictly(rights.topics)) return base::invalid("topics: grants must ascend, each named once");
    return {};
}

base::Status check_within(const Rights& rights, const Rights& limit) {
    if (!limit.types.empty() && rights.types.empty())
        return base::invalid("types: must be listed, because the issuer may not grant all types");
    for (const std::string& type : rights.types)
        if (!limit.types.empty() && std::ranges::count(limit.types, type) == 0)
            return base::invalid("types: the issuer may not grant '" + type + "'");
    for (const TopicGrant& grant : rights.topics)
        if (!grants(limit.topics, grant.right, grant.pattern))
            return base::invalid("topics: the issuer may not grant " + std::string(name(grant.right)) + " for '" +
                                 grant.pattern + "'");
    if (rights.control > limit.control)
        return base::invalid("control: the issuer may not grant " + std::string(name(rights.control)));
    return {};
}

base::Status check_expiry(std::uint64_t expires_unix_s) {
    if (expires_unix_s == 0) return base::invalid("expiry: must be given, every ticket expires");
    if (expires_unix_s > kExpiryMax)
        return base::invalid("expiry: " + std::to_string(expires_unix_s) + " s lie after the year 9999");
    return {};
}

void write(Writer& out, const Rights& rights) {
    out.varint(rights.types.size());
    for (const std::string& type : rights.types)
        out.text(type);
    out.varint(rights.topics.size());
    for (const TopicGrant& grant : rights.topics) {
        out.u8(static_cast<std::uint8_t>(grant.right));
        out.text(grant.pattern);
    }
    out.u8(static_cast<std::uint8_t>(rights.control));
}

Rights read_rights(Reader& in) {
    Rights rights;
    rights.types.resize(in.count("types", kTicketTypesMax));
    for (std::string& type : rights.types)
        type = base::to_text(in.bytes("type", kNameMax));
    rights.topics.resize(in.count("topics", kPatternsMax));
    for (TopicGrant& grant : rights.topics)
        grant = {static_cast<TopicRight>(in.discriminant("right", 3)),
                 base::to_text(in.bytes("pattern", kTopicBytesMax))};
    rights.control = static_cast<Control>(in.discriminant("control", 3));
    return rights;
}

}  // namespace grapevine::wire
