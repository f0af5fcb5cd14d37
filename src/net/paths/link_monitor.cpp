#include "net/paths/link_monitor.hpp"

#include <algorithm>

namespace grapevine::paths {

base::Admitted LinkMonitor::link_up(const base::EndpointId& peer, base::TimePoint now) {
    const bool first = links_.empty();
    Link* link = links_.find_or_insert(peer);
    if (link == nullptr) {
        ++counters_.refused_full;
        return base::Admitted::no;
    }
    if (first) next_tick_ = now + config_.period;
    link->heard_at = std::max(link->heard_at, now);
    return base::Admitted::yes;
}

void LinkMonitor::link_down(const base::EndpointId& peer) {
    links_.erase(peer);
}

void LinkMonitor::heard(const base::EndpointId& peer, base::TimePoint at) {
    if (Link* link = links_.find(peer)) link->heard_at = std::max(link->heard_at, at);
}

void LinkMonitor::unreachable(const base::EndpointId& peer, base::Now now, LinkEffects& out) {
    Link* link = links_.find(peer);
    if (link == nullptr || link->is_silent) return;
    ++counters_.hints;
    settle(peer, *link, now, out);
    if (link->is_silent) return;
    if (!link->probe) return probe(peer, *link, now, config_.verdict_short, SilenceCause::unreachable, out);
    if (link->probe->timeout.due() <= now + config_.verdict_short) return;
    link->probe->timeout.shorten(config_.verdict_short, now);
    link->probe->cause = SilenceCause::unreachable;
}

void LinkMonitor::on_deadline(base::Now now, LinkEffects& out) {
    for (auto& [peer, link] : links_)
        settle(peer, link, now, out);
    if (!links_.empty() && next_tick_ <= now) tick(now, out);
}

// Completes the link's pending probe if it was answered or has timed out.
void LinkMonitor::settle(const base::EndpointId& peer, Link& link, base::Now now, LinkEffects& out) {
    if (link.is_silent && link.heard_at > link.silent_at) {
        link.is_silent = false;
        ++counters_.recovered;
        out.emplace_back(Recovered{peer});
    }
    if (link.probe && link.heard_at >= link.probe->sent) link.probe.reset();
    if (!link.probe || now < link.probe->timeout.due()) return;
    auto& [sent, timeout, cause] = *link.probe;
    if (const auto rtt = config_.rtt_of && cause == SilenceCause::silent ? config_.rtt_of(peer) : std::nullopt) {
        const base::Duration patience = std::min(kVerdictRoundTrips * *rtt, config_.verdict_max);
        if (now < sent + patience) timeout = base::Timeout(sent, patience);
    }
    if (!timeout.expires(now)) return;
    if (!link.is_silent) {
        link.is_silent = true;
        link.silent_at = link.heard_at;
        ++counters_.silent;
        out.emplace_back(Silent{peer, now - link.heard_at, cause, hears_nobody(std::min(sent, now - config_.period))});
    }
    link.probe.reset();
}

bool LinkMonitor::hears_nobody(base::TimePoint since) const {
    return links_.size() > 1 &&
           std::all_of(links_.begin(), links_.end(), [&](const auto& item) { return item.second.heard_at < since; });
}

void LinkMonitor::tick(base::TimePoint now, LinkEffects& out) {
    ++counters_.ticks;
    for (auto& [peer, link] : links_) {
        if (link.probe || now - link.heard_at < config_.period / 2) continue;
        probe(peer, link, now, config_.verdict, SilenceCause::silent, out);
    }
    const auto missed = (now - next_tick_) / config_.period;
    next_tick_ += (missed + 1) * config_.period;
}

void LinkMonitor::probe(const base::EndpointId& peer, Link& link, base::TimePoint now, base::Duration verdict,
                        SilenceCause cause, LinkEffects& out) {
    link.probe = OpenProbe{now, {now, verdict}, cause};
    ++counters_.probes;
    out.emplace_back(Probe{peer});
}

std::optional<base::TimePoint> LinkMonitor::next_deadline() const {
    if (links_.empty()) return std::nullopt;
    base::TimePoint next = next_tick_;
    for (const auto& [peer, link] : links_)
        if (link.probe) next = std::min(next, link.probe->timeout.due());
    return next;
}

}  // namespace grapevine::paths
