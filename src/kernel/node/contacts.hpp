#pragma once

// The nodes of the own mesh that this node knows although they are not in its directory. Each *contact* is a verified
// digest of one of these:
//
// - a leaf that is attached to this node, for as long as it is;
// - a node that a search has found: another parent's leaf, or, on a leaf, any member.
//
// Rules
//  1. Nothing here is gossiped or synced, and no contact is watched for its death. A found one is dropped when its
//     session ends, or as the oldest beyond kFoundContactsMax.
//  2. A leaf's digest names its parent. A former parent can replay an old digest, so all parents that claim a leaf
//     within kClaimsWithin are kept, with the digest that has the highest sequence number.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "kernel/directory/names.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::node {

inline constexpr std::size_t kFoundContactsMax = 4096;
inline constexpr std::size_t kClaimsMax = 8;
inline constexpr base::Duration kClaimsWithin = std::chrono::seconds(5);  // Longer than one search.

enum class ContactSource : std::uint8_t { attached, found };

struct Contact {
    wire::Digest digest;
    base::Bytes envelope;
    ContactSource source = ContactSource::found;
    std::vector<base::EndpointId> parents{};  // Those that can wake it. Set only for a leaf that was found.
    base::TimePoint known_at{};

    [[nodiscard]] bool is_attached() const { return source == ContactSource::attached; }
};

// A contact was added, changed or removed.
struct ContactChanged {
    base::EndpointId id;
    ContactSource source = ContactSource::found;
};

class Contacts {
public:
    // `message` must be a digest. Returns the contact that was dropped to make room, if any.
    std::optional<base::EndpointId> put(wire::SignedMessage message, ContactSource source, base::TimePoint now);
    void erase(const base::EndpointId& id);

    [[nodiscard]] const Contact* find(const base::EndpointId& id) const;
    // Calls `visit` with the id and contact of each node of the type whose id begins with `digits`, in the order of
    // ids, until it returns false. Without digits, it begins at `first` and wraps around.
    template <typename Visit>
    void each_named(std::string_view type, std::string_view digits, Visit visit,
                    const base::EndpointId& first = {}) const {
        const auto begin = first_named(type, digits);
        const auto middle =
            digits.empty() && begin != by_type_.end() ? by_type_.lower_bound({std::string(type), first}) : begin;
        for (const auto& [from, to] : {std::pair(middle, by_type_.end()), std::pair(begin, middle)})
            for (auto it = from; it != to && fits(*it, type, digits); ++it)
                if (!visit(it->second, contacts_.at(it->second))) return;
    }
    [[nodiscard]] bool has_type(std::string_view type) const;
    // As Directory::resolve().
    [[nodiscard]] directory::Resolution resolve(std::string_view name) const;
    // Empty if the node is no contact.
    [[nodiscard]] std::string name_of(const base::EndpointId& id) const;

private:
    using Named = std::pair<std::string, base::EndpointId>;

    [[nodiscard]] std::set<Named>::const_iterator first_named(std::string_view type, std::string_view digits) const;
    [[nodiscard]] static bool fits(const Named& named, std::string_view type, std::string_view digits);

    std::map<base::EndpointId, Contact> contacts_;
    std::set<Named> by_type_;
    std::set<std::pair<base::TimePoint, base::EndpointId>> found_;  // Oldest first.
};

}  // namespace grapevine::node
