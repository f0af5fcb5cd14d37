#pragma once

// A versioned table that can list its changes since a given version. The console's state consists of such tables.
//
// Rules
//  1. All tables of a world share one increasing version, and each change of a row takes the next. Only a row's newest
//     change is kept, so listing the changes costs as much as there are changed rows.
//  2. The last kGoneMax deletions are remembered. A caller whose version is older than that must fetch everything.
//  3. Rows are ordered by key.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <utility>

namespace grapevine::console {

using Version = std::uint64_t;

template <typename Key, typename Row>
class ChangeTable {
public:
    static constexpr std::size_t kGoneMax = 4096;

    // Finds or creates the row at `key` and marks it as changed at `version`.
    Row& change(const Key& key, Version version) {
        Slot& slot = slots_[key];
        order_.erase(slot.version);
        slot.version = version;
        order_.emplace(version, key);
        return slot.row;
    }
    [[nodiscard]] const Row* find(const Key& key) const {
        const auto it = slots_.find(key);
        return it == slots_.end() ? nullptr : &it->second.row;
    }
    // False if there is none.
    bool erase(const Key& key, Version version) {
        const auto it = slots_.find(key);
        if (it == slots_.end()) return false;
        order_.erase(it->second.version);
        slots_.erase(it);
        gone_.emplace_back(version, key);
        if (gone_.size() > kGoneMax) {
            forgotten_ = gone_.front().first;
            gone_.pop_front();
        }
        return true;
    }

    // Whether all changes after `version` are still available.
    [[nodiscard]] bool reaches(Version version) const { return version >= forgotten_; }
    // Calls `tell(key, row)` for each row that changed after `version`, in the order of the changes.
    template <typename Tell>
    void changed_since(Version version, Tell tell) const {
        for (auto it = order_.upper_bound(version); it != order_.end(); ++it)
            tell(it->second, slots_.at(it->second).row);
    }
    // Calls `tell(key)` for each row erased after `version` and not added again.
    template <typename Tell>
    void gone_since(Version version, Tell tell) const {
        for (auto it = gone_.rbegin(); it != gone_.rend() && it->first > version; ++it)
            if (!slots_.contains(it->second)) tell(it->second);
    }
    template <typename Tell>
    void each(Tell tell) const {
        for (const auto& [key, slot] : slots_)
            tell(key, slot.row);
    }
    [[nodiscard]] std::size_t size() const { return slots_.size(); }

private:
    struct Slot {
        Version version = 0;
        Row row{};
    };
    std::map<Key, Slot> slots_;
    std::map<Version, Key> order_;
    std::deque<std::pair<Version, Key>> gone_;
    Version forgotten_ = 0;
};

}  // namespace grapevine::console
