// Keeping the directory right without a heartbeat: surveys of the overlay, probes, and anti-entropy.

#include <algorithm>
#include <utility>

#include "kernel/directory/directory.hpp"
#include "kernel/directory/overlay.hpp"

namespace grapevine::directory {

namespace {

// How long to keep syncing for a digest that was not admitted. If our clock is ahead for longer, the members are
// expelled, and their digests arrive again on readmission.
constexpr base::Duration kMissedFor = std::chrono::minutes(2);
// Bounds the pause before a survey. It grows with the number of members, as a survey's cost does. Our own choice.
constexpr base::Duration kSurveyPauseMin = std::chrono::milliseconds(250);
constexpr base::Duration kSurveyPausePerMember = std::chrono::microseconds(500);
constexpr base::Duration kSurveyPauseMax = std::chrono::seconds(2);
constexpr base::Duration kGossipTime = std::chrono::seconds(1);  // Time for a digest to reach everybody.

}  // namespace

base::Duration Directory::patience() const {
    return own_digest_.change_interval() + kGossipTime;
}

base::Duration Directory::patience_for_gains() const {
    return std::max(patience(), own_digest_.gain_wait() + kGossipTime);
}

// Schedules a survey after a pause, because changes come in bursts.
void Directory::want_survey(base::TimePoint now, Haste haste) {
    own_digest_.set_members(size());
    if (!own_digest_.speaks() || config_.upkeep != wire::Upkeep::by_links) return;
    const base::Duration pause =
        haste == Haste::none && size() > kSmallMeshMax
            ? kSurveyPauseMax
            : std::clamp(kSurveyPausePerMember * static_cast<std::int64_t>(size()), kSurveyPauseMin, kSurveyPauseMax);
    survey_at_ = base::earliest(survey_at_, now + pause);
}

void Directory::remove_stale(base::Now now, Effects& out) {
    if (!table_.next_stale(now)) return stale_wait_.reset();
    // Backdated, so that the first round has already ended.
    if (!stale_wait_) stale_wait_.emplace(now - config_.suspicion_max, config_.suspicion_max);
    if (!stale_wait_->expires(now)) return;
    stale_wait_.reset();
    while (const auto stale = table_.next_stale(now))
        remove(base::EndpointId(*stale), RemovalCause::stale, {}, now, out);
}

void Directory::survey(base::Now now, Effects& out) {
    ++counters_.surveys;
    const std::span<const base::EndpointId> neighbors = own_digest_.neighbors();
    const Survey found = survey_overlay(table_, suspicions_, self_, neighbors,
                                        {now.stretch(patience_for_gains()), config_.staleness}, now);
    const base::Duration wait = now.stretch(patience());
    lost_.clear();
    unheard_ = 0;
    bool has_lost_links = false;
    for (const auto& [id, entry, is_linked, vouched_at] : found.members) {
        table_.set_linked(id, *entry, is_linked ? Linked::yes : Linked::no, vouched_at, now);
        has_lost_links = has_lost_links || (!is_linked && entry->was_linked);
        if (vouches_for(*entry, now)) continue;
        const bool is_unheard = unheard_for(*entry, now) >= wait;
        if (is_unheard) ++unheard_;
        if (is_unheard || entry->was_linked) lost_.push_back(id);
    }
    cut_off_ = found.members.size() - found.linked;
    choose_upkeep(found, now, out);
    probes_.on_survey(found, suspicions_, wait, now, out);
    std::erase_if(missed_,
                  [&](const auto& one) { return table_.find(one.first) == nullptr || now >= one.second + kMissedFor; });
    // A neighbour with a tombstone may have restarted with a slow clock. Its digest will count, but is not sent again.
    const auto buried = std::ranges::find_if(neighbors, [&](const base::EndpointId& id) {
        const Tombstone* tombstone = table_.find(id) == nullptr ? table_.tombstone(id) : nullptr;
        return tombstone != nullptr && tombstone->until > now;
    });
    const bool owes_sync =
        found.mismatches > 0 || buried != neighbors.end() || (!missed_.empty() && !neighbors.empty());
    const bool is_inconsistent = owes_sync || !lost_.empty();
    if (is_inconsistent && now >= sync_after_ && !neighbors.empty()) {
        out.emplace_back(CompareWith{buried != neighbors.end() ? *buried : neighbors[rng_.index(neighbors.size())]});
        sync_after_ = now + now.stretch(config_.sync_period);
    }
    survey_at_.reset();
    const bool goes_on = cut_off_ > 0 || unlisted_counts_at_ > now.time();
    const auto again_at = owes_sync ? std::optional(sync_after_) : found.again_at;
    if (goes_on || again_at) want_survey(now, has_lost_links || is_inconsistent ? Haste::some : Haste::none);
    if (!goes_on && again_at) survey_at_ = std::max(*survey_at_, *again_at);
}

void Directory::choose_upkeep(const Survey& found, base::Now now, Effects& out) {
    const auto is_unlisted = [&](const base::EndpointId& id) { return table_.find(id) == nullptr; };
    if (std::ranges::none_of(own_digest_.neighbors(), is_unlisted))
        unlisted_counts_at_.reset();
    else if (!unlisted_counts_at_)  // Wait, because the neighbour's digest may be on its way.
        unlisted_counts_at_ = now + config_.staleness / 5;
    const bool must_refresh = unlisted_counts_at_ && *unlisted_counts_at_ <= now;
    // Ask once before taking a neighbour for one without a digest, because that hides the mismatch from now on.
    if (!std::exchange(has_unlisted_neighbor_, must_refresh) && must_refresh)
        for (const base::EndpointId& neighbor : own_digest_.neighbors())
            if (is_unlisted(neighbor)) out.emplace_back(CompareWith{neighbor});
    const auto is_observed = [&](const Survey::Member& member) {
        return member.id == self_ ? observers_ != Observers::none : member.entry->digest().is_observed;
    };
    const bool reports = size() <= kSmallMeshMax && std::ranges::any_of(found.members, is_observed);
    own_digest_.set_reporting(reports ? Reporting::regular : Reporting::on_change, now);
    own_digest_.set_upkeep(must_refresh ? wire::Upkeep::refresh : wire::Upkeep::by_links, now);
}

void Directory::set_observers(Observers observers, base::TimePoint now) {
    if (std::exchange(observers_, observers) == observers) return;
    own_digest_.set_observers(observers);
    want_survey(now);
}

void Directory::keep_up(base::Now now, Effects& out) {
    if (!own_digest_.speaks()) return;
    const std::size_t before = out.size();
    // Bring the survey up to date before removing stale members or sending a refresh.
    const bool must_know = (table_.next_stale(now) && (!stale_wait_ || stale_wait_->due() <= now)) ||
                           (survey_at_ && own_digest_.due(now) == Occasion::refresh);
    if (config_.upkeep == wire::Upkeep::by_links && (must_know || (survey_at_ && *survey_at_ <= now))) survey(now, out);
    const auto silent = probes_.on_deadline(table_, self_, own_digest_.neighbors(), now, out);
    for (std::size_t i = before; i < out.size(); ++i)
        ++(std::holds_alternative<ProbeMember>(out[i]) ? counters_.probes : counters_.comparisons);
    for (const base::EndpointId& id : silent)
        if (!is_suspected(id)) accuse(id, wire::AccusationReason::unreachable, Weight::none, now, out);
}

bool Directory::on_member_answered(const base::EndpointId& id) {
    return probes_.on_answer(id);
}

bool Directory::vouches_for(const Entry& entry, base::TimePoint now) const {
    return !entry.cut_off_at || now < entry.heard_at + (entry.was_linked ? patience() : patience_for_gains());
}

std::optional<wire::Sequence> Directory::tombstone(const base::EndpointId& id, base::TimePoint now) const {
    const Tombstone* tombstone = table_.tombstone(id);
    if (tombstone == nullptr || tombstone->until <= now || table_.find(id) != nullptr) return {};
    if (tombstone->cause == RemovalCause::displaced || tombstone->is_second_hand) return {};
    return tombstone->sequence;
}

void Directory::on_tombstone(const base::EndpointId& id, wire::Sequence sequence, base::TimePoint now, Effects& out) {
    const Entry* entry = table_.find(id);
    if (entry == nullptr || sequence < entry->digest().sequence || vouches_for(*entry, now)) return;
    if (!std::ranges::binary_search(lost(), id)) return;
    if (is_suspected(id)) return die(id, now, out);
    remove(id, RemovalCause::stale, {}, now, out);
    if (Tombstone* tombstone = table_.tombstone(id)) tombstone->is_second_hand = true;
}

base::Duration Directory::unheard_for(const Entry& entry, base::TimePoint now) const {
    if (entry.source == Source::self) return {};
    if (entry.digest().upkeep != wire::Upkeep::by_links) return now - entry.heard_at;
    const auto since = entry.vouched_at ? entry.vouched_at : entry.cut_off_at;
    return since ? now - std::max(*since, entry.heard_at) : base::Duration{};
}

}  // namespace grapevine::directory
