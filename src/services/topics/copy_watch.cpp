#include "services/topics/copy_watch.hpp"

#include <algorithm>
#include <utility>

#include "base/encoding.hpp"
#include "base/units.hpp"

namespace grapevine::services::topics {

CopyWatch::CopyWatch(const Parts& parts, AwayKeepers away)
    : config_(parts.config),
      port_(parts.port),
      store_(parts.store),
      state_(parts.state),
      publisher_(parts.publisher),
      sole_(parts.sole),
      away_(std::move(away)) {}

void CopyWatch::look_soon() {
    look_at_ = base::earliest(look_at_, port_.now() + kCopiesLookedAt);
}

void CopyWatch::on_copy_changed(const Log& log) {
    const std::uint64_t events = log.missing();
    if (events == 0) return (void)holes_.erase(log.id);
    Hole& hole = holes_[log.id];
    if (events > std::exchange(hole.events, events)) hole.since = port_.now();
    look_soon();
}

void CopyWatch::on_retained_changed(const Log& log) {
    const bool is_doubted = store_.loss_recent_for(log).has_value();
    if (is_doubted == doubted_.contains(log.id)) return;
    look_now();
    if (is_doubted) return (void)doubted_.insert(log.id);
    doubted_.erase(log.id);
    incidents_.erase(retained_subject(log.id));
}

// Logs at most one warning a minute for each subject.
void CopyWatch::on_incident(const Incident& incident) {
    const auto [entry, is_new] = incidents_.try_emplace(incident.subject);
    entry->second.first = incident.text;
    if (!is_new && port_.now() - entry->second.second < kCopyPatience) return;
    entry->second.second = port_.now();
    port_.report(Warning{incident.text});
    look_at_ = port_.now();
}

void CopyWatch::on_publish_grants(const wire::Patterns& before, const wire::Patterns& after) {
    const std::string prefix = "withdrawn ";
    std::erase_if(incidents_, [&](const auto& entry) {
        return entry.first.starts_with(prefix) && wire::covers(after, entry.first.substr(prefix.size()));
    });
    look_now();
    publisher_.each_log([&](const Log& log, const Copies&) {
        const std::uint64_t events = log.events_from(log.inventory.copied);
        for (const std::string& pattern : wire::within_tenant(before, log.id.tenant))
            if (events > 0 && !wire::covers(after, pattern))
                on_incident({prefix + pattern,
                             "tenant " + log.id.tenant + ": this node has lost its --publish for '" + pattern +
                                 "' with " + std::to_string(events) +
                                 " events uncopied. Readers get the events of those topics only while it has that "
                                 "grant"});
    });
}

wire::Shortfall CopyWatch::shortfall() const {
    wire::Shortfall all;
    publisher_.each_log([&](const Log& /*log*/, const Copies& copies) {
        const wire::Shortfall one = copies.shortfall();
        all = {0, all.under_copied + one.under_copied, all.uncopied + one.uncopied,
               std::max(all.uncopied_age_s, one.uncopied_age_s)};
    });
    for (const auto& [id, hole] : holes_)
        if (const Log* log = store_.find(id)) all.missing += log->missing();
    return all;
}

bool CopyWatch::add_own_logs(Issues& issues) const {
    bool waits = false;
    publisher_.each_log([&](const Log& log, const Copies& copies) {
        const wire::Shortfall lack = copies.shortfall();
        waits = waits || lack.under_copied > 0;
        if (const wire::Patterns denied = copies.denied(); !denied.empty())
            issues["denied in " + log.id.tenant] =
                "the keepers have left out events of " + base::printable(denied.front()) +
                ", because this node may not publish them there. Have that granted, or purge them here";
        const std::uint64_t earlier = copies.confirmed_earlier();
        const std::uint64_t uncopied = lack.uncopied - std::min(lack.uncopied, earlier);
        if (lack.uncopied > 0 && !state_.may_publish(log.id.tenant)) {  // No keeper reads such a publisher.
            if (uncopied > 0)
                issues["copies of " + log.id.tenant] =
                    "tenant " + log.id.tenant + ": " + std::to_string(uncopied) +
                    " events are on no keeper, because this node has no --publish for the tenant. Have that granted "
                    "again, or purge them here";
            return;
        }
        const std::uint64_t age_ms = copies.age_ms(copies.reached_by(copies.wanted()));
        if (std::cmp_less(age_ms, base::in_ms(kCopyPatience))) return;
        std::string text = "tenant " + log.id.tenant + ": " + std::to_string(lack.under_copied) + " events are on ";
        text += lack.uncopied == lack.under_copied ? "no keeper"
                                                   : "fewer than " + std::to_string(copies.wanted()) + " keepers, " +
                                                         std::to_string(lack.uncopied) + " of them on none";
        text += "; the oldest has waited for " + std::to_string(age_ms / 60'000) + " min";
        if (earlier > 0)
            text = "tenant " + log.id.tenant + ": a keeper has not answered since this node started. " +
                   std::to_string(uncopied) + " events are on no keeper, and " + std::to_string(earlier) +
                   " were confirmed before";
        issues["copies of " + log.id.tenant] = text + ". See 'grapevine topics' for the keepers";
    });
    return waits;
}

bool CopyWatch::add_lagging_keepers(Issues& issues) {
    const auto before = std::exchange(lags_, {});
    publisher_.each_log([&](const Log& log, const Copies& copies) {
        for (const auto& [keeper, end] : copies.keepers_behind()) {
            const auto kept = state_.keepers().find(keeper);
            if (!port_.is_member(keeper) || kept == state_.keepers().end() || kept->second.is_remote) continue;
            const auto known = before.find({log.id.tenant, keeper});
            const Lag& lag = lags_[{log.id.tenant, keeper}] =
                known != before.end() && end < known->second.awaited ? known->second : Lag{log.end, port_.now()};
            if (port_.now() - lag.since >= kCopyPatience)
                issues["lag of " + keeper.short_hex() + " in " + log.id.tenant] =
                    "keeper " + keeper.short_hex() + " lags: it lacks " + std::to_string(log.events_from(end)) +
                    " events of tenant " + log.id.tenant + ", some for over a minute. Check its link and its disk";
        }
    });
    return !lags_.empty();
}

bool CopyWatch::add_away_keepers(Issues& issues) {
    const auto before = std::exchange(away_since_, {});
    for (const base::EndpointId& keeper : away_()) {
        const base::TimePoint since = away_since_[keeper] = before.contains(keeper) ? before.at(keeper) : port_.now();
        if (port_.now() - since >= kCopyPatience)
            issues["keeper " + keeper.hex()] =
                "keeper " + keeper.short_hex() +
                (state_.keepers().at(keeper).keeps.empty() ? " is away, and has not handed over all that it kept"
                                                           : " is away, so new events have one copy less") +
                ". If it is gone for good, "
                "remove it, or run 'grapevine purge --keeper " +
                keeper.short_hex() + "'";
    }
    return !away_since_.empty();
}

bool CopyWatch::add_holes(Issues& issues) {
    std::map<std::string, std::uint64_t> by_tenant;
    std::erase_if(holes_, [&](auto& entry) {
        const Log* log = store_.find(entry.first);
        const std::uint64_t events = log != nullptr ? log->missing() : 0;
        if (events > 0 && (!away_since_.empty() || port_.now() - entry.second.since < kIncidentShownFor))
            by_tenant[entry.first.tenant] += events;
        return events == 0;
    });
    for (const auto& [tenant, events] : by_tenant)
        issues["holes in " + tenant] = "tenant " + tenant + ": this keeper lacks " + std::to_string(events) +
                                       " events. It fetches them when a node that has them is reachable. If you have "
                                       "restored the files, restart this node";
    return !by_tenant.empty();
}

void CopyWatch::add_retired(Issues& issues) const {
    for (const std::string& tenant : sole_.tenants) {
        if (!wire::within_tenant(config_.keep, tenant).empty()) continue;
        std::string text = "tenant " + tenant +
                           ": no keeper has taken over all that this node kept, or none has said so since this node "
                           "started; compare them in 'grapevine topics'. Run a keeper with the same retention and";
        for (const std::string& pattern : wire::within_tenant(state_.retired(), tenant))
            text += " --keep '" + base::printable(pattern) + "'";
        issues["copies left of " + tenant] = text + ", or give these events up by purging the tenant here";
    }
    if (sole_.groups.empty()) return;
    const wire::GroupId& first = sole_.groups.front();
    const std::size_t others = sole_.groups.size() - 1;
    issues["groups left"] =
        "group " + first.name + " of " + base::printable(first.pattern) +
        (others > 0 ? ", and " + std::to_string(others) + " more" : "") +
        ": no keeper has taken over its state, or none has said so since this node started. Make sure that this "
        "node's ticket still grants --keep for that pattern, and then run a keeper of it. To give the group up, " +
        (config_.keep.empty() ? "run \"grapevine purge '" + base::printable(first.tenant()) + "'\" here"
                              : "delete it, or purge its tenant here");
}

// The incident names the cause, so it comes first.
void CopyWatch::add_retained_losses(Issues& issues) {
    std::erase_if(doubted_, [&](const wire::LogId& id) {
        const Log* log = store_.find(id);
        const auto left = log != nullptr ? store_.loss_recent_for(*log) : std::nullopt;
        if (!left) return true;
        look_at_ = base::earliest(look_at_, port_.now() + *left);
        issues.try_emplace(
            retained_subject(id),
            "log " + text_of(id) +
                ": this keeper has lost or missed events, so some topics may lack their last event. "
                "Publish those values again. All readers of last events still get a gap for a week, or until "
                "another keeper has made up for the loss");
        return false;
    });
}

void CopyWatch::on_deadline() {
    if (!look_at_ || *look_at_ > port_.now()) return;
    look_at_.reset();
    Issues issues;
    std::erase_if(incidents_,
                  [&](const auto& entry) { return port_.now() - entry.second.second >= kIncidentShownFor; });
    for (const auto& [subject, incident] : incidents_)
        issues[subject] = incident.first;
    add_retired(issues);
    add_retained_losses(issues);
    const bool waits = add_own_logs(issues), is_away = add_away_keepers(issues), has_holes = add_holes(issues);
    if (add_lagging_keepers(issues) || waits || is_away || has_holes || !incidents_.empty()) look_soon();
    for (const auto& [subject, text] : shown_)
        if (!issues.contains(subject)) port_.report(LogTrouble{subject, "", kEventsAtRisk});
    for (const auto& [subject, text] : issues)
        if (!shown_.contains(subject) || shown_.at(subject) != text)
            port_.report(LogTrouble{subject, text, kEventsAtRisk});
    shown_ = std::move(issues);
}

}  // namespace grapevine::services::topics
