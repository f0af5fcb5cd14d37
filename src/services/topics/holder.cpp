#include "services/topics/holder.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::services::topics {

namespace {

void add_loss(wire::Retained& listed, const wire::Span& span) {
    listed.lost = enclosing(listed.lost, span);
    listed.is_loss_recent = true;
}

// Tells readers of last events that a newer one may have been left out, for lack of a grant or because it was not kept.
void add_left_out(wire::Retained& listed, const Log& log, const wire::Patterns& patterns) {
    const auto is_wanted = [&](std::string_view topic) {
        return std::ranges::any_of(patterns, [&](std::string_view pattern) { return wire::overlaps(pattern, topic); });
    };
    const wire::Denied& denied = log.inventory.denied;
    wire::Position until = std::ranges::any_of(denied.topics, is_wanted) ? denied.until : wire::Position();
    for (const Extent& extent : log.extents)
        if (!extent.is_complete) until = std::max(until, extent.to);
    if (until.offset > 0) add_loss(listed, {{until.epoch, until.offset - 1}, until});
}

}  // namespace

Holder::Holder(const Parts& parts, const base::EndpointId& self, SubmitOp submit, Listener& listener)
    : config_(parts.config),
      port_(parts.port),
      links_(parts.links),
      store_(parts.store),
      state_(parts.state),
      publisher_(parts.publisher),
      peer_gaps_(parts.peer_gaps),
      counters_(parts.counters),
      self_(self),
      submit_(std::move(submit)),
      listener_(listener),
      sleepers_(parts.port, parts.links, parts.counters) {}

void Holder::wait_until(std::optional<base::TimePoint>& timer, base::Duration wait) {
    if (!timer) timer = port_.now() + wait;
    deadline_ = base::earliest(deadline_, timer);
}

bool Holder::on_incoming(LinkId link, const base::EndpointId& peer) {
    const auto of_peer = std::ranges::count(readers_, peer, [](const auto& entry) { return entry.second.peer; });
    if (readers_.size() >= kReadersMax || (peer != self_ && std::cmp_greater_equal(of_peer, kReadersOfPeerMax))) {
        ++counters_.readers_refused;
        return false;
    }
    wait_until(readers_.emplace(link, Reader{peer}).first->second.close_at, kLinkTalkMax);
    return true;
}

void Holder::on_closed(LinkId link, const LinkEnd& /*end*/) {
    reads_ -= readers_.at(link).reads.size();
    readers_.erase(link);
    held_back_.erase(link);
}

bool Holder::is_for(const Reader& reader, const wire::LogId& log) const {
    if (!reader.open || (log.publisher != self_ && config_.keep.empty() && state_.retired().empty())) return false;
    return std::ranges::any_of(reader.open->patterns, [&](std::string_view pattern) {
        return wire::covers(wire::tenant_of(pattern), log.tenant);
    });
}

void Holder::on_changed(const wire::LogId& log, Urgency urgency) {
    if (urgency != Urgency::idle) sleepers_.on_changed(log.tenant);
    for (auto& [link, reader] : readers_) {
        if (!is_for(reader, log)) continue;
        const auto read = urgency == Urgency::idle ? reader.read_of.end() : reader.read_of.find(log);
        if (read != reader.read_of.end()) enqueue(reader, read->second);
        if (urgency == Urgency::now || !reader.listed.contains(log)) {
            reader.to_list.insert(log);
        } else if (read == reader.read_of.end() || reader.reads.at(read->second).until != wire::kBeyondAll) {
            reader.changed.insert(log);
            wait_until(reader.list_at, kListEvery);
            if (read == reader.read_of.end()) continue;
        }
        active_.insert(link);
    }
}

void Holder::on_peer_changed(const base::EndpointId& peer) {
    sleepers_.on_reachable(peer);
    for (auto& [link, reader] : readers_)
        if (reader.peer == peer && reader.open)
            if (const auto may = check_rights(reader); !may) refuse(link, reader, may.error());
}

void Holder::on_own_grants_changed() {
    for (auto next = readers_.begin(); next != readers_.end();)
        if (const auto& [link, reader] = *next++; reader.open && reader.peer != self_)
            links_.close(link), on_closed(LinkId(link), {});
}

void Holder::run() {
    if (!store_.loaded()) return;
    if (has_buffer()) active_.merge(std::exchange(held_back_, {}));
    for (const LinkId link : std::exchange(active_, {}))
        if (const auto reader = readers_.find(link); reader != readers_.end()) serve(link, reader->second);
}

void Holder::serve(LinkId link, Reader& reader) {
    for (;;) {
        auto frame = links_.next(link);
        if (frame && !*frame) break;
        if (!frame) {
            ++counters_.readers_refused;
            links_.close(link);
            return on_closed(link, {});
        }
        if (!reader.open && !reader.survey && wire::opens_group_stream(**frame)) {
            listener_.on_group_link(link, reader.peer, std::move(**frame));
            return on_closed(link, {});
        }
        if (const auto done = on_frame(link, reader, **frame); !done) refuse(link, reader, done.error());
    }
    while (reader.open && links_.has_room(link)) {
        if (!reader.to_list.empty()) {
            const auto id = reader.to_list.extract(reader.to_list.begin());
            const Log* log = store_.find(id.value());
            log != nullptr ? list(link, reader, *log) : list(link, reader, Log{id.value()});
        } else if (!reader.to_refer.empty()) {
            send_referral(link, reader);
        } else if (reader.survey) {
            const bool keeps_all = std::ranges::all_of(
                reader.open->patterns, [&](std::string_view pattern) { return wire::covers(config_.keep, pattern); });
            std::vector<base::EndpointId> away = listener_.away_keepers(reader.open->patterns);
            away.resize(std::min(away.size(), wire::kAwayKeepersMax));
            links_.send(link, wire::ListEnd{*std::exchange(reader.survey, std::nullopt), keeps_all, std::move(away)});
        } else if (!reader.queues.empty() && !reader.fetch && !reader.retry_at) {
            if (!has_buffer()) {
                held_back_.insert(link);
                return wait_until(close_stuck_at_, kStuckAfter);
            }
            send_next(link, reader);
        } else if (owes_leaving(reader) && !reader.fetch) {
            send_leaving(link, reader);
        } else {
            break;
        }
    }
}

// Once this node has sent its final frame, further frames are dropped until the link closes.
base::Status Holder::on_frame(LinkId link, Reader& reader, wire::LogFrame& frame) {
    if (!reader.open) {
        if (reader.survey) return {};
        if (auto* open = std::get_if<wire::OpenLogs>(&frame)) return on_open(link, reader, std::move(*open));
        if (!std::holds_alternative<wire::Wake>(frame))
            return base::invalid("the stream must begin with OpenLogs or Wake");
        listener_.on_wake(reader.peer);
        finish(link, reader, wire::Woken{});
    } else if (auto* read = std::get_if<wire::ReadLog>(&frame)) {
        if (auto* start = std::get_if<wire::ReadStart>(&read->what))
            start->older_than_ms = age_from_now(link, start->older_than_ms);
        return on_read(reader, *read);
    } else if (auto* last = std::get_if<wire::ReadLast>(&frame)) {
        last->older_than_ms = age_from_now(link, last->older_than_ms);
        return on_read_last(reader, *last);
    } else if (const auto* stop = std::get_if<wire::StopRead>(&frame)) {
        end_read(reader, stop->read);
    } else if (const auto* survey = std::get_if<wire::Survey>(&frame)) {
        reader.survey = survey->survey;
        reader.to_list.merge(std::exchange(reader.changed, {}));
    } else if (const auto* kept = std::get_if<wire::LogKept>(&frame)) {
        if (reader.open->role != wire::ReaderRole::keeper) return {};
        publisher_.on_kept(reader.peer, reader.open->patterns, *kept);
        listener_.on_kept();
    } else if (std::holds_alternative<wire::Park>(frame)) {
        on_park(link, reader);
    } else if (const auto* answer = std::get_if<wire::HandedOver>(&frame)) {
        reader.has_all = reader.knows_of_leaving && answer->has_all;
        if (reader.open->role == wire::ReaderRole::keeper)
            listener_.on_taken_over(reader.peer, reader.has_all ? reader.open->patterns : wire::Patterns());
    } else {
        return base::invalid("a reader sent a frame that only holders may send");
    }
    return {};
}

base::Status Holder::check_rights(const Reader& reader) {
    for (const std::string& pattern : reader.open->patterns) {
        const auto has = [&](wire::TopicRight right) { return port_.may(reader.peer, right, pattern); };
        if (auto may = may_read(reader.open->role, has); !may) return may;
    }
    return {};
}

base::Status Holder::on_open(LinkId link, Reader& reader, wire::OpenLogs open) {
    reader.survey = open.survey;
    reader.open = std::move(open);
    if (auto may = check_rights(reader); !may) return may;
    reader.close_at.reset();
    if (const base::ByteView ticket = port_.ticket_of(self_); !ticket.empty() && reader.peer != self_)
        links_.send(link, wire::ReadTicket{wire::kOwnTicket, {ticket.begin(), ticket.end()}});
    if (reader.open->role == wire::ReaderRole::keeper) listener_.on_keeper_link(reader.peer, reader.open->patterns);
    for (const auto& [id, log] : store_.logs())
        if (is_for(reader, id)) reader.to_list.insert(id);
    for (const wire::LogId& id : peer_gaps_.logs())
        if (is_for(reader, id)) reader.to_list.insert(id);
    queue_referrals(reader);
    return {};
}

void Holder::announce_leaving() {
    is_leaving_ = true;
    for (const auto& [link, reader] : readers_)
        active_.insert(link);
}

bool Holder::is_other_subscriber(const Reader& reader) const {
    return reader.peer != self_ && reader.open && reader.open->role == wire::ReaderRole::subscriber;
}

bool Holder::owes_leaving(const Reader& reader) const {
    if (reader.knows_of_leaving) return false;
    return reader.open->role == wire::ReaderRole::keeper ? !state_.retired().empty()
                                                         : is_leaving_ && is_other_subscriber(reader);
}

void Holder::send_leaving(LinkId link, Reader& reader) {
    if (!reader.changed.empty()) return reader.to_list.merge(std::exchange(reader.changed, {}));
    for (auto& [number, read] : reader.reads)
        send_skipped(link, number, read);
    links_.send(link, wire::Leaving{});
    reader.knows_of_leaving = true;
}

bool Holder::has_link_from(const base::EndpointId& peer) const {
    return std::ranges::any_of(readers_,
                               [&](const auto& entry) { return entry.second.peer == peer && entry.second.open; });
}

bool Holder::has_subscriber_behind(const wire::LogId& log) const {
    return std::ranges::any_of(readers_, [&](const auto& entry) {
        return is_other_subscriber(entry.second) && is_for(entry.second, log) && !entry.second.has_all;
    });
}

void Holder::on_park(LinkId link, Reader& reader) {
    bool is_idle = reader.changed.empty() && reader.to_list.empty() && reader.to_refer.empty() &&
                   reader.queues.empty() && !reader.fetch;
    for (auto& [number, read] : reader.reads)
        send_skipped(link, number, read);
    finish(link, reader, wire::Parked{is_idle && sleepers_.add(reader.peer, reader.open->patterns)});
}

void Holder::finish(LinkId link, Reader& reader, const wire::LogFrame& last) {
    links_.send(link, last);
    reads_ -= reader.reads.size();
    reader = {.peer = reader.peer, .survey = 0};
    wait_until(reader.close_at, kLinkTalkMax);
}

void Holder::refuse(LinkId link, Reader& reader, const base::Error& error) {
    ++counters_.readers_refused;
    finish(link, reader, wire::LogsRefused{error.message});
}

// Whether the reader wants topics that this node keeps no more, but may have events of.
bool Holder::wants_retired(const Reader& reader, const Log& log) const {
    const auto is_retired = [&](const std::string& pattern) {
        const auto overlaps = [&](std::string_view retired) { return wire::overlaps(retired, pattern); };
        return !wire::covers(config_.keep, pattern) && std::ranges::any_of(state_.retired(), overlaps);
    };
    return log.id.publisher != self_ && log.oldest_copy_ms() <= state_.retired_ms() &&
           std::ranges::any_of(wire::within_tenant(reader.open->patterns, log.id.tenant), is_retired);
}

// A copy that has grown since its patterns were retired covers them only partially.
Cover Holder::cover_of(const Reader& reader, const Log& log) const {
    if (log.id.publisher == self_) return Cover::all;
    if (reader.open->role == wire::ReaderRole::inspector && !log.inventory.denied.topics.empty()) return Cover::part;
    const bool has_grown = log.copy != wire::CopyState::idle || log.inventory.newest_ms > state_.retired_ms();
    bool has_any = wants_retired(reader, log), has_all = true;
    for (const std::string& pattern : wire::within_tenant(reader.open->patterns, log.id.tenant)) {
        const auto overlaps = [&](std::string_view kept) { return wire::overlaps(kept, pattern); };
        has_any = has_any || std::ranges::any_of(config_.keep, overlaps);
        has_all =
            has_all && (wire::covers(config_.keep, pattern) || (!has_grown && wire::covers(state_.retired(), pattern)));
    }
    return has_all ? Cover::all : has_any ? Cover::part : Cover::none;
}

void Holder::list(LinkId link, Reader& reader, const Log& log) {
    store_.find(log.id) != nullptr ? (void)reader.listed.insert(log.id) : (void)reader.listed.erase(log.id);
    reader.changed.erase(log.id);
    const Cover cover = cover_of(reader, log);
    if (cover == Cover::none) return;
    wire::LogListed listed{log.id, log.spans(), log.end, log.copy, cover == Cover::part, log.revision};
    listed.filter = listed.is_partial ? store_.filter_of(log) : 0;
    listed.branch_end = log.branch_end(log.floor);
    listed.lost = log.lost().spans(wire::kListedSpansMax);
    listed.retained = store_.list_retained(log);
    // Whatever it has stored since its patterns were narrowed may have omitted a newer event of such a topic.
    const bool has_unkept = wants_retired(reader, log) || (cover == Cover::part && log.inventory.retained.has_unkept);
    if (has_unkept && !wire::within_tenant(config_.keep, log.id.tenant).empty() && log.has_omitted())
        add_loss(listed.retained, {{}, log.end});
    if (reader.open->role == wire::ReaderRole::subscriber) {
        add_left_out(listed.retained, log, reader.open->patterns);
        // Unlike keepers, they also get what waits to be compacted, which can take long on a full disk.
        if (listed.retained.end == wire::Position() && !log.retained.empty()) {
            listed.retained.end = log.retained.rbegin()->second.first;
            listed.retained.purged = log.purged();
        }
    }
    peer_gaps_.add_to(listed, log.floor);
    if (const UnwrittenBatch* withheld = log.error ? log.first_withheld() : nullptr) {
        listed.end = withheld->run.previous_end();  // Otherwise readers would wait for the failing disk.
        cut(listed.spans, listed.end);
    }
    links_.send(link, listed);
    if (reader.open->role == wire::ReaderRole::inspector) describe(link, reader, log);
}

// An inspector learns only of readers whose patterns it could use itself.
void Holder::describe(LinkId link, const Reader& inspector, const Log& log) {
    const Copies* copies = publisher_.copies(log.id);
    const wire::Shortfall lack = copies != nullptr ? copies->shortfall() : wire::Shortfall{log.missing()};
    const std::uint64_t bytes = log.bytes + log.retained_bytes();
    wire::LogDescribed page{log.id, bytes, {}, {}, lack};
    const auto turn_page = [&] {
        if (std::max(page.topics.size(), page.readers.size()) == wire::kDescribedMax)
            links_.send(link, std::exchange(page, {log.id, bytes, {}, {}, lack}));
    };
    const wire::Patterns& visible = inspector.open->patterns;
    for (const auto& [topic, count] : log.topics) {
        if (!wire::covers(visible, topic)) continue;
        turn_page();
        page.topics.push_back({topic, count.events, count.bytes, count.per_minute(port_.now())});
    }
    for (const auto& [id, reader] : readers_) {
        const auto read = reader.read_of.find(log.id);
        const auto is_visible = [&](std::string_view pattern) {
            return std::ranges::any_of(visible, [&](std::string_view own) { return wire::overlaps(own, pattern); });
        };
        if (read == reader.read_of.end() || std::ranges::none_of(reader.open->patterns, is_visible)) continue;
        turn_page();
        page.readers.push_back({reader.peer, reader.open->role, log.events_from(reader.reads.at(read->second).at)});
    }
    links_.send(link, page);
}

void Holder::on_deadline() {
    sleepers_.on_deadline();
    const base::TimePoint now = port_.now();
    if (!deadline_ || *deadline_ > now) return;
    deadline_.reset();
    const auto has_passed = [&](std::optional<base::TimePoint>& timer) {
        if (timer && *timer <= now) return std::exchange(timer, std::nullopt).has_value();
        deadline_ = base::earliest(deadline_, timer);
        return false;
    };
    if (has_passed(clear_cache_at_)) cache_.clear();
    if (has_passed(close_stuck_at_) && !held_back_.empty()) {
        links_.close_stuck();
        wait_until(close_stuck_at_, kStuckAfter);
    }
    for (auto next = readers_.begin(); next != readers_.end();) {
        const LinkId link = next->first;
        Reader& reader = (next++)->second;
        if (has_passed(reader.retry_at)) active_.insert(link);
        if (has_passed(reader.list_at)) {
            reader.to_list.merge(std::exchange(reader.changed, {}));
            for (auto read = reader.reads.begin(); reader.has_skipped && read != reader.reads.end(); ++read)
                if (links_.has_room(link)) send_skipped(link, read->first, read->second);
            reader.has_skipped = reader.has_skipped && !links_.has_room(link);
            active_.insert(link);
        }
        if (!has_passed(reader.close_at)) continue;
        links_.close(link);
        on_closed(link, {});
    }
}

}  // namespace grapevine::services::topics
