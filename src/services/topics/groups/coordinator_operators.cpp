// Listing, rewinding and deleting groups.

#include <algorithm>

#include "kernel/wire/digest.hpp"
#include "services/topics/groups/coordinator.hpp"

namespace grapevine::services::topics {

wire::GroupDescribed Coordinator::describe(const wire::GroupId& id, const StoredGroup& group) const {
    const wire::GroupRecord& record = group.record;
    wire::GroupDescribed described{record.name, record.cursor.pattern, record.generation, record.is_deleted};
    if (const auto found = sessions_.find(id); found != sessions_.end() && found->second.dispatcher) {
        const Session& session = found->second;
        described.is_served = true;
        described.lag = session.subscription->lag() + session.dispatcher->unsettled();
        described.unacknowledged = session.dispatcher->unacknowledged();
        described.dead_letters = session.dispatcher->dead_letters();
        for (const LinkId link : session.clients)
            if (!session.dispatcher->is_probing(link)) described.members.push_back(clients_.at(link).peer);
        return described;
    }
    for (const auto& [log_id, log] : parts_.store.logs()) {
        if (record.is_deleted || !wire::covers(id.tenant(), log_id.tenant)) continue;
        const auto read = record.cursor.logs.find(log_id);
        described.lag +=
            (read == record.cursor.logs.end() ? wire::RunSet() : read->second.done).count_lacking(log.spans());
    }
    return described;
}

std::map<std::string, std::uint64_t> Coordinator::lags() const {
    std::map<std::string, std::uint64_t> lags;
    for (const auto& [id, group] : table_.all())
        if (group.record.exists()) lags[std::string(id.tenant()) + '/' + id.name] += describe(id, group).lag;
    return lags;
}

bool Coordinator::is_shown_to(const Client& client, const wire::GroupId& id, const StoredGroup& group) const {
    return group.record.generation > 0 && client.may_use(id.name) &&
           wire::overlaps(std::get<wire::ManageGroups>(client.first).pattern, id.pattern) &&
           port_.may(client.peer, wire::TopicRight::subscribe, id.pattern);
}

void Coordinator::begin_listing(LinkId link, const Client& client) {
    wire::Patterns patterns;
    for (const auto& [id, group] : table_.all()) {
        if (!group.record.exists() || !is_shown_to(client, id, group)) continue;
        patterns.push_back(id.pattern);
        if (const auto session = sessions_.find(id); session != sessions_.end() && session->second.dispatcher)
            session->second.dispatcher->probe_idle();
    }
    if (patterns.empty()) return list(link);
    if (parts_.keeping) parts_.keeping->sources().ask_parked(patterns);
    listings_[link] = port_.now() + kListingPatience;
}

bool Coordinator::is_asking_idle() const {
    const auto is_probing = [](const auto& entry) {
        return entry.second.dispatcher && entry.second.dispatcher->is_probing();
    };
    return (parts_.keeping && parts_.keeping->sources().is_asking()) || std::ranges::any_of(sessions_, is_probing);
}

void Coordinator::list(LinkId link) {
    listings_.erase(link);
    const Client& client = clients_.at(link);
    for (const auto& [id, group] : table_.all()) {
        if (!is_shown_to(client, id, group)) continue;
        wire::GroupDescribed described = describe(id, group);
        const Subscription* reading = described.is_served ? sessions_.at(id).subscription.get() : nullptr;
        described.unreachable = parts_.keeping ? parts_.keeping->unlisted(id.pattern, reading) : 0;
        described.name.erase(0, client.prefix.size());
        if (wire::parse_name("", described.name)) links_.send(link, described);
    }
    finish(link, {});
}

void Coordinator::manage(LinkId link, Client& client, const wire::ManageGroups& request) {
    if (request.action == wire::GroupAction::list) return begin_listing(link, client);
    const wire::GroupId id{request.pattern, request.name};
    const bool is_deleted = request.action == wire::GroupAction::remove;
    auto refused = refusal(client, id);
    // A deletion needs no service, and the other keepers take it from one that may keep the pattern.
    if (refused && refused->verdict == wire::GroupVerdict::not_kept && is_deleted && !is_draining_) {
        refused->text = "to delete a group, its ticket must grant --keep for the pattern (grapevine set)";
        if (port_.may(parts_.reading.self, wire::TopicRight::keep, id.pattern)) refused.reset();
    }
    if (refused) return finish(link, std::move(*refused));
    StoredGroup* group = table_.find(id);
    if (group == nullptr || !group->record.exists() || !client.may_use(id.name))
        return finish(link, {wire::GroupVerdict::invalid, "this keeper has no such group"});
    end_session(id, is_deleted ? wire::GroupAnswer{wire::GroupVerdict::invalid, "it was deleted"}
                               : wire::GroupAnswer{wire::GroupVerdict::failed, "it was rewound"});
    const std::uint64_t generation = wire::generation_of_change(group->record.generation, port_.unix_ms());
    begin_generation(*group, is_deleted ? wire::ReadStart() : request.start);
    group->record.is_deleted = is_deleted;
    group->record.generation = generation;
    if (!is_deleted) serve(sessions_.emplace(id, Session{group, port_.now()}).first->second);
    client.awaited_save = table_.save();
    client.close_at = port_.now() + kSilenceMax;
    ending_.insert(link);
}

// A subscription whose events wait for consumers reads no further, so its start is not waited for.
bool Coordinator::is_seeking_start(const Client& client) {
    const auto& request = std::get<wire::ManageGroups>(client.first);
    const auto found = sessions_.find({request.pattern, request.name});
    Session* session = found != sessions_.end() && found->second.dispatcher ? &found->second : nullptr;
    return session != nullptr && !session->dispatcher->is_full() && !has_saved_start(*session);
}

}  // namespace grapevine::services::topics
