#include "services/topics/groups/consumer.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "base/units.hpp"
#include "kernel/wire/digest.hpp"
#include "services/topics/copy_watch.hpp"
#include "services/topics/groups/dispatcher.hpp"

namespace grapevine::services::topics {

namespace {

constexpr base::Duration kLeaveWithin = std::chrono::seconds(2);
constexpr std::size_t kNoticesMax = 1024;

}  // namespace

base::Status check_group_name(std::string_view name) {
    if (const auto parsed = wire::parse_name("group", name); !parsed) return tl::unexpected(parsed.error());
    if (name.find(kMeshSeparator) == std::string_view::npos) return {};
    return base::invalid("group '" + std::string(name) + "': '--' is reserved for the groups of peered meshes");
}

base::Status check(const Membership& membership) {
    if (auto name = check_group_name(membership.group); !name) return name;
    if (membership.concurrency < 1 || membership.concurrency > kConcurrencyMax)
        return base::invalid("concurrency: must be 1 to 1024");
    if (membership.ack_wait < kAckWaitMin || membership.ack_wait > kAckWaitMax)
        return base::invalid("ack wait: must be 100 ms to 24 h");
    if (membership.attempts_max < 1 || membership.attempts_max > kAttemptsMax)
        return base::invalid("attempts: must be 1 to 1000");
    return wire::check_pattern(membership.pattern);
}

Consumer::Consumer(const Parts& parts, SubscriptionId id, Membership membership)
    : parts_(parts), id_(id), membership_(std::move(membership)), began_(parts.port.now()) {}

std::optional<Item> Consumer::next() {
    if (!notices_.empty()) {
        Item notice = std::move(notices_.front());
        notices_.pop_front();
        return notice;
    }
    while (!takeable_.empty() && taken_.size() < membership_.concurrency) {
        const auto lease = leases_.find(takeable_.front().lease);
        takeable_.pop_front();
        if (lease == leases_.end()) continue;
        current_ = std::move(lease->second.events.front());
        lease->second.events.pop_front();
        lease->second.is_taken = true;
        --events_;
        taken_[++last_receipt_] = lease->first;
        ++parts_.counters.received;
        wire::Writer headers;
        wire::write(headers, current_.headers);
        current_headers_ = headers.take();
        const wire::BatchEvent content{0, current_.topic, current_headers_, current_.payload};
        return Event{&current_.log, current_.position, current_.unix_ms, content, last_receipt_, current_.attempt};
    }
    owes_readable_ = true;
    if (!std::exchange(is_attentive_, true)) is_dirty_ = true;
    return std::nullopt;
}

void Consumer::settle(std::uint64_t receipt, wire::GroupOutcome outcome, std::string_view why) {
    const auto taken = taken_.extract(receipt);
    if (taken.empty()) return;
    if (const std::optional<std::uint64_t> number = taken.mapped())
        acknowledge(*number, outcome, why);
    else
        is_dirty_ = true;
    if (!takeable_.empty()) wake_application();
}

void Consumer::acknowledge(std::uint64_t number, wire::GroupOutcome outcome, std::string_view why) {
    parts_.links.send(link_->id, wire::GroupAck{number, outcome, std::string(why.substr(0, wire::kGroupTextMax))});
    sent_at_ = parts_.port.now();
    Lease& lease = leases_.at(number);
    lease.is_taken = false;
    lease.has_ended = outcome != wire::GroupOutcome::done;
    if (lease.has_ended)
        events_ -= std::exchange(lease.events, {}).size();
    else if (lease.events.empty())
        leases_.erase(number);
    else
        takeable_.push_back({number, sent_at_});
}

// An application that has a free slot and does not take the event hangs. The keeper's timeout deals with that.
std::optional<base::TimePoint> Consumer::return_at() const {
    if (takeable_.empty() || taken_.size() < membership_.concurrency) return std::nullopt;
    return takeable_.front().since + kSlotWaitMax;
}

void Consumer::leave() {
    if (leave_by_) return;
    if (link_ && link_->is_joined) parts_.links.send(link_->id, wire::GroupSlots{0});
    owes_readable_ = false;
    while (!taken_.empty())
        settle(taken_.begin()->first, wire::GroupOutcome::failed, "its consumer has ended without settling it");
    takeable_.clear();
    leave_by_ = parts_.port.now() + kLeaveWithin;
    is_dirty_ = true;
    link_ && link_->is_joined ? parts_.links.send(link_->id, wire::Park{}) : unlink();
}

void Consumer::tell(Item item) {
    if (notices_.size() == kNoticesMax) notices_.pop_front();
    notices_.push_back(std::move(item));
    wake_application();
}

void Consumer::wake_application() {
    if (!leave_by_ && std::exchange(owes_readable_, false)) parts_.port.report(Readable{id_});
}

void Consumer::unlink() {
    if (link_) parts_.links.close(link_->id);
    link_.reset();
    leases_.clear();
    takeable_.clear();
    events_ = offered_ = 0;
    for (auto& [receipt, lease] : taken_)
        lease.reset();
    is_dirty_ = true;
}

void Consumer::end(base::ErrorCode code, const base::EndpointId& keeper, const std::string& text) {
    is_over_ = true;
    tell(Complaint{keeper, "group " + membership_.group + ": " + text, code});
    unlink();
}

void Consumer::give_up_on_keeper(const std::string& why) {
    const bool has_waited = seeking_since_ && parts_.port.now() - *seeking_since_ >= kSilenceMax;
    insists_ = insists_ || (link_->was_named && !link_->is_joined && has_waited);
    rejections_[link_->keeper] = {why, parts_.port.now() + backoff_};
    backoff_ = std::min(2 * backoff_, kRetryMax);
    unlink();
}

// An application that waits already is told of a new reason, because somebody has to act on it.
void Consumer::pass_over_keeper(const std::string& why) {
    const Rejection before = std::exchange(rejections_[link_->keeper], {why, parts_.port.now() + kRetryMax, true});
    if (before.why != why) has_told_of_wait_ = false;
    unlink();
}

void Consumer::on_closed(LinkId /*link*/, const LinkEnd& end) {
    end.is_irrelevant ? pass_over_keeper("it may not serve this node") : give_up_on_keeper(end.why);
}

void Consumer::on_holder_changed(const base::EndpointId& id) {
    rejections_.erase(id);
    if (link_ && link_->keeper == id && !parts_.holders.contains(id)) unlink();
    is_dirty_ = is_dirty_ || !link_;
}

void Consumer::dial(const base::EndpointId& keeper) {
    const LinkId id = parts_.links.dial(keeper, {membership_.pattern}, wire::LogFrameReader::Batches::allowed, *this);
    link_ = {id, keeper, parts_.port.now() + 2 * kAnswerPatience};
    if (!seeking_since_) seeking_since_ = parts_.port.now();
    const wire::ReadStart start =
        was_member() ? wire::ReadStart() : aged(membership_.start, parts_.port.now() - began_);
    parts_.links.send(id, wire::JoinGroup{membership_.group, membership_.pattern, start,
                                          static_cast<std::uint64_t>(base::in_ms(membership_.ack_wait)),
                                          membership_.attempts_max, insists_, last_created_ms_.value_or(0)});
}

void Consumer::choose_keeper() {
    const base::TimePoint now = parts_.port.now();
    const wire::Patterns pattern{membership_.pattern};
    const bool is_searching = parts_.searching_since && now < *parts_.searching_since + kAnswerPatience;
    look_at_ = is_searching ? std::optional(*parts_.searching_since + kAnswerPatience) : std::nullopt;
    bool has_local = std::ranges::any_of(parts_.state.keepers(), [&](const auto& known) {
        return !known.second.is_remote && known.second.keeps.may_match(pattern) &&
               !parts_.holders.contains(known.first);
    });
    bool is_awaiting = has_local;
    std::optional<std::tuple<bool, std::uint64_t, base::EndpointId>> best;
    std::optional<base::TimePoint> unfit_until;
    for (const auto& [id, holder] : parts_.holders) {
        const auto rejection = rejections_.find(id);
        const bool is_rejected = rejection != rejections_.end() && rejection->second.until > now;
        if (!holder.holdings.keeps.may_match(pattern)) continue;
        if (is_rejected && rejection->second.is_unfit) {
            unfit_until = base::earliest(unfit_until, rejection->second.until);
            continue;
        }
        has_local = has_local || !holder.is_remote;
        is_awaiting = true;
        const std::tuple rank(holder.is_remote, rank_of(id, membership_.group), id);
        if (is_rejected)
            look_at_ = base::earliest(look_at_, rejection->second.until);
        else if (!best || rank < *best)
            best = rank;
    }
    if (best && (!std::get<0>(*best) || (!has_local && !is_searching))) return dial(std::get<2>(*best));
    const bool is_early = is_searching || (look_at_ && backoff_ < kSilenceMax);
    look_at_ = base::earliest(look_at_, unfit_until);
    if (!is_early) explain_wait(is_awaiting, unfit_until.has_value());
}

void Consumer::explain_wait(bool is_awaiting, bool has_unfit) {
    const wire::Patterns pattern{membership_.pattern};
    const auto may = parts_.port.may(parts_.self, wire::TopicRight::subscribe, membership_.pattern);
    if (!may && !is_awaiting && parts_.port.unreached(pattern).empty())
        return end(base::ErrorCode::denied, {}, may.error().message);
    std::string why = "no keeper " + std::string(has_unfit ? "that can serve " : "of ") + membership_.pattern +
                      (is_awaiting ? " is in reach" : " is known");
    for (const Awaited& one : awaited())
        why += "; " + (one.holder ? one.holder->short_hex() + ": " : "") + one.why;
    if (!is_awaiting && !was_member() && parts_.port.unreached(pattern).empty())
        return end(base::ErrorCode::not_found, {},
                   why + (has_unfit ? "" : "; a group needs one, such as a node with --keep"));
    wait_reason_ = why;
    if (std::exchange(has_told_of_wait_, true)) return;
    tell(Complaint{{}, "group " + membership_.group + " waits: " + why});
    tell(CaughtUp{std::max<std::size_t>(1, awaited().size())});
}

void Consumer::report_wait() {
    if (leave_by_ || is_over_ || (link_ && link_->is_joined))
        waiting_since_.reset(), wait_reason_.clear();
    else if (!waiting_since_)
        waiting_since_ = parts_.port.now();
    std::string text;
    if (waiting_since_ && parts_.port.now() >= *waiting_since_ + kCopyPatience)
        text = "group " + membership_.group + ": a member on this node has waited for over a minute: " +
               (wait_reason_.empty() ? "no keeper has accepted it" : wait_reason_);
    if (std::exchange(trouble_, text) == text) return;
    parts_.port.report(
        LogTrouble{"member " + std::to_string(id_.value) + " of " + membership_.group, text, kGroupWaits});
}

std::vector<Awaited> Consumer::awaited() const {
    std::vector<Awaited> all;
    if (link_ && link_->is_joined) return all;
    for (const auto& [keeper, rejection] : rejections_)
        all.push_back({keeper, rejection.why});
    for (std::string& why : parts_.port.unreached({membership_.pattern}))
        all.push_back({std::nullopt, std::move(why)});
    return all;
}

bool Consumer::may_believe_keeper() {
    const base::EndpointId keeper = link_->keeper;
    if (const auto peered = parts_.port.check_peering(keeper, membership_.pattern); !peered)
        end(base::ErrorCode::denied, keeper, peered.error().message);
    else if (parts_.port.cover(keeper, wire::TopicRight::keep, membership_.pattern) != Cover::all)
        give_up_on_keeper("its ticket has no --keep that covers the pattern");
    return link_.has_value();
}

void Consumer::warn(const std::string& text) {
    tell(Complaint{link_->keeper, "group " + membership_.group + ": " + text});
}

// The first group comes back if its keeper was only away.
void Consumer::note_creation(std::uint64_t created_ms) {
    if (!was_member()) first_created_ms_ = created_ms;
    if (std::exchange(last_created_ms_, created_ms) != created_ms && created_ms != first_created_ms_)
        warn("keeper " + link_->keeper.short_hex() +
             " has other progress than before: the group begins anew, or an earlier one is back. Events may be "
             "repeated or missed");
}

void Consumer::on_answer(const wire::GroupAnswer& answer) {
    using enum wire::GroupVerdict;
    const Link link = *link_;
    const std::string text = base::printable(answer.text, wire::kGroupTextMax);
    switch (answer.verdict) {
        case accepted:
            if (!may_believe_keeper()) return;
            link_->is_joined = true;
            insists_ = has_told_of_wait_ = false;
            seeking_since_.reset();
            backoff_ = kRetryMin;
            if (!text.empty()) warn(text);
            if (!link.is_joined) note_creation(answer.created_ms);
            return;
        case elsewhere:
            if (link.was_named && !link.is_joined) return give_up_on_keeper("it names yet another keeper");
            rejections_[link.keeper] = {"another keeper serves the group", parts_.port.now() + backoff_};
            unlink();
            if (leave_by_) return;
            dial(answer.keeper);
            link_->was_named = true;
            return;
        case not_kept: return pass_over_keeper(text);
        case failed: return give_up_on_keeper(text);
        case denied: return end(base::ErrorCode::denied, link.keeper, text);
        case invalid: return end(base::ErrorCode::invalid, link.keeper, text);
    }
}

bool Consumer::on_frame(wire::LogFrame& frame) {
    if (const auto* answer = std::get_if<wire::GroupAnswer>(&frame)) return on_answer(*answer), true;
    if (!link_->is_joined) return false;
    if (auto* event = std::get_if<wire::GroupEvent>(&frame)) {
        if (events_ > 2 * (kConcurrencyMax + kPrefetchMax) || !wire::covers(membership_.pattern, event->topic) ||
            !wire::check_event(event->payload.size(), event->headers))
            return false;
        if (!may_believe_keeper()) return true;
        if (leases_.empty()) sent_at_ = {};  // The keeper hears at once that it has arrived.
        const std::uint64_t number = event->lease;
        Lease& lease = leases_[number];
        if (lease.has_ended || leave_by_) return true;
        if (lease.events.empty() && !lease.is_taken) takeable_.push_back({number, parts_.port.now()});
        lease.events.push_back(std::move(*event));
        ++events_;
        wake_application();
    } else if (const auto* revoke = std::get_if<wire::GroupRevoke>(&frame)) {
        if (const auto lease = leases_.extract(revoke->lease)) events_ -= lease.mapped().events.size();
        for (auto& [receipt, lease] : taken_)
            if (lease == revoke->lease) lease.reset();
        if (!revoke->is_late) return true;
        offered_ = kConcurrencyMax + 1;  // Not known, because a sign of life may have crossed the revocation.
        if (std::exchange(is_attentive_, false))
            tell(Complaint{link_->keeper, "group " + membership_.group + ": an event was not acknowledged within " +
                                              base::written(membership_.ack_wait) + ", and is taken back"});
    } else if (const auto* gap = std::get_if<wire::GroupGap>(&frame)) {
        tell(Gap{gap->log, gap->span, static_cast<GapReason>(std::min<std::uint64_t>(gap->reason, 2))});
    } else if (const auto* caught_up = std::get_if<wire::GroupCaughtUp>(&frame)) {
        tell(CaughtUp{static_cast<std::size_t>(caught_up->unreachable)});
    } else {
        return false;
    }
    return true;
}

// A large event may take long to arrive, so bytes of an incomplete frame count as work.
void Consumer::offer_slots() {
    const bool has_stale = std::ranges::any_of(taken_, [](const auto& one) { return !one.second; });
    const std::uint64_t slots = is_attentive_ && !has_stale ? membership_.concurrency : 0;
    const bool is_busy = std::exchange(has_heard_, false) || !leases_.empty();
    if (slots == offered_ && (!is_busy || parts_.port.now() < sent_at_ + kSignOfLifeEvery)) return;
    parts_.links.send(link_->id, wire::GroupSlots{offered_ = slots});
    sent_at_ = parts_.port.now();
}

void Consumer::run() {
    while (link_) {
        auto frame = parts_.links.next(link_->id);
        if (frame && !*frame) break;
        if (!frame || !on_frame(**frame)) give_up_on_keeper("it has broken the protocol");
    }
    const base::TimePoint now = parts_.port.now();
    if (link_ && !link_->is_joined && link_->answer_by <= now) give_up_on_keeper("it does not answer");
    if (leave_by_ && *leave_by_ <= now) unlink();
    if (!link_ && !leave_by_ && !is_over_) choose_keeper();
    for (; return_at() && *return_at() <= now; takeable_.pop_front())
        if (const std::uint64_t lease = takeable_.front().lease; leases_.contains(lease))
            acknowledge(lease, wire::GroupOutcome::returned, {});
    if (link_ && link_->is_joined && !leave_by_) offer_slots();
    report_wait();
    is_dirty_ = false;
}

std::optional<base::TimePoint> Consumer::next_deadline() const {
    const auto report_at =
        waiting_since_ && trouble_.empty() ? std::optional(*waiting_since_ + kCopyPatience) : std::nullopt;
    if (!link_) return leave_by_ || is_over_ ? std::nullopt : base::earliest(look_at_, report_at);
    if (leave_by_) return leave_by_;
    if (!link_->is_joined) return base::earliest(report_at, link_->answer_by);
    return leases_.empty() ? std::nullopt : base::earliest(return_at(), sent_at_ + kSignOfLifeEvery);
}

}  // namespace grapevine::services::topics
