#include "services/topics/hand_over.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::services::topics {

void HandOver::on_joined() {
    if (!std::exchange(has_joined_, true)) noticed_at_ = parts_.port.now() + kNoticedAfter;
}

void HandOver::on_member() {
    has_met_member_ = true;
    on_joined();
}

void HandOver::on_news() {
    if (has_joined_) noticed_at_ = parts_.port.now() + kNoticedAfter;
}

void HandOver::begin() {
    ends_at_ = parts_.port.now() + kHandOverMax;
    parts_.holder.announce_leaving();
}

std::uint64_t HandOver::unconfirmed(const Log& log, wire::Position confirmed) const {
    return log.events_from(parts_.state.may_publish(log.id.tenant) ? confirmed
                                                                   : std::max(confirmed, log.inventory.copied));
}

std::uint64_t HandOver::confirmed_earlier(const Log& log, const Copies& copies) const {
    return parts_.state.may_publish(log.id.tenant) ? copies.confirmed_earlier() : 0;
}

bool HandOver::waits_for(const Log& log, const Copies& copies) const {
    if (log.unwritten_bytes > 0 && !log.error) return true;
    if (is_skipped_) return false;
    const auto is_fetching = [&](const auto& entry) {
        const auto& [id, keeper] = entry;
        return keeper.keeps.may_contain(log.id.tenant) && unconfirmed(log, copies.end_of(id)) > 0 &&
               (parts_.port.is_member(id) || parts_.holder.has_link_from(id));
    };
    if (copies.shortfall().under_copied > 0 && std::ranges::any_of(parts_.state.keepers(), is_fetching)) return true;
    if (unconfirmed(log, copies.reached_by(1)) == 0) return false;
    const bool is_news = parts_.port.now() < noticed_at_ && parts_.counters.published > 0;
    return (is_news && (!has_joined_ || !parts_.port.is_alone())) || parts_.holder.is_waking() ||
           parts_.holder.has_subscriber_behind(log.id);
}

bool HandOver::is_waiting() const {
    if (!ends_at_ || parts_.port.now() >= *ends_at_) return false;
    bool waits = false;
    parts_.publisher.each_log([&](const Log& log, const Copies& copies) { waits = waits || waits_for(log, copies); });
    return waits;
}

bool HandOver::is_awaited(const Log& log, const Copies& copies) const {
    return copies.knows_keeper() && parts_.state.may_publish(log.id.tenant);
}

std::uint64_t HandOver::uncopied() const {
    std::uint64_t events = 0;
    parts_.publisher.each_log([&](const Log& log, const Copies& copies) {
        if (is_awaited(log, copies)) events += log.events_from(copies.reached_by(1));
    });
    return events;
}

std::uint64_t HandOver::never_copied() const {
    std::uint64_t events = 0;
    parts_.publisher.each_log([&](const Log& log, const Copies& copies) {
        if (is_awaited(log, copies)) events += log.events_from(log.inventory.copied);
    });
    return events;
}

std::uint64_t HandOver::expired_unconfirmed() const {
    std::uint64_t events = 0;
    parts_.publisher.each_log([&](const Log&, const Copies& copies) { events += copies.expired_unconfirmed(); });
    return events;
}

bool HandOver::is_copied(const UnconfirmedTopic& one) const {
    bool lacks = false;
    parts_.publisher.each_log([&](const Log& log, const Copies& copies) {
        if (log.id.tenant == wire::tenant_of(one.topic))
            lacks = log.events_from(std::max(one.span.from, copies.copied_of(one.topic, one.span.from))) >
                    log.events_from(one.span.to);
    });
    return !lacks;
}

wire::Position HandOver::end_of(std::string_view topic) const {
    wire::Position end;
    parts_.publisher.each_log([&](const Log& log, const Copies&) {
        if (log.id.tenant == wire::tenant_of(topic)) end = log.end;
    });
    return end;
}

// A keeper confirms also what it has never had, if that is gone from this node or is older than all that it retains.
// The counts of dropped and expired events show that only for the part of the log that is first confirmed in this run.
bool HandOver::review(UnconfirmedTopic& one) const {
    wire::Span& span = one.span;
    span.to = std::min(span.to, end_of(one.topic));
    bool is_lost = false;
    parts_.publisher.each_log([&](const Log& log, const Copies& copies) {
        if (log.id.tenant != wire::tenant_of(one.topic) || span.to <= span.from) return;
        const wire::Position copied = copies.copied_of(one.topic, span.from);
        if (const Extent* next = log.extent_after(span.from); span.from < std::min(copied, copies.copied_at_start()))
            is_lost = span.from < log.floor || next == nullptr ||
                      copies.count(std::max(span.from, next->from), one.topic) == 0;
        const auto is_in_span = [&](const wire::Run& run) { return run.from < span.to && span.from < run.to; };
        if (const wire::RunSet damaged = log.lost(); std::ranges::any_of(damaged.runs(), is_in_span)) is_lost = true;
        span.from = std::max(span.from, copied);
        is_lost = is_lost || span.from < std::min(log.floor, span.to);
        span.from = std::max(span.from, log.floor);
        if (const Extent* left = log.extent_after(span.from); is_lost)
            span.from = left != nullptr ? std::max(span.from, left->from) : span.to;
    });
    return !is_lost;
}

std::string HandOver::failure_of(const Log& log, const Copies& copies) const {
    const std::uint64_t events = unconfirmed(log, copies.reached_by(1)) - confirmed_earlier(log, copies);
    if (events == 0 || !wire::within_tenant(parts_.config.keep, log.id.tenant).empty()) return "";
    const std::string what = std::to_string(events) + " events of tenant " + log.id.tenant;
    if (copies.knows_keeper()) return "no keeper has confirmed " + what;
    if (!has_joined_ && parts_.counters.published > 0) return "it has not found its mesh, to hand over " + what;
    if (parts_.holder.has_subscriber_behind(log.id)) return "a subscriber has not fetched all " + what;
    const bool is_unread = !parts_.config.has_disk && has_met_member_ && !parts_.publisher.was_read(log.id);
    return is_unread ? "no keeper or subscriber has fetched " + what : "";
}

void HandOver::end() {
    ends_at_.reset();
    std::string text;
    parts_.publisher.each_log([&](const Log& log, const Copies& copies) {
        if (const std::string failure = failure_of(log, copies); !failure.empty()) text += failure + "; ";
    });
    if (!text.empty())
        text += parts_.config.has_disk ? "they stay on its disk until it runs again"
                                       : "without a data directory, they are lost";
    if (const std::uint64_t dropped = parts_.counters.dropped_uncopied; dropped > 0)
        text += (text.empty() ? "" : "; ") + std::to_string(dropped) + " events were dropped before a keeper had them";
    if (text.empty()) return;
    result_ = base::fail("the node has left: " + text);
    parts_.port.report(Warning{result_.error().message});
}

std::optional<base::TimePoint> HandOver::next_deadline() const {
    if (!ends_at_ || *ends_at_ <= parts_.port.now()) return std::nullopt;
    return noticed_at_ > parts_.port.now() ? std::min(noticed_at_, *ends_at_) : *ends_at_;
}

}  // namespace grapevine::services::topics
