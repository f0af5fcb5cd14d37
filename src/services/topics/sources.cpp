#include "services/topics/sources.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace grapevine::services::topics {

wire::Position Holding::end_with_gaps() const {
    return std::max({end, branch_end, lost.empty() ? end : lost.back().to});
}

void Holding::lack(const wire::Span& span) {
    lacks.add({span.from, span.to});
    lacks.limit(2 * wire::kListedSpansMax);
}

void Holding::note_sent(const wire::Run& batch) {
    sent = batch.to;
    end = std::max(end, batch.to);
    if (!spans.empty() && batch.to <= spans.back().to) return;
    if (spans.empty() || (spans.back().to < batch.previous_end() && spans.size() < 2 * wire::kListedSpansMax))
        spans.push_back({batch.from, {}});
    spans.back().to = batch.to;
}

Sources::Sources(Port& port, Links& links, LinkOwner& owner, Listener& listener, const base::EndpointId& self,
                 wire::OpenLogs open)
    : port_(port),
      links_(links),
      owner_(owner),
      listener_(listener),
      self_(self),
      open_(std::move(open)),
      began_(port.now()),
      audits_at_(port.now()) {}

void Sources::close_all() {
    for (const auto& [link, id] : by_link_)
        links_.close(link);
}

Source* Sources::find(const base::EndpointId& id) {
    const auto it = sources_.find(id);
    return it == sources_.end() ? nullptr : &it->second;
}

Source* Sources::find(LinkId link) {
    const auto it = by_link_.find(link);
    return it == by_link_.end() ? nullptr : find(it->second);
}

std::vector<Source*> Sources::of(const base::EndpointId& publisher) {
    std::vector<Source*> found;
    if (Source* source = find(publisher)) found.push_back(source);
    for (const base::EndpointId& keeper : keepers_)
        if (keeper != publisher) found.push_back(find(keeper));
    return found;
}

// A holder refuses a pattern that is wider than its grants, so a peered mesh is asked only for the shared tenants.
wire::Patterns Sources::patterns_for(const HolderInfo& holder) const {
    std::set<std::string> narrowed;
    for (const std::string& shared : holder.shared) {
        const std::string_view tenant = wire::tenant_of(shared);
        for (const std::string& pattern :
             tenant.starts_with('*') ? open_.patterns : wire::within_tenant(open_.patterns, tenant))
            if (wire::overlaps(pattern, shared)) narrowed.insert(pattern);
    }
    const auto is_valid = [](const std::string& pattern) { return wire::check_pattern(pattern).has_value(); };
    if (holder.shared.empty() || narrowed.size() > wire::kPatternsMax || !std::ranges::all_of(narrowed, is_valid))
        return open_.patterns;
    return {narrowed.begin(), narrowed.end()};
}

void Sources::set(const HolderInfo& holder) {
    Source* source = put(holder);
    source != nullptr ? void(source->is_only_referred = false) : remove(holder.id);
}

Source* Sources::put(const HolderInfo& holder) {
    if (holder.is_remote && ignores_other_meshes_) return nullptr;
    HolderInfo info = holder;
    info.holdings.keeps.add(std::exchange(info.holdings.retired, {}));
    const wire::Patterns patterns = patterns_for(info);
    if (!info.holdings.keeps.may_match(patterns)) info.holdings.keeps = {};
    const bool is_relevant = (info.is_seed && open_.role != wire::ReaderRole::keeper) || !info.holdings.keeps.empty() ||
                             info.holdings.publishes.may_match(patterns);
    if (!is_relevant || (open_.role == wire::ReaderRole::keeper && info.id == self_)) return nullptr;
    if (!sources_.contains(info.id) && sources_.size() >= kSourcesMax) return nullptr;
    const auto [entry, is_added] = sources_.try_emplace(info.id, Source{info});
    Source& source = entry->second;
    const bool is_new =
        is_added || source.is_gone || source.info.version != info.version || source.info.shared != info.shared;
    if (!is_new && source.info == info) return &source;
    source.info = info;
    stir(source);
    if (source.keeps()) keepers_.insert(info.id);
    if (is_new) {
        if (source.is_gone) source.answer_by.reset();
        lose(source);
        source.is_gone = source.is_given_up = false;
        source.retry_at = {};
        source.backoff = kRetryMin;
    }
    if (source.state == Source::State::closed) make_due(source);
    listener_.on_changed(source);
    return &source;
}

void Sources::remove(const base::EndpointId& id) {
    Source* source = find(id);
    if (source == nullptr) return;
    if (source->referrers == 0) return drop(*source);
    source->is_only_referred = true;  // A leaf has moved from this node to another parent.
    source->info.is_attached = false;
    stir(*source);
}

void Sources::drop(Source& source) {
    if (std::exchange(source.is_gone, true)) return;
    lose(source);
    source.error = "it is not in the directory";
    if (source.logs.empty()) source.forget_at = port_.now();
    while (!source.referred.empty())
        end_referral(source, base::EndpointId(source.referred.begin()->first));
    listener_.on_changed(source);
}

// A source that is only referred to may refer to others only if this node is a leaf, whose parent names other parents.
// Another mesh cannot claim a holder that this mesh refers to.
void Sources::on_referred(Source& source, const wire::HolderListed& listed) {
    if (listed.holder == self_ || listed.holder == source.info.id) return;
    if (source.is_only_referred && (!port_.is_leaf() || source.info.is_remote)) return;
    Source* holder = find(listed.holder);
    if ((listed.publishes | listed.keeps) == 0) {
        holder = nullptr;
    } else if (holder == nullptr || holder->is_gone ||
               (holder->is_only_referred && (holder->info.is_remote || !source.info.is_remote))) {
        HolderInfo info{listed.holder, {{listed.publishes}, {listed.keeps}}, listed.version, source.info.is_remote};
        info.shared = source.info.shared;
        info.only_keeps = source.info.only_keeps;
        info.type = listed.type;
        if (info.is_remote) info.remote_parent = source.info.id;
        holder = put(info);
        if (holder != nullptr) holder->is_only_referred = true;
    }
    if (holder == nullptr) return end_referral(source, listed.holder);
    if (source.referred.insert_or_assign(listed.holder, source.link).second) ++holder->referrers;
}

void Sources::end_referral(Source& referrer, const base::EndpointId& id) {
    if (referrer.referred.erase(id) == 0) return;
    Source& holder = sources_.at(id);
    if (--holder.referrers == 0 && holder.is_only_referred) drop(holder);
}

void Sources::on_wake(const base::EndpointId& id) {
    if (Source* source = find(id)) make_due(*source);
}

void Sources::retry_all() {
    for (auto& [id, source] : sources_) {
        source.retry_at = {};
        source.backoff = kRetryMin;
        if (source.is_irrelevant) make_due(source);
    }
    is_dirty_ = true;
}

bool Sources::may_rest(const Source& source) const {
    return is_own_leaf(source) && !source.keeps() && source.state == Source::State::open &&
           source.asked <= source.sent && !source.answer_by && !source.forget_at;
}

void Sources::stir(Source& source) {
    stirred_.emplace(source.info.id, &source);
    is_dirty_ = true;
}

void Sources::make_due(Source& source) {
    if (!std::exchange(source.is_due, true)) source.due_since = port_.now();
    stir(source);
}

void Sources::need(Source& source) {
    if (source.is_gone || (source.is_due && source.is_needed)) return;
    source.is_needed = true;
    make_due(source);
}

void Sources::ask(Source& source, std::uint64_t survey, Thorough thorough) {
    source.asked = survey;
    // A holder that has forged a batch would only do so again, and each time begin another survey.
    if (source.shunned_for == kShunMax && source.retry_at > port_.now()) return void(source.excused = survey);
    if (thorough == Thorough::yes && std::exchange(source.is_given_up, false)) source.retry_at = {};
    if (source.state == Source::State::closed || source.state == Source::State::parking) need(source);
    stir(source);
}

void Sources::ask_parked(const wire::Patterns& patterns) {
    const std::uint64_t survey = begin_survey();
    for (const auto& [id, source] : stirred_)
        if (source->state == Source::State::closed && source->is_listed && !source->owes_answer() &&
            source->heard_at + kParkAfter <= port_.now() && source->info.holdings.all().may_match(patterns))
            ask(*source, survey, Thorough::no);
}

bool Sources::is_asking() const {
    return std::ranges::any_of(
        stirred_, [](const auto& entry) { return entry.second->is_listed && entry.second->owes_answer(); });
}

void Sources::unlink(Source& source) {
    stir(source);
    if (source.state == Source::State::open && port_.now() - source.opened_at >= kTurn) source.backoff = kRetryMin;
    if (std::exchange(source.state, Source::State::closed) == Source::State::closed) return;
    links_.close(source.link);
    by_link_.erase(source.link);
    listener_.on_unlinked(source);
}

void Sources::lose(Source& source) {
    unlink(source);
    source.is_listed = false;
    source.away.clear();
    source.answered = 0;
    if (!source.forget_at) source.forget_at = port_.now() + kReturnPatience;
}

void Sources::expect_answer(Source& source) {
    if (!source.answer_by && !source.is_given_up) source.answer_by = port_.now() + kAnswerPatience;
}

void Sources::fail(Source& source, const std::string& why, std::optional<base::Duration> wait) {
    lose(source);
    source.error = why;
    source.retry_at = port_.now() + wait.value_or(source.backoff);
    source.backoff = std::min(2 * source.backoff, kRetryMax);
    source.is_given_up = source.is_given_up || wait.has_value();
    if (wait) source.logs.clear();
    expect_answer(source);
    make_due(source);
    listener_.on_changed(source);
}

void Sources::on_closed(Source& source, const LinkEnd& end) {
    const bool has_lost_grant = !end.why.empty() && open_.role == wire::ReaderRole::subscriber;
    if (!end.is_irrelevant || has_lost_grant) return fail(source, end.why);
    unlink(source);
    source.logs.clear();
    source.is_irrelevant = true;
    on_list_end(source, {survey_});
}

void Sources::on_heard(Source& source) {
    source.heard_at = port_.now();
    if (source.answer_by && source.state != Source::State::closed) source.answer_by = port_.now() + kAnswerPatience;
}

void Sources::on_list_end(Source& source, const wire::ListEnd& end) {
    if (source.state == Source::State::listing) {
        source.state = Source::State::open;
        std::erase_if(source.logs, [&](const auto& entry) { return entry.second.link != source.link.value; });
        for (const auto& [holder, link] : std::map(source.referred))
            if (link != source.link) end_referral(source, holder);
    }
    source.answered = std::min(end.survey, survey_);
    source.away = end.away;
    source.keeps_all = end.keeps_all && source.keeps() && patterns_for(source.info) == open_.patterns &&
                       std::ranges::all_of(open_.patterns, [&](const auto& pattern) {
                           return port_.cover(source.info.id, wire::TopicRight::keep, pattern) == Cover::all;
                       });
    source.is_listed = true;
    source.is_given_up = false;
    source.forget_at.reset();
    source.error.clear();
    if (source.answered >= std::max(source.asked, source.sent)) source.answer_by.reset();
    is_dirty_ = true;
    listener_.on_changed(source);
}

void Sources::on_parked(Source& source, const wire::Parked& parked) {
    unlink(source);
    source.backoff = kRetryMin;
    source.answer_by.reset();
    if (!parked.will_wake && open_.role != wire::ReaderRole::inspector) make_due(source);
    listener_.on_changed(source);
}

void Sources::excuse_all() {
    for (const auto& [link, id] : by_link_)
        on_heard(sources_.at(id));
}

bool Sources::is_vouched(const Source& publisher) const {
    if (open_.role != wire::ReaderRole::subscriber || publisher.keeps() || publisher.info.id == self_) return false;
    return std::ranges::any_of(keepers_, [&](const base::EndpointId& id) {
        const Source& keeper = sources_.at(id);
        bool follows = false;
        for (auto log = keeper.logs.lower_bound({publisher.info.id, {}});
             log != keeper.logs.end() && log->first.publisher == publisher.info.id; ++log) {
            const Holding& holding = log->second;
            if (holding.state == wire::CopyState::idle || holding.is_partial || holding.avoided_until > port_.now())
                return false;
            follows = true;
        }
        return follows && keeper.keeps_all && keeper.is_listed;
    });
}

bool Sources::is_awaited(const Source& source) const {
    return !source.has_answered(1) && (source.answer_by || source.is_needed || !is_vouched(source));
}

bool Sources::has_come(base::TimePoint time) {
    if (time <= port_.now()) return true;
    deadline_ = base::earliest(deadline_, time);
    return false;
}

bool Sources::check_timers(Source& source) {
    if (source.answer_by && has_come(*source.answer_by)) {
        source.answer_by.reset();
        source.is_given_up = true;
        source.excused = survey_;
        fail(source, source.error.empty() ? "it does not answer" : source.error);
    }
    if (!source.forget_at || !has_come(*source.forget_at)) return true;
    source.forget_at.reset();
    source.logs.clear();
    if (source.state != Source::State::closed) fail(source, source.error);
    listener_.on_changed(source);
    return !source.is_gone;
}

bool Sources::may_dial(Source& source, bool are_keepers_awaited) {
    if (source.state != Source::State::closed || !source.is_due || source.is_gone || !has_come(source.retry_at))
        return false;
    source.is_audit = false;
    if (source.is_needed || source.keeps() || source.info.id == self_) return true;
    if (are_keepers_awaited) return false;
    source.is_audit = is_vouched(source);
    return !source.is_audit || has_come(source.audit_at);
}

void Sources::dial(Source& source) {
    if (source.is_audit) {
        if (!has_come(audits_at_ - (kAuditBurst - 1) * kAuditEvery)) return;
        audits_at_ = std::max(audits_at_, port_.now()) + kAuditEvery;
        source.audit_at = port_.now() + kAuditEvery;
    }
    const wire::OpenLogs open{open_.role, patterns_for(source.info), survey_};
    const wire::Patterns wanted = listener_.has_read_from(source.info.id) ? wire::Patterns() : open.patterns;
    if (source.is_only_referred) port_.introduce(source.info);
    source.link = links_.dial(source.info.id, wanted, wire::LogFrameReader::Batches::allowed, owner_);
    by_link_[source.link] = source.info.id;
    source.state = Source::State::listing;
    source.is_due = source.is_needed = source.is_irrelevant = false;
    source.opened_at = source.heard_at = port_.now();
    source.sent = survey_;
    links_.send(source.link, open);
    if (!source.answer_by) source.answer_by = port_.now() + kAnswerPatience;
    (void)has_come(*source.answer_by);
}

void Sources::tend(Source& source, std::size_t& waiting) {
    if (source.state == Source::State::parking && waiting > 0) --waiting;
    if (source.state != Source::State::open) return;
    if (source.asked > source.sent) {
        links_.send(source.link, wire::Survey{source.sent = survey_});
    } else if (source.answer_by || source.info.id == self_ || is_own_leaf(source)) {
        return;
    } else {
        const bool can_sleep = !source.info.is_remote;
        const bool is_unused = source.reads.empty() && (open_.role == wire::ReaderRole::inspector ||
                                                        is_vouched(source) || source.info.holdings.all().empty());
        const bool makes_room =
            waiting > 0 && !source.keeps() &&
            (has_come(source.opened_at + kTurn) || (can_sleep && has_come(source.heard_at + kRetryMin)));
        const base::Duration quiet = kParkAfter * static_cast<std::int64_t>(1 + source.logs.size() / kLogsPerParkAfter);
        if (!makes_room && !(is_unused && has_come(source.heard_at + kRetryMin)) &&
            !(can_sleep && has_come(source.heard_at + quiet)))
            return;
        if (waiting > 0) --waiting;
        links_.send(source.link, wire::Park{});
        source.state = Source::State::parking;
    }
    expect_answer(source);
    (void)has_come(*source.answer_by);
}

void Sources::run() {
    deadline_.reset();
    for (auto next = stirred_.begin(); next != stirred_.end();) {
        const auto [id, source] = *next++;
        const bool is_kept = check_timers(*source);
        if (!is_kept || may_rest(*source)) stirred_.erase(id);
        if (is_kept) continue;
        keepers_.erase(id);
        sources_.erase(id);
    }
    is_dirty_ = false;
    const bool are_keepers_awaited =
        open_.role == wire::ReaderRole::subscriber &&
        std::ranges::any_of(keepers_, [&](const auto& id) { return !sources_.at(id).has_answered(1); }) &&
        !has_come(began_ + kKeepersFirst);
    std::vector<Source*> due;
    std::size_t keepers = 0, free_links = sources_.size() - stirred_.size();
    for (const auto& [id, source] : stirred_) {
        if (may_dial(*source, are_keepers_awaited)) due.push_back(source);
        if (source->state != Source::State::closed && source->keeps()) ++keepers;
        if (source->state != Source::State::closed && is_own_leaf(*source)) ++free_links;
    }
    std::ranges::stable_sort(due, {}, [&](const Source* source) {
        return std::tuple(!source->keeps() && source->info.id != self_, source->is_audit, source->due_since);
    });
    std::size_t waiting = 0;
    for (Source* source : due) {
        if (is_own_leaf(*source)) {
            dial(*source);
            ++free_links;
            continue;
        }
        if (source->keeps() && source->info.id != self_ && keepers++ >= kLinksMax / 2) continue;
        if (by_link_.size() < kLinksMax + free_links || source->info.id == self_)
            dial(*source);
        else if (!source->is_audit)
            ++waiting;
    }
    std::map<LinkId, Source*> oldest_first;
    for (const auto& [id, source] : stirred_)
        if (source->state != Source::State::closed) oldest_first.emplace(source->link, source);
    for (const auto& [link, source] : oldest_first)
        tend(*source, waiting);
}

void Sources::on_deadline() {
    if (!deadline_ || *deadline_ > port_.now()) return;
    deadline_.reset();
    is_dirty_ = true;
}

}  // namespace grapevine::services::topics
