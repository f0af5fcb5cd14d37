#include "services/topics/sleepers.hpp"

#include <algorithm>

namespace grapevine::services::topics {

bool Sleepers::add(const base::EndpointId& peer, const wire::Patterns& patterns) {
    if (sleeping_.size() + waking_.size() >= kSleepersMax)
        std::erase_if(waking_, [](const auto& entry) { return !entry.second.at; });
    if (!port_.is_of_mesh(peer) || sleeping_.size() + waking_.size() >= kSleepersMax) return false;
    for (const std::string& pattern : patterns)
        sleeping_[peer].add(wire::tenant_of(pattern));
    return true;
}

void Sleepers::schedule(Wake& wake, base::Duration wait) {
    wake.at = port_.now() + wait;
    deadline_ = base::earliest(deadline_, wake.at);
}

void Sleepers::on_changed(const std::string& tenant) {
    if (sleeping_.empty()) return;
    wire::TenantSet changed;
    changed.add(tenant);
    wake_if([&](const base::EndpointId&, wire::TenantSet read) { return (read.bits & changed.bits) == changed.bits; });
}

void Sleepers::wake_if(const std::function<bool(const base::EndpointId&, wire::TenantSet)>& is_concerned) {
    const std::size_t woken = std::erase_if(sleeping_, [&](const auto& entry) {
        if (!is_concerned(entry.first, entry.second)) return false;
        Wake& wake = waking_[entry.first];
        wake.is_outdated = wake.link.has_value();
        if (!wake.link) wake.at = port_.now();
        return true;
    });
    if (woken > 0) start_due();
}

void Sleepers::on_reachable(const base::EndpointId& peer) {
    const auto wake = waking_.find(peer);
    if (wake == waking_.end() || wake->second.at) return;
    wake->second = {port_.now()};
    start_due();
}

void Sleepers::forget(const base::EndpointId& peer) {
    sleeping_.erase(peer);
    const auto wake = waking_.extract(peer);
    if (wake.empty() || !wake.mapped().link) return;
    calls_.erase(*wake.mapped().link);
    links_.close(*wake.mapped().link);
    start_due();
}

// Wake-ups beyond kWakesMax start when another one finishes.
void Sleepers::start_due() {
    deadline_.reset();
    for (auto& [peer, wake] : waking_) {
        if (!wake.link && wake.at && *wake.at <= port_.now()) {
            if (!port_.may_find(peer)) wake.at.reset();
            if (!wake.at || calls_.size() >= kWakesMax) continue;
            wake.link = links_.dial(peer, {}, wire::LogFrameReader::Batches::refused, *this);
            wake.is_outdated = false;
            wake.at = port_.now() + kWakePatience;
            calls_[*wake.link] = peer;
            links_.send(*wake.link, wire::Wake{});
            ++counters_.wakes;
        }
        deadline_ = base::earliest(deadline_, wake.at);
    }
}

void Sleepers::on_ready(LinkId link) {
    const auto frame = links_.next(link);
    if (frame && !*frame) return;
    links_.close(link);
    const base::EndpointId peer = calls_.at(link);
    if (!frame || !std::holds_alternative<wire::Woken>(**frame) || waking_.at(peer).is_outdated)
        return on_closed(link, {});
    calls_.erase(link);
    waking_.erase(peer);
    start_due();
}

void Sleepers::on_closed(LinkId link, const LinkEnd& /*end*/) {
    Wake& wake = waking_.at(calls_.extract(link).mapped());
    wake.link.reset();
    schedule(wake, wake.backoff);
    wake.backoff = std::min(2 * wake.backoff, kRetryMax);
    start_due();
}

bool Sleepers::is_waking() const {
    return std::ranges::any_of(waking_,
                               [](const auto& entry) { return entry.second.at && entry.second.backoff == kRetryMin; });
}

void Sleepers::on_deadline() {
    if (!deadline_ || *deadline_ > port_.now()) return;
    for (const auto& [link, peer] : std::map(calls_)) {
        if (*waking_.at(peer).at > port_.now()) continue;
        links_.close(link);
        on_closed(link, {});
    }
    start_due();
}

}  // namespace grapevine::services::topics
