#include "services/topics/subscription.hpp"

#include <algorithm>
#include <utility>

#include "base/encoding.hpp"
#include "base/overloaded.hpp"
#include "services/topics/store.hpp"

namespace grapevine::services::topics {

wire::RunSet Sink::reopen(const wire::LogId& /*log*/, wire::Position end, const wire::RunSet& done) {
    wire::RunSet left = done;
    left.remove({{}, end});
    return left;
}

Subscription::Subscription(const Parts& parts, Sink& sink, wire::ReaderRole role, wire::Patterns patterns,
                           wire::Cursor cursor)
    : port_(parts.port),
      links_(parts.links),
      counters_(parts.counters),
      self_(parts.self),
      state_(parts.state),
      sink_(sink),
      role_(role),
      patterns_(std::move(patterns)),
      cursor_(std::move(cursor)),
      salt_(parts.rng.next()),
      began_(port_.now()),
      began_unix_ms_(port_.unix_ms()),
      sources_(port_, links_, *this, *this, self_, {role, patterns_}) {
    for (const auto& [id, log] : cursor_.logs)
        listings_ = std::max(listings_, log.listed);
    ++listings_;
}

// A log of which nothing has come yet is left out, because it may have begun after the subscription.
wire::Cursor Subscription::cursor() const {
    wire::Cursor cursor = cursor_;
    std::erase_if(cursor.logs, [](const auto& entry) {
        return entry.second.is_starting && entry.second.done.empty() && entry.second.gap_end == wire::Position();
    });
    for (auto& [id, log] : cursor.logs)
        if (tracks_.contains(id)) log.listed = listings_;
    return cursor;
}

void Subscription::set_searching(std::optional<base::TimePoint> since) {
    if (std::exchange(searching_since_, since) == since) return;
    search_until_.reset();
    if (since && *since + kAnswerPatience > port_.now()) search_until_ = *since + kAnswerPatience;
    on_room();
}

void Subscription::on_room() {
    for (const auto& [id, track] : tracks_)
        dirty_.insert(id);
    may_have_caught_up_ = true;
}

void Subscription::on_changed(const Source& source) {
    if (source.keeps()) return on_room();
    for (auto it = tracks_.lower_bound({source.info.id, {}});
         it != tracks_.end() && it->first.publisher == source.info.id; ++it)
        dirty_.insert(it->first);
    may_have_caught_up_ = true;
}

void Subscription::on_unlinked(Source& source) {
    for (const std::uint64_t number : std::exchange(source.reads, {})) {
        const auto read = reads_.extract(number);
        tracks_.at(read.mapped()).reading.reset();
        dirty_.insert(read.mapped());
    }
}

void Subscription::on_closed(LinkId link, const LinkEnd& end) {
    sources_.on_closed(*sources_.find(link), end);
}

// Another mesh may refuse a keeper permanently, so a keeper backs off when a remote source repeats an error.
void Subscription::complain(Source& source, const std::string& text, base::Duration shun) {
    if (source.error != text) sink_.take(Complaint{source.info.id, text});
    const bool backs_off = source.error == text && role_ == wire::ReaderRole::keeper && source.info.is_remote;
    source.shunned_for = backs_off ? std::clamp(2 * source.shunned_for, shun, kShunMax) : shun;
    sources_.fail(source, text, source.shunned_for);
}

bool Subscription::has_work() const {
    return sources_.has_work() || (!sink_.is_full() && (!ready_.empty() || !dirty_.empty() || may_have_caught_up_));
}

void Subscription::run() {
    if (std::exchange(was_full_, false)) {
        sources_.excuse_all();
        for (auto& [id, track] : tracks_)
            if (track.stall_at) track.stall_at = port_.now() + track.patience;
    }
    while (!ready_.empty() && !sink_.is_full())
        read_link(ready_.extract(ready_.begin()).value());
    was_full_ = sink_.is_full();
    if (sources_.has_work()) sources_.run();
    while (!dirty_.empty() && !sink_.is_full()) {
        const auto id = dirty_.extract(dirty_.begin());
        if (const auto track = tracks_.find(id.value()); track != tracks_.end()) choose(id.value(), track->second);
    }
    if (!sink_.is_full() && !sources_.has_work() && std::exchange(may_have_caught_up_, false)) check_caught_up();
    for (const base::EndpointId& id : std::exchange(relisted_, {}))
        if (const Source* keeper = sources_.find(id); keeper != nullptr && keeper->is_listed) sink_.on_listing(*keeper);
    answer_leaving();
    was_full_ = sink_.is_full();
}

bool Subscription::has_all_of(const Source& source) {
    if (role_ != wire::ReaderRole::keeper) return !has_unread(source);
    const auto is_stored = [&](const auto& entry) {
        return sink_.has_stored(entry.first, entry.second.spans) && !lacks_retained(entry.first, entry.second);
    };
    return source.keeps() && std::ranges::all_of(source.logs, is_stored);
}

// Answers each Leaving once we have all of that source's events. If a keeper's link was parked meanwhile, the keeper
// dials again, because a former keeper repeats its Leaving on each new link.
void Subscription::answer_leaving() {
    std::erase_if(leaving_, [&](const auto& entry) {
        Source* source = sources_.find(entry.first);
        const bool is_linked = sources_.find(entry.second) != nullptr;
        if (source == nullptr || (!is_linked && role_ != wire::ReaderRole::keeper)) return true;
        const bool has_all = has_all_of(*source);
        const bool is_first = role_ == wire::ReaderRole::keeper && is_linked &&
                              source->state != Source::State::parking && answered_.insert(entry.first).second;
        if (is_linked && (has_all || is_first)) links_.send(entry.second, wire::HandedOver{has_all});
        if (!has_all) return false;
        if (!is_linked || source->state == Source::State::parking) sources_.need(*source);
        return true;
    });
}

void Subscription::review_hand_overs() {
    for (const base::EndpointId& id : std::exchange(answered_, {})) {
        Source* source = sources_.find(id);
        if (source == nullptr) continue;
        leaving_[id] = source->link;
        if (source->state != Source::State::open) sources_.need(*source);
    }
    may_have_caught_up_ = true;
}

void Subscription::on_deadline() {
    sources_.on_deadline();
    if (search_until_ && *search_until_ <= port_.now()) {
        search_until_.reset();
        on_room();
    }
    if (!stall_at_ || *stall_at_ > port_.now()) return;
    stall_at_.reset();
    dirty_.insert(behind_.begin(), behind_.end());
}

void Subscription::read_link(LinkId link) {
    for (Source* source = sources_.find(link); source != nullptr; source = sources_.find(link)) {
        sources_.on_heard(*source);
        if (sink_.is_full()) return on_ready(link);
        auto frame = links_.next(link);
        if (!frame) return complain(*source, frame.error().message);
        if (!*frame) return;
        on_frame(*source, **frame);
    }
}

// Frames of a stopped read are dropped.
void Subscription::on_frame(Source& source, wire::LogFrame& frame) {
    if (const auto* own = std::get_if<wire::ReadTicket>(&frame); own != nullptr && own->read == wire::kOwnTicket) {
        if (port_.drop_if_outdated(source.info.id, own->ticket))
            sources_.fail(source, "its new ticket has not reached this node");
        return;
    }
    const auto of_read = base::Overloaded{
        [&](const wire::LogId& log, wire::ReadBatch& read) { on_batch(source, log, read.batch); },
        [&](const wire::LogId& log, const wire::ReadSkip& skip) { on_skip(source, log, skip.span); },
        [&](const wire::LogId& log, const wire::ReadEnd& end) { on_end(source, log, end.position); },
        [&](const wire::LogId& log, const wire::ReadBegin& begin) { on_begin(source, log, begin.position); },
        [&](const wire::LogId& log, wire::ReadTicket& read) { on_ticket(log, read.ticket); },
        [&](const wire::LogId&, const auto&) { complain(source, "it has sent a frame that only readers send"); }};
    std::visit(base::Overloaded{
                   [&](wire::LogListed& listed) { on_listed(source, listed); },
                   [&](wire::ListEnd& end) { on_list_end(source, end); },
                   [&](wire::HolderListed& listed) { sources_.on_referred(source, listed); },
                   [&](wire::Leaving&) { leaving_[source.info.id] = source.link; },
                   [&](wire::Parked& parked) { sources_.on_parked(source, parked); },
                   [&](wire::LogsRefused& refused) {
                       if (source.info.only_keeps && role_ != wire::ReaderRole::keeper)
                           return sources_.on_closed(source, {"", true});
                       // A new ticket reaches the members by gossip, so a refusal may be out of date at once.
                       const bool may_be_early = !source.info.is_remote && source.backoff < kRetryMax;
                       complain(source, base::printable(refused.text, 400), may_be_early ? source.backoff : kShunFor);
                   },
                   [&](wire::LogDescribed& described) {
                       const auto log = source.logs.find(described.log);
                       if (role_ != wire::ReaderRole::inspector || log == source.logs.end()) return;
                       const Holding& held = log->second;
                       const wire::LogListed listed{log->first, held.spans, held.end, held.state, held.is_partial};
                       sink_.take(Description{source.info.id, listed, std::move(described)});
                   },
                   [&](auto& other) {
                       if constexpr (requires { other.read; }) {
                           const auto read = reads_.find(other.read);
                           if (read != reads_.end() && tracks_.at(read->second).reading->source == source.info.id)
                               of_read(wire::LogId(read->second), other);
                       } else {
                           of_read(wire::LogId(), other);
                       }
                   }},
               frame);
}

bool Subscription::has_read_from(const base::EndpointId& publisher) const {
    for (auto log = cursor_.logs.lower_bound({publisher, {}});
         log != cursor_.logs.end() && log->first.publisher == publisher; ++log)
        if (!log->second.done.empty()) return role_ == wire::ReaderRole::subscriber;
    return false;
}

Cover Subscription::cover_of(const Source& source, const wire::LogId& log) {
    const bool is_own = log.publisher == source.info.id;
    bool has_any = false, has_all = true;
    for (const std::string& pattern : wire::within_tenant(patterns_, log.tenant)) {
        const Cover cover =
            port_.cover(source.info.id, is_own ? wire::TopicRight::publish : wire::TopicRight::keep, pattern);
        has_any = has_any || cover != Cover::none;
        has_all = has_all && cover == Cover::all;
    }
    if (is_own && cursor_.logs.contains(log) && has_read_from(log.publisher)) has_any = true;
    if (!has_any || (!is_own && !source.keeps())) return Cover::none;
    return is_own || has_all ? Cover::all : Cover::part;
}

// Honest keepers list mostly the same logs, so evict from the source with the most logs not proven by a batch.
bool Subscription::make_track_room(const Source& source, const wire::LogId& log) {
    if (tracks_.size() < wire::kCursorLogsMax - kDormantLogsMax || tracks_.contains(log)) return true;
    std::pair<std::ptrdiff_t, base::EndpointId> worst;
    for (const auto& [id, other] : sources_.all())
        worst = std::max(worst, {std::ranges::count_if(other.logs,
                                                       [&](const auto& entry) {
                                                           const auto cursor = cursor_.logs.find(entry.first);
                                                           return cursor == cursor_.logs.end() ||
                                                                  cursor->second.done.empty();
                                                       }),
                                 id});
    const base::EndpointId id = source.info.id;
    complain(*sources_.find(worst.second), "it lists more logs than a subscription can read");
    for (const wire::LogId& other : std::set(dirty_))
        if (const auto track = tracks_.find(other); track != tracks_.end()) choose(other, track->second);
    return worst.second != id;
}

void Subscription::note_listing(const Source& source) {
    if (role_ == wire::ReaderRole::keeper && source.keeps() && !source.info.is_remote) relisted_.insert(source.info.id);
}

void Subscription::on_listed(Source& source, wire::LogListed& listed) {
    const bool is_own = listed.log.publisher == source.info.id;
    const Cover cover = cover_of(source, listed.log);
    if (cover == Cover::none) return;
    const bool has_gaps = !listed.lost.empty() || listed.branch_end != wire::Position();
    const bool is_empty = listed.end == wire::Position() && listed.retained == wire::Retained();
    if (is_empty && !has_gaps && listed.state == wire::CopyState::idle && !is_own) {
        if (source.logs.erase(listed.log) > 0) dirty_.insert(listed.log);
        return;
    }
    if (!source.logs.contains(listed.log) && source.logs.size() >= (source.keeps() ? kLogsMax : 2 * kTenantsMax))
        return complain(source, "it lists too many logs");
    if (!make_track_room(source, listed.log)) return;
    Holding& holding = source.logs[listed.log];
    const bool is_vouching_changed = holding.state != listed.state;
    const bool is_revised = std::exchange(holding.revision, listed.revision) != listed.revision || !source.is_listed;
    if (is_revised) {
        holding.lacks = {};
        holding.sent = holding.confirmed = {};
    }
    if (listed.spans.empty() || listed.lost != holding.lost || listed.branch_end != holding.branch_end)
        note_listing(source);
    holding.retained = listed.retained;
    holding.filter = listed.filter;
    holding.spans = std::move(listed.spans);
    holding.end = listed.end;
    holding.branch_end = listed.branch_end;
    holding.lost = std::move(listed.lost);
    holding.state = listed.state;
    holding.is_partial = listed.is_partial || cover == Cover::part;
    source.has_partial = source.has_partial || holding.is_partial;
    holding.link = source.link.value;
    if (role_ == wire::ReaderRole::inspector) return;
    Track& track = tracks_[listed.log];
    if (is_revised && track.reading && track.reading->source == source.info.id) stop(track);
    dirty_.insert(listed.log);
    if (is_vouching_changed) sources_.reconsider();
    if (is_own) tell_kept(listed.log);
}

void Subscription::on_list_end(Source& source, const wire::ListEnd& end) {
    const bool has_appeared = !source.is_listed;
    if (source.state == Source::State::listing) {
        source.round_trip = port_.now() - links_.opened_at(source.link);
        note_listing(source);
    }
    sources_.on_list_end(source, end);
    if (has_appeared && has_unread(source)) owes_caught_up_ = true;
}

// Returns the position up to which we have the publisher's whole chain. Only some events are known to be in that chain:
// the ends of its spans, earlier events in the same epochs, and the batches it has sent.
wire::Position Subscription::whole_until(const wire::LogId& log, const Holding& publisher) const {
    const auto cursor = cursor_.logs.find(log);
    wire::Position until = publisher.confirmed;
    if (cursor == cursor_.logs.end()) return until;
    const wire::RunSet& done = cursor->second.done;
    for (const wire::Span& span : publisher.spans) {
        const wire::Position from = std::max(span.from, until);
        if (span.to <= until) continue;
        if (done.has_chain(from, span.to)) {
            until = span.to;
            continue;
        }
        for (const wire::Position end : {publisher.sent, done.end().epoch == span.to.epoch ? done.end() : until})
            if (std::max(from, until) < end && end < span.to && done.has_chain(from, end)) until = end;
        break;
    }
    return until;
}

void Subscription::tell_kept(const wire::LogId& log) {
    if (!leaving_.empty()) may_have_caught_up_ = true;
    Source* publisher = sources_.find(log.publisher);
    auto synced = publisher != nullptr && publisher->logs.contains(log) ? sink_.synced(log) : std::nullopt;
    if (!synced) return;
    if (publisher->state != Source::State::listing && publisher->state != Source::State::open)
        return sources_.need(*publisher);
    Holding& holding = publisher->logs.at(log);
    holding.confirmed = whole_until(log, holding);
    synced->span.to = std::min(holding.confirmed, synced->span.to);
    std::erase_if(synced->skipped, [&](const wire::Span& range) {
        const auto ends_there = [&](const wire::Span& held) { return range.from < held.to && held.to <= range.to; };
        return is_between_epochs(range) && std::ranges::none_of(holding.spans, ends_there);
    });
    links_.send(publisher->link, *synced);
}

void Subscription::set_done(const wire::LogId& log, wire::RunSet done) {
    const auto track = tracks_.find(log);
    if (done.empty() && track == tracks_.end()) return (void)cursor_.logs.erase(log);
    cursor_.logs[log].done = std::move(done);
    if (track == tracks_.end()) return;
    dirty_.insert(log);
    if (Source* publisher = sources_.find(log.publisher); publisher != nullptr && publisher->logs.contains(log))
        publisher->logs.at(log).confirmed = {};
}

// What a source lacks is recorded coarsely, and may cover events that it has sent and that are needed again.
void Subscription::on_copy_revised(const wire::LogId& log) {
    for (Source* source : sources_.of(log.publisher))
        if (const auto holding = source->logs.find(log); holding != source->logs.end()) {
            holding->second.retained_taken = 0;
            holding->second.lacks = {};
        }
}

void Subscription::on_compacted(const wire::LogId& log) {
    if (tracks_.contains(log)) dirty_.insert(log);
    tell_kept(log);
}

bool Subscription::make_cursor_room() {
    if (cursor_.logs.size() >= wire::kCursorLogsMax) forget_dormant(0);
    return cursor_.logs.size() < wire::kCursorLogsMax;
}

void Subscription::forget_dormant(std::size_t keep) {
    std::vector<std::pair<std::uint32_t, const wire::LogId*>> dormant;
    for (const auto& [id, log] : cursor_.logs)
        if (!tracks_.contains(id)) dormant.emplace_back(log.listed, &id);
    std::ranges::stable_sort(dormant, {}, &decltype(dormant)::value_type::first);
    for (std::size_t i = 0; i + keep < dormant.size(); ++i)
        cursor_.logs.erase(wire::LogId(*dormant[i].second));
}

}  // namespace grapevine::services::topics
