// Keeping the directory right without a heartbeat: surveys of the overlay, probes, and being late.

#include <algorithm>
#include <utility>

#include "directory/directory.hpp"
#include "directory/overlay.hpp"

namespace grapevine::directory {

namespace {

// A survey takes time by the number of members, so the pause grows with it. The values are our own choice.
constexpr base::Duration kSurveyPauseMin = std::chrono::milliseconds(250);
constexpr base::Duration kSurveyPausePerMember = std::chrono::microseconds(500);
constexpr base::Duration kSurveyPauseMax = std::chrono::seconds(2);
constexpr base::Duration kGossipTime = std::chrono::seconds(1);  // For a digest to reach everybody.

}  // namespace

base::Duration Directory::patience() const {
    return own_digest_.change_interval() + kGossipTime + slowness_;
}

base::Duration Directory::patience_for_gains() const {
    return std::max(patience(), own_digest_.gain_wait() + kGossipTime + slowness_);
}

// Not at once: changes come in bursts.
void Directory::want_survey(base::TimePoint now, Haste haste) {
    own_digest_.set_members(size());
    if (!own_digest_.speaks() || config_.upkeep != wire::Upkeep::by_links) return;
    const base::Duration pause =
        haste == Haste::none && size() > kSmallMeshMax
            ? kSurveyPauseMax + 2 * slowness_
            : std::clamp(kSurveyPausePerMember * static_cast<std::int64_t>(size()), kSurveyPauseMin, kSurveyPauseMax);
    survey_at_ = base::earliest(survey_at_, now + pause);
}

std::optional<base::TimePoint> Directory::survey_due() const {
    if (!survey_at_) return std::nullopt;
    return std::clamp(late_until_, *survey_at_, *survey_at_ + config_.staleness / 6);
}

// Rule 20.
std::optional<base::TimePoint> Directory::stale_due() const {
    const auto due = table_.next_deadline();
    return due ? std::optional(std::clamp(late_until_, *due, *due + config_.staleness)) : std::nullopt;
}

std::optional<base::EndpointId> Directory::next_stale(base::TimePoint now) const {
    return stale_due().value_or(base::TimePoint::max()) <= now ? table_.next_stale(now) : std::nullopt;
}

void Directory::survey(base::TimePoint now, Effects& out) {
    ++counters_.surveys;
    const Survey found = survey_overlay(table_, suspicions_, self_, own_digest_.neighbors(), patience_for_gains(), now);
    bool is_refresh_needed = false;
    for (const auto& [id, entry, is_linked, vouched_at] : found.members) {
        table_.set_linked(id, *entry, is_linked ? Linked::yes : Linked::no, vouched_at, now);
        is_refresh_needed =
            is_refresh_needed || (id != self_ && entry->digest().upkeep == wire::Upkeep::mutual_refresh);
    }
    const auto is_unlisted = [&](const base::EndpointId& id) { return table_.find(id) == nullptr; };
    if (std::ranges::none_of(own_digest_.neighbors(), is_unlisted))
        unlisted_counts_at_.reset();
    else if (!unlisted_counts_at_ || (now < late_until_ && !needs_refresh_))  // Its digest may be on its way.
        unlisted_counts_at_ = now + config_.staleness / 5;
    is_refresh_needed = is_refresh_needed || (unlisted_counts_at_ && *unlisted_counts_at_ <= now);
    needs_refresh_ = is_refresh_needed;
    const auto is_observed = [&](const Survey::Member& member) {
        return member.id == self_ ? observers_ != Observers::none : member.entry->digest().is_observed;
    };
    const bool reports = size() <= kSmallMeshMax && std::ranges::any_of(found.members, is_observed);
    own_digest_.set_reporting(reports ? Reporting::regular : Reporting::on_change, now);
    choose_upkeep(now);
    if (now >= late_until_) probes_.on_survey(found, suspicions_, patience(), now, out);
    cut_off_ = found.members.size() - found.linked;
    survey_at_.reset();
    const bool goes_on = cut_off_ > 0 || now < late_until_ || unlisted_counts_at_ > now;
    const auto is_lost = [](const Survey::Member& member) { return !member.is_linked && member.entry->was_linked; };
    const auto is_unheard = [&](const Survey::Member& member) {
        return !vouches_for(*member.entry, now) && unheard_for(*member.entry, now) >= patience();
    };
    const bool can_tell = now >= late_until_ && slowness_ < kGossipTime;
    unheard_ = can_tell ? static_cast<std::size_t>(std::ranges::count_if(found.members, is_unheard)) : 0;
    if (goes_on || found.again_at)
        want_survey(now, std::ranges::any_of(found.members, is_lost) ? Haste::some : Haste::none);
    if (!goes_on && found.again_at) survey_at_ = std::max(*survey_at_, *found.again_at);
}

// Rule 19.
void Directory::choose_upkeep(base::TimePoint now) {
    if (config_.upkeep != wire::Upkeep::by_links) return;
    using enum wire::Upkeep;
    own_digest_.set_upkeep(observers_ == Observers::of_old_release ? mutual_refresh
                           : needs_refresh_                        ? refresh
                                                                   : by_links,
                           now);
}

void Directory::set_observers(Observers observers, base::TimePoint now) {
    if (std::exchange(observers_, observers) == observers) return;
    own_digest_.set_observers(observers);
    choose_upkeep(now);
    want_survey(now);
}

void Directory::keep_up(base::TimePoint now, Effects& out) {
    if (!own_digest_.speaks()) return;
    const std::size_t before = out.size();
    // Nobody goes stale, and no refresh begins, by a survey that is out of date.
    const bool must_know = next_stale(now) || (survey_at_ && own_digest_.due(now) == Occasion::refresh);
    if (config_.upkeep == wire::Upkeep::by_links && (must_know || survey_due().value_or(base::TimePoint::max()) <= now))
        survey(now, out);
    const auto silent = probes_.on_deadline(table_, self_, own_digest_.neighbors(), now, out);
    for (std::size_t i = before; i < out.size(); ++i)
        ++(std::holds_alternative<ProbeMember>(out[i]) ? counters_.probes : counters_.comparisons);
    for (const base::EndpointId& id : silent) {
        if (suspicions_.find(id) != nullptr) continue;
        const HeldAccusation held{id, wire::AccusationReason::unreachable, table_.find(id)->digest().sequence, now,
                                  now};
        accuse(held, Weight::none, now, out);
    }
}

bool Directory::on_member_answered(const base::EndpointId& id) {
    return probes_.on_answer(id);
}

bool Directory::vouches_for(const Entry& entry, base::TimePoint now) const {
    return !entry.cut_off_at || now < entry.heard_at + (entry.was_linked ? patience() : patience_for_gains());
}

std::optional<base::Bytes> Directory::notice(const base::EndpointId& id, base::TimePoint now) const {
    const Tombstone* grave = table_.tombstone(id);
    if (grave == nullptr || grave->until <= now || table_.find(id) != nullptr) return {};
    if (grave->cause == RemovalCause::displaced || grave->is_hearsay) return {};  // This node knows nothing of it.
    return wire::without_signature(self_, {wire::kDigestVersion,
                                           config_.mesh,
                                           id,
                                           grave->sequence,
                                           wire::AccusationPhase::suspected,
                                           wire::AccusationReason::silent,
                                           {}});
}

void Directory::on_notice(const base::EndpointId& id, wire::Sequence sequence, base::TimePoint now, Effects& out) {
    const Entry* entry = table_.find(id);
    if (entry == nullptr || sequence < entry->digest().sequence || vouches_for(*entry, now)) return;
    if (!std::ranges::binary_search(lost(), id)) return;
    remove(id, RemovalCause::stale, {}, now, out);
    if (Tombstone* grave = table_.tombstone(id)) grave->is_hearsay = true;
}

base::Duration Directory::unheard_for(const Entry& entry, base::TimePoint now) const {
    if (entry.source == Source::self) return {};
    if (entry.digest().upkeep != wire::Upkeep::by_links) return now - entry.heard_at;
    const auto since = entry.vouched_at ? entry.vouched_at : entry.cut_off_at;
    return since ? now - std::max(*since, entry.heard_at) : base::Duration{};
}

// Rule 20.
void Directory::set_late(base::TimePoint until) {
    if (until == base::TimePoint::min() || until + kGossipTime <= late_until_) return;
    own_digest_.postpone(until);
    late_until_ = until + kGossipTime;  // Others who were late, too, say only then what they have put off.
    probes_.postpone(late_until_);
    forward_at_ = std::max(forward_at_, late_until_);
}

}  // namespace grapevine::directory
