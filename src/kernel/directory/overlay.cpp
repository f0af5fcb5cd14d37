#include "kernel/directory/overlay.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>

namespace grapevine::directory {

namespace {

class Walk {
public:
    Walk(Table& table, const Suspicions& suspicions, MismatchAge age, base::TimePoint now)
        : table_(table), suspicions_(suspicions), age_(age), now_(now) {
        survey_.members.reserve(table.entries().size());
        words_.reserve(table.entries().size());
        table.for_each([&](const base::EndpointId& id, Entry& entry) {
            survey_.members.push_back({id, &entry});
            words_.push_back(base::first_word(id.bytes));
        });
    }

    Survey from(const base::EndpointId& self, std::span<const base::EndpointId> neighbors) && {
        survey_.self = *index_of(self);
        survey_.members[survey_.self].is_linked = true;
        for (const base::EndpointId& neighbor : neighbors)
            if (const auto index = index_of(neighbor)) reach(*index);
        follow_all();
        for (const std::size_t index : refreshing()) {
            vouched_at_ = survey_.members[index].entry->heard_at;
            reach(index);
            follow_all();
        }
        survey_.linked =
            static_cast<std::size_t>(std::ranges::count(survey_.members, true, &Survey::Member::is_linked));
        return std::move(survey_);
    }

private:
    // Returns the unlinked members that refresh their digests, most recently heard first.
    [[nodiscard]] std::vector<std::size_t> refreshing() const {
        std::vector<std::size_t> found;
        for (std::size_t index = 0; index < survey_.members.size(); ++index) {
            const Survey::Member& member = survey_.members[index];
            if (!member.is_linked && member.entry->digest().upkeep != wire::Upkeep::by_links) found.push_back(index);
        }
        const auto heard_at = [&](std::size_t index) { return survey_.members[index].entry->heard_at; };
        std::ranges::stable_sort(found, std::greater(), heard_at);
        return found;
    }

    void follow_all() {
        while (!open_.empty()) {
            const std::size_t index = open_.back();
            open_.pop_back();
            follow_links(survey_.members[index]);
        }
    }

    [[nodiscard]] std::optional<std::size_t> index_of(const base::EndpointId& id) const {
        const std::uint64_t word = base::first_word(id.bytes);
        auto index = static_cast<std::size_t>(std::ranges::lower_bound(words_, word) - words_.begin());
        for (; index < words_.size() && words_[index] == word; ++index)
            if (survey_.members[index].id == id) return index;
        return std::nullopt;
    }

    // An unverified accusation does not break a chain of links, because anyone can make one.
    [[nodiscard]] bool is_doubted(const base::EndpointId& id) const {
        const Suspicion* suspicion = suspicions_.find(id);
        return suspicion != nullptr && suspicion->weight > 0;
    }

    void reach(std::size_t index) {
        Survey::Member& member = survey_.members[index];
        if (std::exchange(member.is_linked, true)) return;
        member.vouched_at = vouched_at_;
        if (!is_doubted(member.id)) open_.push_back(index);
    }

    void follow_links(const Survey::Member& member) {
        for (const base::EndpointId& named : member.entry->digest().neighbors) {
            const auto index = index_of(named);
            if (!index) {
                if (member.entry->digest().upkeep == wire::Upkeep::refresh) continue;  // The neighbour has no digest.
                const Tombstone* tombstone = table_.tombstone(named);
                note_mismatch(
                    std::max(member.entry->heard_at, tombstone ? tombstone->declared_dead_at : base::TimePoint::min()));
                continue;
            }
            const Entry& other = *survey_.members[*index].entry;
            if (other.names(member.id))
                reach(*index);
            else
                note_mismatch(std::max(member.entry->heard_at, other.heard_at));
        }
    }

    void note_mismatch(base::TimePoint since) {
        const base::TimePoint counts_from = since + age_.from;
        if (now_ < counts_from)
            survey_.again_at = base::earliest(survey_.again_at, counts_from);
        else if (now_ < counts_from + age_.lasting)
            ++survey_.mismatches;
    }

    const Table& table_;
    const Suspicions& suspicions_;
    MismatchAge age_;
    base::TimePoint now_;
    Survey survey_;
    std::vector<std::uint64_t> words_;  // Prefixes of the members' ids, for a cache-friendly search.
    std::vector<std::size_t> open_;
    std::optional<base::TimePoint> vouched_at_;  // Assigned to the members reached from the current root.
};

}  // namespace

Survey survey_overlay(Table& table, const Suspicions& suspicions, const base::EndpointId& self,
                      std::span<const base::EndpointId> neighbors, MismatchAge age, base::TimePoint now) {
    return Walk(table, suspicions, age, now).from(self, neighbors);
}

}  // namespace grapevine::directory
