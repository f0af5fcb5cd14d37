#pragma once

// The table of peers that hold a grant, so that they can be expelled when it ends. It holds members_max members and
// visitors_max visitors. A full table refuses a newcomer, because a displaced peer could no longer be expelled. The
// caller decides whether to let such a newcomer in, and counts it.

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/bounded.hpp"
#include "base/bytes.hpp"
#include "services/admission/core/admission_types.hpp"

namespace grapevine::admission {

struct HolderEntry {
    Grant grant;
    std::string type;
    base::Bytes ticket;  // Kept for rechecking after a policy change; empty if none.
    std::string mesh{};  // Set only for a visitor.
};

class Holders {
public:
    explicit Holders(const Config& config) : limits_{config.members_max, config.visitors_max} {}

    // Adds a holder or replaces its entry.
    [[nodiscard]] base::Admitted put(const Holder& holder, HolderEntry entry);
    bool erase(const Holder& holder);
    [[nodiscard]] const HolderEntry* find(const Holder& holder) const;

    // Removes the holders for which `ends` is true, and returns them sorted. `ends` may modify the entries it keeps.
    template <typename Ends>
    std::vector<Holder> remove_if(Ends ends) {
        std::vector<Holder> removed;
        for (auto it = entries_.begin(); it != entries_.end();) {
            if (!ends(it->first, it->second)) {
                ++it;
                continue;
            }
            removed.push_back(it->first);
            --count(it->first.use);
            it = entries_.erase(it);
        }
        return removed;
    }

    template <typename Visit>
    void for_each(Visit visit) const {
        for (const auto& [holder, entry] : entries_)
            visit(holder, entry);
    }

    // Absent if no grant expires.
    [[nodiscard]] std::optional<std::uint64_t> earliest_expiry() const;
    [[nodiscard]] std::size_t size(Use use) const { return counts_[static_cast<std::size_t>(use)]; }
    [[nodiscard]] std::size_t size() const { return entries_.size(); }

private:
    [[nodiscard]] std::size_t& count(Use use) { return counts_[static_cast<std::size_t>(use)]; }

    std::array<std::size_t, 2> limits_;
    std::array<std::size_t, 2> counts_{};
    std::map<Holder, HolderEntry> entries_;
};

}  // namespace grapevine::admission
