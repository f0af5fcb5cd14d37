#include "services/topics/peer_gaps.hpp"

#include <algorithm>
#include <utility>

#include "base/units.hpp"

namespace grapevine::services::topics {

namespace {

wire::Position last_gap_end(const wire::LogGaps& gaps) {
    return std::max(gaps.expired_end, gaps.lost.empty() ? wire::Position() : gaps.lost.back().to);
}

}  // namespace

wire::LogGaps PeerGaps::gaps_in(const wire::LogId& id, const Holding& holding) const {
    wire::LogGaps gaps{holding.lost, holding.branch_end};
    if (holding.spans.empty() && last_gap_end(gaps) < holding.end) gaps.expired_end = holding.end;
    const Log* log = gaps == wire::LogGaps() ? nullptr : store_.find(id);
    if (log == nullptr) return gaps;
    const wire::RunSet done = log->done();
    std::erase_if(gaps.lost, [&](const wire::Span& span) { return done.has_chain(span.from, span.to); });
    if (done.reaches(gaps.expired_end)) gaps.expired_end = {};
    return gaps;
}

void PeerGaps::on_listing(const Source& keeper) {
    wire::KeeperGaps listed{state_.now_ms()};
    for (const bool is_lost : {true, false})
        for (const auto& [id, holding] : keeper.logs) {
            if (holding.lost.empty() == is_lost || listed.logs.size() == wire::kGapLogsMax) continue;
            if (wire::LogGaps gaps = gaps_in(id, holding); gaps != wire::LogGaps()) listed.logs[id] = std::move(gaps);
        }
    auto& all = state_.peer_gaps();
    const auto before = all.extract(keeper.info.id);
    if (before ? before.mapped().logs != listed.logs : !listed.logs.empty()) state_.save_paced();
    if (!listed.logs.empty()) entry_of(keeper.info.id) = std::move(listed);
}

wire::KeeperGaps& PeerGaps::entry_of(const base::EndpointId& keeper) {
    auto& all = state_.peer_gaps();
    if (all.size() == wire::kGapKeepersMax && !all.contains(keeper))
        all.erase(std::ranges::min_element(all, {}, [](const auto& entry) { return entry.second.seen_ms; }));
    return all[keeper];
}

void PeerGaps::on_left_out(const wire::LogId& log, const wire::Span& span) {
    wire::KeeperGaps& own = entry_of({});
    own.seen_ms = state_.now_ms();
    if (own.logs.size() == wire::kGapLogsMax && !own.logs.contains(log)) own.logs.erase(own.logs.begin());
    std::vector<wire::Span>& lost = own.logs[log].lost;
    if (!lost.empty() && lost.back().to >= span.to) return;
    if (lost.size() == wire::kListedSpansMax) lost.erase(lost.begin());
    lost.push_back(span);
    state_.save_paced();
}

void PeerGaps::on_holdings(const base::EndpointId& keeper, const wire::Holdings& holdings) {
    if (!holdings.keeps.empty() || !holdings.retired.empty()) return (void)present_.insert(keeper);
    if (present_.erase(keeper) == 0) return;
    const auto found = state_.peer_gaps().find(keeper);
    if (found == state_.peer_gaps().end()) return;
    found->second.seen_ms = state_.now_ms();
    state_.save_soon();
}

void PeerGaps::on_appended(const Log& log) {
    for (auto& [keeper, told] : state_.peer_gaps()) {
        const auto found = told.logs.find(log.id);
        if (found == told.logs.end() || last_gap_end(found->second) <= log.end || present_.contains(keeper)) continue;
        wire::LogGaps& gaps = found->second;
        std::erase_if(gaps.lost, [&](const wire::Span& span) { return span.to > log.end; });
        if (gaps.expired_end > log.end) gaps.expired_end = {};
        if (gaps == wire::LogGaps()) told.logs.erase(found);
    }
}

bool PeerGaps::purge(const std::function<bool(const wire::LogId&)>& matches) {
    bool has_matched = false;
    for (auto& [keeper, told] : state_.peer_gaps())
        for (auto& [id, gaps] : told.logs) {
            if (!matches(id)) continue;
            gaps = {{}, last_gap_end(gaps)};
            has_matched = true;
        }
    if (has_matched) state_.save_soon();
    return has_matched;
}

std::set<wire::LogId> PeerGaps::logs() const {
    std::set<wire::LogId> all;
    for (const auto& [keeper, told] : state_.peer_gaps())
        for (const auto& [id, gaps] : told.logs)
            if (!present_.contains(keeper)) all.insert(id);
    return all;
}

void PeerGaps::add_to(wire::LogListed& listed, wire::Position floor) const {
    for (const auto& [keeper, told] : state_.peer_gaps()) {
        const auto found = told.logs.find(listed.log);
        if (found == told.logs.end() || present_.contains(keeper)) continue;
        const wire::LogGaps& gaps = found->second;
        const bool is_old = std::cmp_greater_equal(state_.age_ms(told.seen_ms), base::in_ms(config_.retention_age));
        listed.branch_end = std::max(listed.branch_end, is_old ? last_gap_end(gaps) : gaps.expired_end);
        for (const wire::Span& span : gaps.lost)
            if (!is_old && span.to > floor && listed.lost.size() < wire::kListedSpansMax &&
                std::ranges::count(listed.lost, span) == 0)
                listed.lost.push_back(span);
    }
    std::ranges::stable_sort(listed.lost, {}, &wire::Span::to);
}

wire::Position PeerGaps::end_before(const wire::LogId& log, std::uint64_t time_ms) const {
    wire::Position end;
    for (const auto& [keeper, told] : state_.peer_gaps())
        if (told.logs.contains(log) && told.seen_ms < time_ms && !present_.contains(keeper))
            end = std::max(end, last_gap_end(told.logs.at(log)));
    return end;
}

}  // namespace grapevine::services::topics
