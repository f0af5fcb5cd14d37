#include "host/relay/relay_links.hpp"

#include <algorithm>
#include <utility>

#include "base/encoding.hpp"
#include "platform/files/fd.hpp"

namespace grapevine::host {

namespace {

// Timers of pings and idle connections may share wake-ups.
constexpr base::Duration kTimerSlackMax = std::chrono::seconds(1);
constexpr base::Duration kProbeTimeout = std::chrono::seconds(5);

HttpServer probed_server(const wire::RelayPlace& place, const std::string& ca_file) {
    return {place.https, place.host, place.port, {ca_file, {}, {}}};
}

base::Duration smooth(const std::optional<base::Duration>& before, base::Duration sample) {
    return before ? (*before * 3 + sample) / 4 : sample;
}

}  // namespace

RelayLinks::RelayLinks(io::Runtime& runtime, const base::SecretKey& key, telemetry::Ledger& ledger,
                       RelayLinksConfig config, RelayTrust trust, RelayListener& listener)
    : runtime_(runtime),
      key_(key),
      ledger_(ledger),
      config_(std::move(config)),
      trust_(std::move(trust)),
      listener_(listener),
      rng_(io::seeded_rng()) {}

void RelayLinks::set_candidates(std::vector<wire::RelayUrl> urls) {
    std::vector<Candidate> next;
    for (wire::RelayUrl& url : urls) {
        const auto known = [&](const Candidate& one) { return one.url == url; };
        if (std::any_of(next.begin(), next.end(), known)) continue;
        if (next.size() >= kCandidatesMax || !trust_.may_use(url)) {
            ++counters_.candidates_ignored;
            continue;
        }
        const auto old = std::find_if(candidates_.begin(), candidates_.end(), known);
        if (old != candidates_.end())
            next.push_back(std::move(*old));
        else
            next.push_back({std::move(url)});
    }
    std::swap(candidates_, next);
    for (const Candidate& gone : next)
        if (RelayLink* link = gone.kept && candidate(gone.url) == nullptr ? find(gone.url) : nullptr)
            link->keep(RelayLink::Keep::no);
    measure_all();
    update_later();
}

RelayLinks::Candidate* RelayLinks::candidate(const wire::RelayUrl& url) {
    for (Candidate& one : candidates_)
        if (one.url == url) return &one;
    return nullptr;
}

RelayLink* RelayLinks::find(const wire::RelayUrl& url) const {
    const auto it = links_.find(url);
    return it == links_.end() ? nullptr : it->second.get();
}

RelayLink* RelayLinks::find_or_make(const wire::RelayUrl& url) {
    if (RelayLink* link = find(url)) return link;
    if (links_.size() >= kLinksMax) {
        crowded_ = true;
        update_later();
        return nullptr;
    }
    auto link = std::make_unique<RelayLink>(runtime_, config_, trust_, key_, rng_, ledger_, url, *this);
    return links_.emplace(url, std::move(link)).first->second.get();
}

void RelayLinks::make_room() {
    auto oldest = links_.end();
    for (auto it = links_.begin(); it != links_.end(); ++it)
        if (!it->second->is_kept() && (oldest == links_.end() || it->second->used() < oldest->second->used()))
            oldest = it;
    if (oldest == links_.end()) return;
    oldest->second->end();
    drop_link(oldest);
}

RelayLinks::Links::iterator RelayLinks::drop_link(Links::iterator it) {
    counters_.traffic.add(it->second->counters());
    std::erase(written_, it->second.get());
    return links_.erase(it);
}

void RelayLinks::send(const RelayedBatch& batch) {
    wire::RelayDatagrams datagrams{batch.peer, static_cast<std::uint8_t>(batch.ecn),
                                   static_cast<std::uint16_t>(batch.segment_bytes), batch.payload};
    if (batch.segment_bytes > UINT16_MAX) datagrams.segment_bytes = 0;  // Treat it as a single datagram.
    if (find(batch.relay) == nullptr && !trust_.may_use(batch.relay)) {
        counters_.dropped_refused += relay::datagrams_in(datagrams);
        return;
    }
    RelayLink* link = find_or_make(batch.relay);
    if (link == nullptr) {
        counters_.dropped_links_full += relay::datagrams_in(datagrams);
        return;
    }
    const bool connects = link->state() == RelayLinkState::idle;
    link->send(datagrams);
    if (connects) update_later();
    if (std::find(written_.begin(), written_.end(), link) == written_.end()) written_.push_back(link);
    if (flush_task_.is_pending()) return;
    flush_task_.defer(runtime_, [this] {
        for (RelayLink* const written : std::exchange(written_, {}))
            written->flush();
    });
}

void RelayLinks::on_network_changed() {
    network_changed_ = true;
    update_later();
}

void RelayLinks::on_link_datagrams(RelayLink& link, const wire::RelayDatagrams& datagrams) {
    listener_.on_relayed({link.url(), datagrams.peer, static_cast<quic::Ecn>(datagrams.ecn), datagrams.segment_bytes,
                          datagrams.payload});
}

void RelayLinks::on_link_peer_gone(RelayLink& link, const base::EndpointId& peer) {
    listener_.on_peer_gone(link.url(), peer);
}

void RelayLinks::on_link_changed(RelayLink& /*link*/) {
    update_later();
}

bool RelayLinks::may_connect(const wire::RelayUrl& relay) {
    if (trust_.is_named(relay) || trials_.may_try(relay, runtime_.now())) return true;
    ++counters_.tries_refused;
    return false;
}

void RelayLinks::on_link_works(RelayLink& link) {
    if (!trust_.is_named(link.url())) trials_.worked(link.url(), runtime_.now());
    const auto addr = link.addr();
    if (!addr || addr->is_loopback() || (home_ && home_ != link.url())) return;
    std::vector addrs{*addr};
    addrs.front().port = quic::kAddressDiscoveryPort;
    // A node that serves a relay answers at its own port. Such a relay has no TLS.
    if (!wire::relay_place(link.url()).https && addr->port != quic::kAddressDiscoveryPort) addrs.push_back(*addr);
    listener_.on_discovery_at(addrs);
}

void RelayLinks::update_later() {
    if (update_task_.is_pending()) return;
    update_task_.defer(runtime_, [this] { update(); });
}

void RelayLinks::update() {
    if (std::exchange(crowded_, false)) make_room();
    if (std::exchange(network_changed_, false)) {
        for (const auto& [url, link] : links_)
            link->check();
        measure_all();
    }
    choose();
    for (const auto& [url, link] : links_) {
        const bool is_needed = !home_ || home_ == url || trust_.is_named(url);
        link->report_health(is_needed ? RelayHealth::Need::yes : RelayHealth::Need::no);
    }
    drop_links();
    arm();
}

relay::RelayCandidate RelayLinks::view_of(const Candidate& candidate) const {
    using Reach = relay::RelayCandidate::State;
    relay::RelayCandidate view{Reach::unknown, candidate.measured, candidate.latency};
    const RelayLink* link = find(candidate.url);
    if (link == nullptr) return view;
    if (link->round_trip()) view.latency = link->round_trip();
    if (link->receives())
        view.state = Reach::answering;
    else if (!link->error().empty())
        view.state = Reach::failed;
    return view;
}

void RelayLinks::choose() {
    std::vector<relay::RelayCandidate> views;
    std::optional<std::size_t> home;
    for (const Candidate& candidate : candidates_) {
        if (candidate.url == home_) home = views.size();
        views.push_back(view_of(candidate));
    }
    const relay::HomeChoice choice = relay::choose_home(views, home);
    for (std::size_t i = 0; i < candidates_.size(); ++i) {
        Candidate& candidate = candidates_[i];
        const bool keep = std::ranges::count(choice.keep, i) > 0 || trust_.is_named(candidate.url);
        if (keep == candidate.kept) continue;
        RelayLink* link = keep ? find_or_make(candidate.url) : find(candidate.url);
        if (link == nullptr && keep) continue;  // Another link must be evicted first.
        candidate.kept = keep;
        if (link != nullptr) link->keep(keep ? RelayLink::Keep::yes : RelayLink::Keep::no);
    }
    announce(choice);
}

void RelayLinks::announce(const relay::HomeChoice& choice) {
    std::vector<wire::RelayUrl> reached_at;
    if (choice.home) reached_at.push_back(candidates_[*choice.home].url);
    for (const std::size_t kept : choice.keep) {
        const RelayLink* link = kept == choice.home ? nullptr : find(candidates_[kept].url);
        if (link != nullptr && link->receives()) reached_at.push_back(link->url());
    }
    note_home(choice.home ? std::optional(reached_at.front()) : std::nullopt);
    if (reached_at == reached_at_) return;
    reached_at_ = std::move(reached_at);
    listener_.on_reached_at(reached_at_);
}

void RelayLinks::note_home(std::optional<wire::RelayUrl> home) {
    if (home == home_) return;
    home_ = std::move(home);
    ++counters_.home_changes;
    if (home_)
        runtime_.log().write(io::LogLevel::info, "io.relay", "home relay: %s", base::printable(home_->text).c_str());
    else
        runtime_.log().write(io::LogLevel::info, "io.relay", "no relay answers");
}

void RelayLinks::drop_links() {
    for (auto it = links_.begin(); it != links_.end();) {
        const bool over = it->second->is_over() && candidate(it->first) == nullptr;
        it = over ? drop_link(it) : std::next(it);
    }
}

void RelayLinks::arm() {
    std::optional<base::TimePoint> next = measure_next_;
    for (const auto& [url, link] : links_)
        next = base::earliest(next, link->next_deadline());
    if (timer_.is_pending() && next && timer_when_ == *next) return;
    timer_.cancel();
    if (!next) return;
    timer_when_ = *next;
    const base::Duration distance = std::max(*next - runtime_.now(), base::Duration(0));
    timer_.at(runtime_, *next, std::min(distance / 8, kTimerSlackMax), [this] { on_timer(); });
}

void RelayLinks::on_timer() {
    for (const auto& [url, link] : links_) {
        const auto due = link->next_deadline();
        if (due && *due <= runtime_.now()) link->on_deadline();
    }
    if (measure_next_ && *measure_next_ <= runtime_.now()) measure_all();
    update_later();
}

void RelayLinks::measure_all() {
    measure_next_.reset();
    if (candidates_.size() <= relay::kRelaysKept) return;
    measure_next_ = runtime_.now() + config_.measure_interval;
    for (Candidate& candidate : candidates_)
        if (!candidate.probe) measure(candidate);
}

void RelayLinks::measure(Candidate& candidate) {
    if (!may_connect(candidate.url)) {
        candidate.measured = true;
        return;
    }
    const wire::RelayPlace place = wire::relay_place(candidate.url);
    candidate.probe = std::make_unique<HttpClient>(runtime_, probed_server(place, config_.ca_file), config_.resolver,
                                                   trust_.filter_for(candidate.url));
    // Probe through the link's proxy. Without a link, HttpClient's default is a good guess.
    if (const RelayLink* link = find(candidate.url)) candidate.probe->set_proxy(link->proxy());
    candidate.probe_began = runtime_.now();
    HttpRequest request;
    request.path = place.path + "ping";
    request.timeout = kProbeTimeout;
    candidate.probe->request(std::move(request),
                             [this, url = candidate.url](const HttpResult& result) { on_measured(url, result); });
}

void RelayLinks::on_measured(const wire::RelayUrl& url, const HttpResult& result) {
    Candidate* const measured = candidate(url);
    if (measured == nullptr) return;
    measured->measured = true;
    if (result && result->status == 200) {
        // TCP, TLS 1.3 and the request each take a round trip.
        const int trips = wire::relay_place(url).https ? 3 : 2;
        measured->latency = smooth(measured->latency, (runtime_.now() - measured->probe_began) / trips);
        RelayLink* const link = find(url);
        if (link != nullptr && runtime_.now() - link->since() > config_.measure_interval / 2) link->forgive();
    }
    measured->probe.reset();
    update_later();
}

base::Duration RelayLinks::queueing() const {
    const RelayLink* link = home_ ? find(*home_) : nullptr;
    return link == nullptr ? base::Duration{} : link->queueing();
}

std::vector<RelayRow> RelayLinks::rows() const {
    std::vector<RelayRow> rows;
    for (const Candidate& candidate : candidates_) {
        RelayRow row;
        row.url = candidate.url;
        row.home = candidate.url == home_;
        row.spare = candidate.kept && home_ && !row.home;
        row.latency = candidate.latency;
        rows.push_back(std::move(row));
    }
    for (const auto& [url, link] : links_) {
        const auto same = std::find_if(rows.begin(), rows.end(), [&](const RelayRow& row) { return row.url == url; });
        RelayRow& row = same == rows.end() ? rows.emplace_back() : *same;
        row.url = url;
        row.state = link->state();
        if (link->round_trip()) row.latency = link->round_trip();
        row.since = link->since();
        row.counters = link->counters();
        row.error = link->error();
        if (link->state() == RelayLinkState::connected && link->proxy()) row.proxy = link->proxy()->text();
        if (link->state() == RelayLinkState::connected) row.certificate = link->certificate_problem();
    }
    return rows;
}

RelayLinksCounters RelayLinks::counters() const {
    RelayLinksCounters sum = counters_;
    for (const auto& [url, link] : links_)
        sum.traffic.add(link->counters());
    return sum;
}

}  // namespace grapevine::host
