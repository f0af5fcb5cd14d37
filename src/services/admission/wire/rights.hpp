#pragma once

// The node types, topic grants and control that an admission ticket allows, or that an issuer may grant.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/result.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kTicketTypesMax = 8;
inline constexpr std::uint64_t kExpiryMax = 253'402'300'799;  // The last second of the year 9999.

enum class TopicRight : std::uint8_t { publish = 0, subscribe = 1, keep = 2 };
inline constexpr TopicRight kTopicRights[] = {TopicRight::publish, TopicRight::subscribe, TopicRight::keep};
std::string_view name(TopicRight right);

struct TopicGrant {
    TopicRight right = TopicRight::subscribe;
    std::string pattern;  // See kernel/wire/topic_names.hpp.
    friend auto operator<=>(const TopicGrant&, const TopicGrant&) = default;
};

// What a node may ask of other nodes: nothing, the operations that only read, or also those that change. Each level
// includes the one before.
GRAPEVINE_NAMED_ENUM(Control, none, observe, manage);

// In postcard: a list of types, a list of grants (right u8, pattern), and control u8. The lists ascend strictly.
struct Rights {
    std::vector<std::string> types{};  // At most kTicketTypesMax. Empty: any.
    std::vector<TopicGrant> topics{};  // At most kPatternsMax. Empty: none.
    Control control = Control::none;
    friend bool operator==(const Rights&, const Rights&) = default;
};

// Every right to every topic.
std::vector<TopicGrant> all_topics();
// Sorts the rights and removes duplicates.
Rights normalized(Rights rights);
[[nodiscard]] bool grants(const std::vector<TopicGrant>& topics, TopicRight right, std::string_view pattern);
// The errors name the field and the rule.
base::Status check(const Rights& rights);
base::Status check_within(const Rights& rights, const Rights& limit);
base::Status check_expiry(std::uint64_t expires_unix_s);

class Reader;
class Writer;
void write(Writer& out, const Rights& rights);
// Does not validate the rights; call check() for that.
Rights read_rights(Reader& in);

// A value signed by an authority or an issuer, together with the signed bytes.
template <typename T>
struct Signed {
    base::EndpointId authority;
    T value;
    base::Bytes envelope;
    friend bool operator==(const Signed&, const Signed&) = default;
};

}  // namespace grapevine::wire
