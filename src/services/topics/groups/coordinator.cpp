#include "services/topics/groups/coordinator.hpp"

#include <algorithm>
#include <utility>

#include "kernel/wire/digest.hpp"

namespace grapevine::services::topics {

namespace {

constexpr base::Duration kProgressPerLog = std::chrono::microseconds(100);  // About a hundred times what one costs.

}  // namespace

Coordinator::Coordinator(const Parts& parts, SubmitOp submit, std::function<void(Subscription&)> introduce)
    : parts_(parts),
      port_(parts.reading.port),
      links_(parts.reading.links),
      introduce_(std::move(introduce)),
      table_(port_, std::move(submit)),
      peers_(port_, links_, table_, *this, parts.reading.self, parts.config.keep) {}

void Coordinator::each_subscription(const std::function<void(Subscription&)>& visit) const {
    for (const auto& [id, session] : sessions_)
        if (session.subscription) visit(*session.subscription);
}

void Coordinator::adopt(LinkId link, const base::EndpointId& peer, wire::LogFrame first) {
    if (std::holds_alternative<wire::ShareGroups>(first)) return peers_.adopt(link, peer);
    const auto of_peer = std::ranges::count(clients_, peer, [](const auto& entry) { return entry.second.peer; });
    if (clients_.size() >= kGroupClientsMax || std::cmp_greater(of_peer, kGroupClientsOfPeerMax)) {
        ++parts_.reading.counters.readers_refused;
        return links_.close(link);
    }
    links_.hand_to(link, *this);
    std::string prefix = port_.peered_mesh_of(peer);
    if (!prefix.empty()) prefix += kMeshSeparator;
    auto* request = std::get_if<wire::JoinGroup>(&first);
    (request != nullptr ? request->name : std::get<wire::ManageGroups>(first).name).insert(0, prefix);
    clients_.emplace(link, Client{peer, std::move(first), prefix});
    unread_.insert(link);
}

void Coordinator::detach(LinkId link, Dispatcher::Departure departure) {
    const auto id = std::exchange(clients_.at(link).group, std::nullopt);
    if (!id) return;
    Session& session = sessions_.at(*id);
    session.clients.erase(link);
    session.linger_until = port_.now() + kLinger;
    if (session.dispatcher) session.dispatcher->remove(link, departure);
    is_dirty_ = true;
}

void Coordinator::on_closed(LinkId link, const LinkEnd& /*end*/) {
    detach(link, Dispatcher::Departure::lost);
    clients_.erase(link);
    listings_.erase(link);
    for (std::set<LinkId>* links : {&ready_, &unread_, &ending_})
        links->erase(link);
}

// The client closes the link when it has read the answer.
void Coordinator::finish(LinkId link, wire::GroupAnswer answer) {
    detach(link, Dispatcher::Departure::left);
    answer.text.resize(std::min(answer.text.size(), wire::kGroupTextMax));
    links_.send(link, answer);
    Client& client = clients_.at(link);
    client.awaited_save.reset();
    has_come(*(client.close_at = port_.now() + kAnswerPatience));
    ending_.insert(link);
}

std::optional<std::string> Coordinator::why_not_to_serve(const wire::GroupId& id) const {
    using enum wire::TopicRight;
    if (!wire::covers(parts_.config.keep, id.pattern)) return "it does not keep all of them";
    const base::EndpointId& self = parts_.reading.self;
    const std::string letters = dead_letter_topic(id.tenant() == "**" ? "*" : id.tenant(), id.name);
    if (port_.may(self, keep, id.pattern) && port_.may(self, subscribe, id.pattern) &&
        port_.may(self, publish, letters))
        return std::nullopt;
    return "to serve a group, its ticket must grant --keep and --subscribe for the pattern, and --publish '" + letters +
           "' (grapevine set)";
}

std::optional<wire::GroupAnswer> Coordinator::refusal(const Client& client, const wire::GroupId& id) {
    using enum wire::GroupVerdict;
    if (const auto may = port_.may(client.peer, wire::TopicRight::subscribe, id.pattern); !may)
        return wire::GroupAnswer{denied, may.error().message};
    if (auto why = why_not_to_serve(id)) return wire::GroupAnswer{not_kept, std::move(*why)};
    if (is_draining_) return wire::GroupAnswer{failed, "it is leaving"};
    return std::nullopt;
}

void Coordinator::check_rights_of(const base::EndpointId& peer) {
    for (auto& [id, session] : sessions_)
        for (const LinkId link : std::set(session.clients))
            if (const Client& client = clients_.at(link); client.peer == peer)
                if (auto refused = refusal(client, id)) finish(link, std::move(*refused));
}

void Coordinator::check_own_rights() {
    peers_.reconsider();
    for (auto next = sessions_.begin(); next != sessions_.end();) {
        auto& [id, session] = *next++;
        const auto why = why_not_to_serve(id);
        if (!why) continue;
        if (session.dispatcher) note_progress(session);
        end_session(wire::GroupId(id), {wire::GroupVerdict::not_kept, *why});
    }
}

void Coordinator::join(LinkId link, Client& client, const wire::JoinGroup& request) {
    if (const auto name = wire::parse_name("its name", request.name); !name)
        return finish(link, {wire::GroupVerdict::invalid, name.error().message});
    if (const auto name = check_group_name(request.name.substr(client.prefix.size())); !name)
        return finish(link, {wire::GroupVerdict::invalid, name.error().message});
    const wire::GroupId id{request.pattern, request.name};
    if (auto refused = refusal(client, id)) return finish(link, std::move(*refused));
    const auto of_mesh = std::ranges::count_if(table_.all(), [&](const auto& entry) {
        return client.may_use(entry.first.name) && entry.first != id && entry.second.is_in_use();
    });
    if (!client.prefix.empty() && std::cmp_greater_equal(of_mesh, kGroupsOfTenantMax / 4))
        return finish(link, {wire::GroupVerdict::invalid, "a keeper has at most 16 groups of one peered mesh"});
    StoredGroup* stored = table_.has_room_for(id) ? table_.find_or_add(id) : nullptr;
    if (stored == nullptr)
        return finish(link,
                      {wire::GroupVerdict::invalid, "a keeper has at most 64 groups of a tenant, and 1,024 in all"});
    Session& session = sessions_.try_emplace(id, Session{stored, port_.now()}).first->second;
    if (session.clients.size() >= wire::kGroupMembersListedMax)
        return finish(link, {wire::GroupVerdict::invalid, "it has 256 members already"});
    if (!session.dispatcher) session.stored->role = wire::GroupRole::asking;
    session.clients.insert(link);
    client.group = id;
    if (session.dispatcher) admit(link, session);
}

void Coordinator::admit(LinkId link, Session& session) {
    Client& client = clients_.at(link);
    const auto& request = std::get<wire::JoinGroup>(client.first);
    session.dispatcher->add(link, client.peer, request);
    if (request.insists) session.insisted_until = port_.now() + kInsistedFor;
    links_.send(link, wire::GroupAnswer{.created_ms = session.stored->record.created_ms});
    ready_.insert(link);
    if (std::exchange(session.has_lost_start, false))
        session.dispatcher->warn(
            "its keeper stopped before it had found where the group begins, so older events may come");
    if (!std::exchange(session.stored->record.is_restored, false)) return;
    session.dispatcher->warn("it goes on from a backup, and misses any events that only its former keeper had");
    table_.announce(*session.stored);
    table_.save_paced();
}

std::optional<std::string> Coordinator::why_not_to_create(const wire::GroupRecord& record, const Client& client) const {
    const std::uint64_t joined = std::get<wire::JoinGroup>(client.first).created_ms;
    if (joined != 0 && wire::deletes(record, joined)) return "it was deleted";
    const wire::GroupId id = record.id();
    for (const auto& [other, group] : table_.all())
        if (other.name == id.name && other.tenant() == id.tenant() && other != id && group.record.exists() &&
            !why_not_to_serve(other) && port_.may(client.peer, wire::TopicRight::subscribe, other.pattern))
            return "it exists with the pattern " + other.pattern + "; choose another name, or delete it";
    return std::nullopt;
}

bool Coordinator::is_outranked_by(const base::EndpointId& keeper, const wire::GroupId& group) const {
    return rank_of(keeper, group.name) < rank_of(parts_.reading.self, group.name);
}

// To begin a group anew may skip or repeat events, so for one that is unknown here the others get longer to answer.
void Coordinator::decide(const wire::GroupId& id, Session& session) {
    if (session.clients.empty()) return end_session(id, {});
    StoredGroup& group = *session.stored;
    if (!session.ask_until) {
        if (parts_.searching_since && !has_come(*parts_.searching_since + kAnswerPatience)) return;
        session.ask_until = port_.now() + (group.record.exists() ? kSilenceMax : kAnswerPatience);
        peers_.ask(id.name, id.pattern);
    }
    if (!session.other && peers_.is_asking(id) && !has_come(*session.ask_until)) return;
    peers_.stop_asking(id);
    const auto insists = [&](LinkId link) { return std::get<wire::JoinGroup>(clients_.at(link).first).insists; };
    if (session.other && std::ranges::none_of(session.clients, insists))
        return end_session(id, {wire::GroupVerdict::elsewhere, {}, *session.other});
    for (const LinkId link : std::set(session.clients))
        if (auto why = group.record.exists() ? std::nullopt : why_not_to_create(group.record, clients_.at(link)))
            finish(link, {wire::GroupVerdict::invalid, std::move(*why)});
    if (session.clients.empty()) return end_session(id, {});
    const wire::ReadStart start = std::get<wire::JoinGroup>(clients_.at(*session.clients.begin()).first).start;
    if (!group.record.exists()) {
        begin_generation(group, aged(start, port_.now() - session.began));
        table_.save();
    }
    serve(session);
    for (const LinkId link : std::set(session.clients))
        admit(link, session);
}

void Coordinator::begin_generation(StoredGroup& group, const wire::ReadStart& start) {
    const std::uint64_t origin = start == wire::ReadStart() ? 0 : parts_.reading.rng.next() | 1U;
    const wire::GroupId id = group.record.id();
    const std::uint64_t generation = std::min(group.record.generation + 1, wire::kGenerationMax);
    const auto created_ms =
        group.record.exists() ? group.record.created_ms : std::max<std::uint64_t>(1, port_.unix_ms());
    const bool is_restored = group.record.exists() && group.record.is_restored;
    group.record = {id.name, {id.pattern, start}, generation, origin, false, created_ms, is_restored};
    table_.announce_whole(group);
}

void Coordinator::serve(Session& session) {
    StoredGroup& group = *session.stored;
    wire::Cursor& cursor = group.record.cursor;
    const Dispatcher::Parts parts{port_, links_, parts_.reading.counters, *this, cursor};
    session.dispatcher = std::make_unique<Dispatcher>(parts, group.record.name);
    session.subscription = std::make_unique<Subscription>(
        parts_.reading, *session.dispatcher, wire::ReaderRole::subscriber, wire::Patterns{cursor.pattern}, cursor);
    if (group.record.name.find(kMeshSeparator) != std::string::npos)
        session.subscription->sources().ignore_other_meshes();
    introduce_(*session.subscription);
    session.has_lost_start = group.record.origin != 0 && cursor.is_new && cursor.start == wire::ReadStart();
    if (!cursor.start.is_by_age()) session.start_save = 0;
    if (cursor.start.is_by_age()) cursor.start = {};  // An age means something else to a later subscription.
    session.linger_until = port_.now() + kLinger;
    group.role = wire::GroupRole::serving;
    table_.announce(group);
}

void Coordinator::note_progress(Session& session) {
    session.progress_at.reset();
    StoredGroup& group = *session.stored;
    wire::Cursor cursor = session.subscription->cursor();
    if (!cursor.is_new || cursor.start.is_by_age()) cursor.start = {};
    const bool was_reopened = session.dispatcher->take_reopened();
    for (auto& [id, log] : cursor.logs) {
        const auto known = group.record.cursor.logs.find(id);
        if (known != group.record.cursor.logs.end() && !was_reopened) wire::unite(log, known->second);
        log.done.limit(wire::kCursorRunsMax);
    }
    session.dispatcher->hold_back(cursor);
    table_.set_progress(group, std::move(cursor));
    if (!was_reopened) return;
    group.record.generation = std::min(group.record.generation + 1, wire::kGenerationMax);  // A union would undo it.
    table_.announce_whole(group);
}

bool Coordinator::has_saved_start(Session& session) {
    if (!session.start_save && !session.subscription->has_work() && session.subscription->is_caught_up()) {
        note_progress(session);
        session.start_save = table_.save();
    }
    return session.start_save && *session.start_save <= table_.saves();
}

// The group works all the same. It has caught up with all but this keeper, which is what a member that waits is told.
void Coordinator::warn_of_unsaved_start(const Session& session) {
    for (const LinkId link : session.clients) {
        if (std::exchange(clients_.at(link).was_warned, true)) continue;
        links_.send(link, wire::GroupAnswer{
                              .text = "its keeper cannot write to disk where the group begins, so it may miss events"});
        links_.send(link, wire::GroupCaughtUp{1});
    }
}

void Coordinator::end_session(const wire::GroupId& id, const wire::GroupAnswer& answer) {
    const auto found = sessions_.find(id);
    if (found == sessions_.end()) return;
    Session& session = found->second;
    for (const LinkId link : std::set(session.clients))
        finish(link, answer);
    if (session.subscription) session.subscription->sources().close_all();
    if (session.dispatcher) session.dispatcher->clear_trouble();
    session.stored->role = wire::GroupRole::none;
    peers_.stop_asking(id);
    sessions_.erase(found);
}

// The consumers join again, and the new dispatcher finds a gap.
void Coordinator::on_purged(const wire::LogId& log) {
    std::vector<wire::GroupId> holding;
    for (const auto& [id, session] : sessions_)
        if (session.dispatcher && session.dispatcher->holds(log)) holding.push_back(id);
    for (const wire::GroupId& id : holding) {
        note_progress(sessions_.at(id));
        end_session(id, {wire::GroupVerdict::failed, "some of its events were purged"});
    }
}

void Coordinator::on_asked(const base::EndpointId& keeper, const wire::GroupId& group) {
    const auto session = sessions_.find(group);
    if (session != sessions_.end() && is_outranked_by(keeper, group)) session->second.other = keeper, is_dirty_ = true;
}

void Coordinator::on_update(const base::EndpointId& keeper, const wire::GroupUpdate& update) {
    is_dirty_ = true;
    const wire::GroupRecord& theirs = update.record;
    const wire::GroupId id = theirs.id();
    const bool is_kept =
        theirs.generation > 0 && (wire::covers(parts_.config.keep, id.pattern) || table_.find(id) != nullptr);
    // If one deletion displaced another, two full keepers could pass them back and forth.
    const bool has_room = theirs.is_deleted ? table_.find(id) != nullptr || table_.all().size() < wire::kGroupsMax
                                            : table_.has_room_for(id);
    StoredGroup* group = is_kept && has_room ? table_.find_or_add(id) : nullptr;
    const auto session = sessions_.find(id);
    const bool is_served = session != sessions_.end() && session->second.dispatcher;
    if (session != sessions_.end() && !is_served &&
        (update.role == wire::GroupRole::serving ||
         (update.role == wire::GroupRole::asking && is_outranked_by(keeper, id))))
        session->second.other = keeper;
    if (group == nullptr) return;
    if (is_served) note_progress(session->second);
    const wire::Merged merged = wire::merge(group->record, theirs);
    if (merged != wire::Merged::progress) table_.announce_whole(*group);
    if (merged == wire::Merged::outdated) return;
    if (group->record.created_ms != theirs.created_ms) table_.announce(*group);
    merged == wire::Merged::progress ? table_.save_paced() : void(table_.save());
    if (!is_served && update.is_whole && update.role == wire::GroupRole::serving)  // It has forgotten dormant logs.
        std::erase_if(group->record.cursor.logs, [&](const auto& log) {
            return !theirs.cursor.logs.contains(log.first) && parts_.store.find(log.first) == nullptr;
        });
    if (!is_served) return;
    if (merged != wire::Merged::progress)
        return end_session(id, group->record.is_deleted
                                   ? wire::GroupAnswer{wire::GroupVerdict::invalid, "it was deleted"}
                                   : wire::GroupAnswer{wire::GroupVerdict::failed, "it was rewound"});
    Session& own = session->second;
    own.dispatcher->on_settled_elsewhere();
    if (update.role != wire::GroupRole::serving) return;
    if (own.clients.empty()) return end_session(id, {});
    if (!is_outranked_by(keeper, id)) return table_.announce(*group);
    if (port_.now() < own.insisted_until) return;
    if (update.is_answer) return end_session(id, {wire::GroupVerdict::elsewhere, {}, keeper});
    if (!peers_.is_asking(id)) peers_.ask(id.name, theirs.cursor.pattern);
}

base::Result<wire::Position> Coordinator::publish(const std::string& topic, const wire::EventHeaders& headers,
                                                  base::ByteView payload) {
    return parts_.publisher.publish(topic, headers, payload, std::nullopt);
}

bool Coordinator::is_safe(const std::string& topic, wire::Position position, base::TimePoint published) {
    const wire::LogId id{parts_.reading.self, std::string(wire::tenant_of(topic))};
    const Log* log = parts_.store.find(id);
    if (log == nullptr || log->end <= position || log->first_unwritten() <= position) return false;
    return parts_.publisher.copies(id)->count(position, topic) > 0 || !peers_.any_may_keep(topic) ||
           port_.now() - published >= kAnswerPatience;
}

void Coordinator::read(LinkId link) {
    const Client& client = clients_.at(link);
    Session* session = client.group ? &sessions_.at(*client.group) : nullptr;
    if (session == nullptr || !session->dispatcher) return;
    for (;;) {
        const auto frame = links_.next(link);
        if (frame && !*frame) return;
        if (!session->progress_at) session->progress_at = port_.now() + kProgressEvery;
        if (frame && session->dispatcher->on_frame(link, **frame)) continue;
        if (frame && std::holds_alternative<wire::Park>(**frame)) detach(link, Dispatcher::Departure::left);
        links_.close(link);
        return on_closed(link, {});
    }
}

void Coordinator::drain() {
    is_draining_ = true;
    const bool has_changes = !sessions_.empty() || table_.next_deadline();
    while (!sessions_.empty()) {
        if (sessions_.begin()->second.dispatcher) note_progress(sessions_.begin()->second);
        end_session(wire::GroupId(sessions_.begin()->first), {wire::GroupVerdict::failed, "it is leaving"});
    }
    if (has_changes && table_.is_loaded()) table_.save();
    peers_.drain();
    peers_.run();
}

bool Coordinator::has_come(base::TimePoint time) {
    if (time > port_.now()) deadline_ = base::earliest(deadline_, time);
    return time <= port_.now();
}

bool Coordinator::has_work() const {
    return is_dirty_ || !ready_.empty() || (!unread_.empty() && table_.is_loaded()) || peers_.has_work() ||
           (!listings_.empty() && !is_asking_idle()) || std::ranges::any_of(sessions_, [](const auto& entry) {
               return entry.second.subscription && entry.second.subscription->has_work();
           });
}

void Coordinator::run() {
    is_dirty_ = false;
    deadline_.reset();
    while (!unread_.empty() && table_.is_loaded()) {
        const LinkId link = unread_.extract(unread_.begin()).value();
        Client& client = clients_.at(link);
        const auto* request = std::get_if<wire::JoinGroup>(&client.first);
        request != nullptr ? join(link, client, *request)
                           : manage(link, client, std::get<wire::ManageGroups>(client.first));
    }
    while (!ready_.empty())
        read(ready_.extract(ready_.begin()).value());
    for (auto next = sessions_.begin(); next != sessions_.end();) {
        auto& [id, session] = *next++;
        if (!session.dispatcher) {
            decide(wire::GroupId(id), session);
            continue;
        }
        if (session.subscription->has_work()) {
            session.subscription->run();
            if (!session.progress_at) session.progress_at = port_.now() + kProgressEvery;
        }
        session.dispatcher->run();
        if (has_saved_start(session))
            session.dispatcher->tell_if_caught_up(*session.subscription);
        else if (session.start_save && table_.has_failed())
            warn_of_unsaved_start(session);
        const auto logs = static_cast<std::int64_t>(session.stored->record.cursor.logs.size());
        if (session.progress_at && has_come(*session.progress_at + logs * kProgressPerLog)) note_progress(session);
        if (session.clients.empty() && has_come(session.linger_until))
            note_progress(session), end_session(wire::GroupId(id), {});
    }
    for (const auto& [link, latest] : std::map(listings_))
        if (!is_asking_idle() || has_come(latest)) list(link);
    for (const LinkId link : std::set(ending_)) {
        const Client& client = clients_.at(link);
        const bool is_saved = client.awaited_save && *client.awaited_save <= table_.saves();
        if (is_saved && (!is_seeking_start(client) || has_come(*client.close_at))) finish(link, {});
        if (!has_come(*client.close_at)) continue;
        if (client.awaited_save)
            finish(link, {wire::GroupVerdict::failed, "the change holds, but this keeper cannot write it to its disk"});
        else
            links_.close(link), on_closed(link, {});
    }
    peers_.run();
}

void Coordinator::on_deadline() {
    table_.on_deadline();
    peers_.on_deadline();
    if (deadline_ && *deadline_ <= port_.now()) deadline_.reset(), is_dirty_ = true;
    for (auto& [id, session] : sessions_) {
        const auto due = session.dispatcher ? session.dispatcher->next_deadline() : std::nullopt;
        if (!due || *due > port_.now()) continue;
        for (const LinkId silent : session.dispatcher->on_deadline())
            links_.close(silent), on_closed(silent, {});
        if (!session.progress_at) session.progress_at = port_.now() + kProgressEvery;
        is_dirty_ = true;
    }
}

std::optional<base::TimePoint> Coordinator::next_deadline() const {
    auto deadline = base::earliest(deadline_, base::earliest(table_.next_deadline(), peers_.next_deadline()));
    for (const auto& [id, session] : sessions_)
        if (session.dispatcher) deadline = base::earliest(deadline, session.dispatcher->next_deadline());
    return deadline;
}

}  // namespace grapevine::services::topics
