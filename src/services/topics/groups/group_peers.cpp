#include "services/topics/groups/group_peers.hpp"

#include <algorithm>
#include <utility>

#include "services/topics/sources.hpp"

namespace grapevine::services::topics {

namespace {

wire::GroupUpdate update_since(const StoredGroup& group, std::uint64_t version) {
    if (version < group.whole_version) return {group.record, group.role};
    const wire::GroupRecord& all = group.record;
    wire::Cursor cursor{all.cursor.pattern, all.cursor.start, {}, all.cursor.is_new};
    for (const auto& [log, changed] : group.log_versions)
        if (changed > version && all.cursor.logs.contains(log)) cursor.logs.emplace(log, all.cursor.logs.at(log));
    return {{all.name, std::move(cursor), all.generation, all.origin, all.is_deleted, all.created_ms, all.is_restored},
            group.role,
            false};
}

wire::TenantSet kept_now_or_before(const HolderInfo& holder) {
    return {holder.holdings.keeps.bits | holder.holdings.retired.bits};
}

}  // namespace

void GroupPeers::set(const base::EndpointId& id, const HolderInfo* holder) {
    const bool is_keeper = holder != nullptr && !holder->is_remote && !kept_now_or_before(*holder).empty();
    const auto known = peers_.find(id);
    if (known == peers_.end()) {
        if (is_keeper) peers_.emplace(id, Peer{*holder}), is_dirty_ = true;
        return;
    }
    is_dirty_ = true;
    Peer& peer = known->second;
    const bool is_same = is_keeper && peer.info.version == holder->version;
    if (const auto link = peer.link; link && !is_same) {
        links_.close(*link);
        on_closed(*link, {});
    }
    if (!is_keeper) return void(peers_.erase(known));
    peer.info = *holder;
    if (!is_same) peer = {*holder, {}, {}, std::move(peer.questions)};
}

void GroupPeers::adopt(LinkId link, const base::EndpointId& peer) {
    const auto former = std::ranges::find_if(
        inflows_, [&](const auto& entry) { return entry.second.peer == peer && !entry.second.is_dialled; });
    if (former != inflows_.end()) links_.close(inflows_.extract(former).key());
    if (!peers_.contains(peer)) return links_.close(link);
    links_.hand_to(link, *this);
    inflows_[link] = {peer, false, {}, port_.now() + 2 * kParkAfter};
    is_dirty_ = true;
}

void GroupPeers::on_closed(LinkId link, const LinkEnd& /*end*/) {
    const auto inflow = inflows_.extract(link);
    if (!inflow.mapped().is_dialled) return;
    Peer& peer = peers_.at(inflow.mapped().peer);
    peer.link.reset();
    peer.sent.clear();
    peer.is_parking = false;
    peer.due_at = port_.now() + std::exchange(peer.backoff, std::clamp(2 * peer.backoff, kRetryMin, kRetryMax));
    for (auto& [group, question] : peer.questions)
        question.is_sent = false;
    is_dirty_ = true;
}

bool GroupPeers::may_have(const Peer& peer, const std::string& pattern) {
    return kept_now_or_before(peer.info).may_match({&pattern, 1}) &&
           port_.cover(peer.info.id, wire::TopicRight::keep, pattern) == Cover::all;
}

bool GroupPeers::any_may_keep(const std::string& pattern) {
    return std::ranges::any_of(peers_, [&](const auto& entry) {
        return entry.second.info.holdings.keeps.may_match({&pattern, 1}) && may_have(entry.second, pattern);
    });
}

bool GroupPeers::any_may_take(const wire::GroupId& group) {
    return std::ranges::any_of(peers_, [&](const auto& entry) {
        const Peer& peer = entry.second;
        return peer.info.holdings.keeps.may_match({&group.pattern, 1}) && may_have(peer, group.pattern) &&
               !peer.declined.contains(group);
    });
}

void GroupPeers::ask(const std::string& name, const std::string& pattern) {
    for (auto& [id, peer] : peers_) {
        if (!may_have(peer, pattern)) continue;
        peer.questions[{pattern, name}] = {{name, pattern}};
        if (!peer.link) peer.due_at = {}, peer.backoff = {};
        is_dirty_ = true;
    }
}

void GroupPeers::stop_asking(const wire::GroupId& group) {
    for (auto& [id, peer] : peers_)
        peer.questions.erase(group);
}

bool GroupPeers::is_asking(const wire::GroupId& group) const {
    return std::ranges::any_of(peers_, [&](const auto& entry) { return entry.second.questions.contains(group); });
}

bool GroupPeers::is_sending() const {
    return std::ranges::any_of(peers_, [](const auto& entry) { return entry.second.link.has_value(); });
}

void GroupPeers::drain() {
    is_draining_ = is_dirty_ = true;
    for (auto& [id, peer] : peers_)
        if (!peer.link) peer.due_at = {};
}

void GroupPeers::send(LinkId link, const wire::GroupUpdate& update) {
    const base::Bytes bytes = wire::encode(update);
    for (base::ByteView rest = bytes; !rest.empty();) {
        const base::ByteView part = rest.first(std::min(rest.size(), wire::kGroupStatePartMax));
        rest = rest.subspan(part.size());
        links_.send(link, wire::GroupStatePart{rest.empty(), {part.begin(), part.end()}});
    }
}

void GroupPeers::on_question(LinkId link, Inflow& inflow, const wire::AskGroup& asked) {
    const wire::GroupId id{asked.pattern, asked.name};
    const StoredGroup* group = table_.find(id);
    const bool may_know = group != nullptr && may_have(peers_.at(inflow.peer), id.pattern);
    if (!may_know || (asked.is_hand_over && !wire::covers(keep_, id.pattern))) return answer(link, id, nullptr);
    if (asked.is_hand_over) {
        inflow.taken.insert(id);
        inflow.awaited_save = table_.save();
        return;
    }
    listener_.on_asked(inflow.peer, id);
    answer(link, id, group);
}

void GroupPeers::answer(LinkId link, const wire::GroupId& id, const StoredGroup* group) {
    send(link, group != nullptr ? wire::GroupUpdate{group->record, group->role, true, true}
                                : wire::GroupUpdate{{id.name, {id.pattern}}, wire::GroupRole::none, true, true});
}

// An older generation is not merged, or we would send ours again and again. If the merge makes a newer one, that is
// sent with a new question.
void GroupPeers::on_receipt(Peer& peer, const wire::GroupUpdate& update) {
    const wire::GroupId id = update.record.id();
    const StoredGroup* own = table_.find(id);
    if (own == nullptr) return;
    if (update.record.generation >= own->record.generation) listener_.on_update(peer.info.id, update);
    const bool is_given = update.record.generation == own->record.generation;
    is_given ? void(peer.declined.erase(id)) : void(peer.declined.insert(id));
    receipts_.push_back({peer.info.id, id, is_given});
}

void GroupPeers::note_generation(Peer& peer, const wire::GroupRecord& record) {
    if (peer.generations.size() >= 2 * wire::kGroupsMax) peer.generations.clear();
    if (std::exchange(peer.generations[record.id()], record.generation) == record.generation) return;
    for (const wire::GroupId& declined : std::exchange(peer.declined, {}))
        peer.sent.erase(declined), peer.confirmed.erase(declined);
}

bool GroupPeers::on_part(Inflow& inflow, const wire::GroupStatePart& part) {
    inflow.update.insert(inflow.update.end(), part.bytes.begin(), part.bytes.end());
    if (!part.is_last) return inflow.update.size() <= wire::kGroupUpdateMax;
    const auto update = wire::decode_group_update(std::exchange(inflow.update, {}));
    if (!update) return false;
    Peer& peer = peers_.at(inflow.peer);
    const wire::GroupId id = update->record.id();
    if (update->is_answer) peer.questions.erase(id);
    if (!update->is_answer && update->is_whole) note_generation(peer, update->record);
    if (!may_have(peer, id.pattern)) return true;
    if (update->is_answer && !wire::covers(keep_, id.pattern))
        on_receipt(peer, *update);
    else
        listener_.on_update(inflow.peer, *update);
    return true;
}

bool GroupPeers::read(LinkId link, Inflow& inflow) {
    if (!peers_.contains(inflow.peer)) return false;
    while (inflow.is_dialled || links_.has_room(link)) {
        const auto frame = links_.next(link);
        if (!frame) return false;
        if (!*frame) break;
        inflow.close_at = port_.now() + 2 * kParkAfter;
        const auto* asked = inflow.is_dialled ? nullptr : std::get_if<wire::AskGroup>(&**frame);
        if (const auto* part = std::get_if<wire::GroupStatePart>(&**frame)) {
            if (!on_part(inflow, *part)) return false;
        } else if (asked != nullptr && !asked->name.empty()) {
            // Its grant may not have reached us yet. It tries again, which it would not after an answer.
            if (asked->is_hand_over && !may_have(peers_.at(inflow.peer), asked->pattern)) return false;
            on_question(link, inflow, *asked);
        } else if (!inflow.is_dialled && std::holds_alternative<wire::Park>(**frame)) {
            links_.send(link, wire::Parked{});
        } else {
            Peer& peer = peers_.at(inflow.peer);
            if (!inflow.is_dialled || !peer.is_parking || !std::holds_alternative<wire::Parked>(**frame)) return false;
            peer.sent.merge(peer.confirmed);
            peer.confirmed = peer.sent;
            peer.backoff = {};
            return false;
        }
    }
    while (!inflow.taken.empty() && inflow.awaited_save <= table_.saves() && links_.has_room(link)) {
        const wire::GroupId id = std::move(inflow.taken.extract(inflow.taken.begin()).value());
        answer(link, id, table_.find(id));
    }
    return inflow.is_dialled || !has_come(inflow.close_at);
}

bool GroupPeers::has_come(base::TimePoint time) {
    if (time > port_.now()) deadline_ = base::earliest(deadline_, time);
    return time <= port_.now();
}

void GroupPeers::tend(Peer& peer) {
    const auto version_in = [](const auto& versions, const wire::GroupId& id) {
        return versions.contains(id) ? versions.at(id) : 0;
    };
    std::erase_if(peer.confirmed, [&](const auto& entry) { return table_.find(entry.first) == nullptr; });
    std::vector<std::pair<const wire::GroupId*, const StoredGroup*>> unsent;
    for (const auto& [id, group] : table_.all()) {
        if (group.version <= std::max(version_in(peer.sent, id), version_in(peer.confirmed, id)) ||
            !may_have(peer, id.pattern) || !port_.may(self_, wire::TopicRight::keep, id.pattern))
            continue;
        unsent.emplace_back(&id, &group);
    }
    if (!peer.link) {
        if ((unsent.empty() && peer.questions.empty()) || !has_come(peer.due_at)) return;
        peer.link = links_.dial(peer.info.id, {}, wire::LogFrameReader::Batches::refused, *this);
        inflows_[*peer.link] = {peer.info.id, true};
        links_.send(*peer.link, wire::ShareGroups{});
    }
    const LinkId link = *peer.link;
    if (peer.is_parking) {
        if (has_come(peer.due_at)) links_.close(link), on_closed(link, {});
        return;
    }
    for (const auto& [id, group] : unsent) {
        if (!links_.has_room(link)) return;
        send(link, update_since(*group, std::exchange(peer.sent[*id], group->version)));
        if (!wire::covers(keep_, id->pattern)) peer.questions[*id] = {{id->name, id->pattern, true}};
    }
    // Questions come last, so that an answer shows that the peer has our records.
    for (auto& [id, question] : peer.questions)
        if (!std::exchange(question.is_sent, true)) links_.send(link, question.frame);
    if (!unsent.empty() || !peer.questions.empty()) peer.due_at = port_.now() + kParkAfter;
    if (!has_come(peer.due_at) && !is_draining_) return;
    links_.send(link, wire::Park{});
    peer.is_parking = true;
    has_come(peer.due_at = port_.now() + kAnswerPatience);
}

void GroupPeers::run() {
    if (!has_work()) return;
    deadline_.reset();
    for (auto next = inflows_.begin(); next != inflows_.end();)
        if (auto& [link, inflow] = *next++; !read(link, inflow)) links_.close(link), on_closed(LinkId(link), {});
    is_dirty_ = false;
    seen_version_ = table_.version();
    seen_saves_ = table_.saves();
    for (auto& [id, peer] : peers_)
        tend(peer);
}

void GroupPeers::on_deadline() {
    if (!deadline_ || *deadline_ > port_.now()) return;
    deadline_.reset();
    is_dirty_ = true;
}

}  // namespace grapevine::services::topics
