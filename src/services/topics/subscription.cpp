#include "services/topics/subscription.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "base/encoding.hpp"
#include "base/overloaded.hpp"
#include "services/topics/store.hpp"

namespace grapevine::services::topics {

std::string_view name(GapReason reason) {
    static constexpr std::array<std::string_view, 4> kNames{"expired", "missing", "superseded", "denied"};
    return kNames.at(static_cast<std::size_t>(reason));
}

Subscription::Subscription(const Parts& parts, Sink& sink, wire::ReaderRole role, wire::Patterns patterns,
                           wire::Cursor cursor)
    : port_(parts.port),
      links_(parts.links),
      counters_(parts.counters),
      self_(parts.self),
      sink_(sink),
      role_(role),
      patterns_(std::move(patterns)),
      cursor_(std::move(cursor)),
      salt_(parts.rng.next()),
      began_(port_.now()),
      age_at_begin_ms_(port_.unix_ms() - std::min(port_.unix_ms(), cursor_.start.ms)),
      sources_(port_, links_, *this, *this, self_, {role, patterns_}) {}

std::uint32_t Subscription::today() const {
    return static_cast<std::uint32_t>(std::chrono::milliseconds(port_.unix_ms()) / std::chrono::days(1));
}

wire::Cursor Subscription::cursor() const {
    wire::Cursor cursor = cursor_;
    for (auto& [id, log] : cursor.logs)
        if (tracks_.contains(id)) log.listed_day = today();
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
    if (std::exchange(source.reads, 0) == 0) return;
    std::erase_if(reads_, [&](const auto& entry) {
        Track& track = tracks_.at(entry.second);
        if (track.reading->source != source.info.id) return false;
        track.reading.reset();
        dirty_.insert(entry.second);
        return true;
    });
}

void Subscription::on_closed(LinkId link, const LinkEnd& end) {
    sources_.on_closed(*sources_.find(link), end);
}

void Subscription::complain(Source& source, const std::string& text) {
    if (source.error != text) sink_.take(Complaint{source.info.id, text});
    sources_.fail(source, text, kShunFor);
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
    was_full_ = sink_.is_full();
}

void Subscription::on_deadline() {
    sources_.on_deadline();
    if (search_until_ && *search_until_ <= port_.now()) {
        search_until_.reset();
        on_room();
    }
    if (!stall_at_ || *stall_at_ > port_.now()) return;
    stall_at_.reset();
    for (const auto& [id, track] : tracks_)
        if (track.stall_at || track.blocked_at) dirty_.insert(id);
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

// What belongs to a read that has been stopped is dropped.
void Subscription::on_frame(Source& source, wire::LogFrame& frame) {
    const auto of_read =
        base::Overloaded{[&](const wire::LogId& log, wire::ReadBatch& read) { on_batch(source, log, read.batch); },
                         [&](const wire::LogId& log, const wire::ReadSkip& skip) { on_skip(source, log, skip.span); },
                         [&](const wire::LogId& log, const wire::ReadEnd& end) { on_end(source, log, end.position); },
                         [&](const wire::LogId& log, const wire::ReadBegin& begin) {
                             stop(tracks_.at(log));
                             if (make_cursor_room())
                                 cursor_.logs.try_emplace(log, wire::LogCursor{{{{}, begin.position}}});
                             dirty_.insert(log);
                         },
                         [&](const wire::LogId&, const auto&) { complain(source, "it has sent a frame of a reader"); }};
    std::visit(base::Overloaded{
                   [&](wire::LogListed& listed) { on_listed(source, listed); },
                   [&](wire::ListEnd& end) { on_list_end(source, end); },
                   [&](wire::Parked& parked) { sources_.on_parked(source, parked); },
                   [&](wire::LogsRefused& refused) { complain(source, base::printable(refused.text, 400)); },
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

void Subscription::on_listed(Source& source, wire::LogListed& listed) {
    const bool is_own = listed.log.publisher == source.info.id;
    if ((!is_own && !source.keeps()) || wire::within_tenant(patterns_, listed.log.tenant).empty()) return;
    if (role_ == wire::ReaderRole::keeper && listed.log.publisher == self_) return;
    const bool is_new = !source.logs.contains(listed.log);
    if (is_new && source.logs.size() >= (source.keeps() ? kLogsMax : 2 * kTenantsMax))
        return complain(source, "it lists too many logs");
    if (!tracks_.contains(listed.log) && tracks_.size() >= kLogsMax)
        return complain(source, "this subscription reads " + std::to_string(kLogsMax) + " logs already");
    Holding& holding = source.logs[listed.log];
    const bool is_vouching_changed = holding.state != listed.state;
    if (!source.is_listed) holding.lacks_until = {};
    holding.spans = std::move(listed.spans);
    holding.end = listed.end;
    holding.state = listed.state;
    holding.is_partial = listed.is_partial;
    if (role_ == wire::ReaderRole::inspector) return;
    tracks_.try_emplace(listed.log);
    dirty_.insert(listed.log);
    if (is_vouching_changed) sources_.reconsider();
    if (is_own && source.state == Source::State::listing) tell_kept(listed.log);
}

void Subscription::on_list_end(Source& source, const wire::ListEnd& end) {
    const bool has_appeared = !source.is_listed;
    if (source.state == Source::State::listing) source.round_trip = port_.now() - links_.opened_at(source.link);
    sources_.on_list_end(source, end);
    if (has_appeared && has_unread(source)) owes_caught_up_ = true;
}

void Subscription::tell_kept(const wire::LogId& log) {
    Source* publisher = sources_.find(log.publisher);
    const auto span = sink_.kept(log);
    if (publisher == nullptr || !span) return;
    if (publisher->state == Source::State::listing || publisher->state == Source::State::open)
        links_.send(publisher->link, wire::LogKept{log.tenant, *span});
    else
        sources_.need(*publisher);
}

void Subscription::on_batch(Source& source, const wire::LogId& log, base::Bytes& bytes) {
    const auto batch = wire::read_batch(bytes);
    const bool needs_proof = source.info.id != log.publisher || role_ == wire::ReaderRole::keeper;
    if (!batch || batch->log != log || (needs_proof && source.info.id != self_ && !wire::is_authentic(*batch))) {
        ++counters_.forged;
        return complain(source, "it has sent a batch of log " + text_of(log) + " that its publisher has not signed");
    }
    if (source.info.id != self_) counters_.bytes_received += bytes.size();
    const auto entry = cursor_.logs.find(log);
    if (entry == cursor_.logs.end()) return complain(source, "it has sent a batch that was not asked for");
    wire::LogCursor& cursor = entry->second;
    const wire::Position position = cursor.position();
    if (batch->end() <= position) return;
    std::optional<GapReason> unusable;
    if (!port_.was_granted(source.info.id, *batch)) unusable = GapReason::denied;
    if (wire::omits(*batch, patterns_)) unusable = GapReason::missing;
    if ((unusable || batch->first > position) && !pass_to(source, *batch, unusable)) return;
    if (!unusable) {
        const wire::Span span{std::max(position, batch->first), batch->end()};
        if (!sink_.take(*batch, std::move(bytes), cursor)) report_gap(log, span, GapReason::missing);
        cursor.add(span);
    }
    on_progress(log, tracks_.at(log));
}

bool Subscription::pass_to(Source& source, const wire::Batch& batch, std::optional<GapReason> unusable) {
    const wire::LogId& log = batch.log;
    Track& track = tracks_.at(log);
    const wire::Position position = cursor_.logs.at(log).position();
    const wire::Position target = unusable ? batch.end() : batch.first;
    const wire::Position lost_until = unusable ? target : batch.previous_end();
    source.logs[log].lacks_until = target;
    track.block = lost_until > position ? Sources::Thorough::yes : Sources::Thorough::no;
    if (!may_pass(log, track, target, track.block)) {
        track.blocked_at = target;
        dirty_.insert(log);
        stop(track);
        return false;
    }
    report_lost_tail(log, batch.previous_end());
    if (lost_until > position) report_gap(log, {position, lost_until}, unusable.value_or(reason_of(log, position)));
    return true;
}

void Subscription::on_skip(Source& source, const wire::LogId& log, const wire::Span& span) {
    const auto entry = cursor_.logs.find(log);
    if (source.info.id != log.publisher || entry == cursor_.logs.end() || span.from != entry->second.position() ||
        span.to <= span.from || span.to.epoch != span.from.epoch)
        return complain(source, "it has skipped events of log " + text_of(log));
    entry->second.add(span);
    on_progress(log, tracks_.at(log));
}

void Subscription::on_end(Source& source, const wire::LogId& log, wire::Position end) {
    dirty_.insert(log);
    if (!source.logs.contains(log)) return;
    Holding& holding = source.logs.at(log);
    holding.end = end;
    std::erase_if(holding.spans, [&](const wire::Span& span) { return span.from >= end; });
    if (!holding.spans.empty()) holding.spans.back().to = std::min(holding.spans.back().to, end);
    const auto entry = cursor_.logs.find(log);
    if (entry != cursor_.logs.end() && entry->second.position() < end) holding.lacks_until = end;
}

void Subscription::on_progress(const wire::LogId& log, Track& track) {
    track.patience = kStall;
    if (track.stall_at) track.stall_at = port_.now() + kStall;
    const bool has_arrived = track.is_behind && cursor_.logs.at(log).position() >= track.target;
    if (has_arrived) dirty_.insert(log);
    if (role_ == wire::ReaderRole::keeper && !follow(log, sources_.of(log.publisher), cursor_.logs.at(log).position()))
        stop(track);
}

// What was reported ahead of the cursor is not reported again.
void Subscription::report_gap(const wire::LogId& log, wire::Span span, GapReason reason) {
    wire::LogCursor& cursor = cursor_.logs.at(log);
    const bool was_begun = span.from >= cursor.position() && span.from < cursor.gap_end && cursor.gap_end <= span.to;
    if (const wire::Span rest{was_begun ? cursor.gap_end : span.from, span.to}; rest.from < rest.to) {
        ++counters_.gaps;
        sink_.take(Gap{log, rest, reason}, cursor);
    }
    cursor.add(span);
}

bool Subscription::make_cursor_room() {
    if (cursor_.logs.size() < wire::kCursorLogsMax) return true;
    auto oldest = cursor_.logs.end();
    for (auto it = cursor_.logs.begin(); it != cursor_.logs.end(); ++it)
        if (!tracks_.contains(it->first) &&
            (oldest == cursor_.logs.end() || it->second.listed_day < oldest->second.listed_day))
            oldest = it;
    if (oldest == cursor_.logs.end()) return false;
    cursor_.logs.erase(oldest);
    return true;
}

}  // namespace grapevine::services::topics
