#include "services/topics/event_views.hpp"

#include <algorithm>

#include "base/encoding.hpp"
#include "base/json.hpp"
#include "base/overloaded.hpp"
#include "base/utf8.hpp"
#include "services/topics/topics.hpp"

namespace grapevine::services {

namespace {

namespace json = boost::json;

// Epochs are written as text, because JSON numbers are exact only up to 2^53.
std::string epoch_text(std::uint64_t epoch) {
    wire::Writer out;
    wire::write_eight(out, epoch);
    return base::hex_encode(out.take());
}

json::object position_object(const wire::Position& position) {
    return {{"epoch", epoch_text(position.epoch)}, {"offset", position.offset}};
}

json::object span_object(const wire::Span& span) {
    return {{"from", position_object(span.from)}, {"to", position_object(span.to)}};
}

json::object event_object(const topics::Event& event) {
    json::object out;
    out.reserve(9);
    out.emplace("event", "message");
    out.emplace("topic", event.content.topic);
    out.emplace("publisher", event.log->publisher.hex());
    out.emplace("epoch", epoch_text(event.position.epoch));
    out.emplace("offset", event.position.offset);
    out.emplace("unix_ms", event.unix_ms);
    json::object& headers = out["headers"].emplace_object();
    for (const auto& [name, value] : wire::read_headers(event.content))
        headers[base::repaired_utf8(name)] = base::repaired_utf8(value);
    out.emplace("bytes", event.content.payload.size());
    if (event.receipt == 0) return out;
    out.emplace("receipt", event.receipt);
    out.emplace("attempt", event.attempt);
    return out;
}

}  // namespace

json::object json_of(const NodeView& view, const topics::Item& item) {
    return std::visit(
        base::Overloaded{[](const topics::Event& event) { return event_object(event); },
                         [](const topics::Gap& gap) {
                             return json::object{{"event", "gap"},
                                                 {"tenant", gap.log.tenant},
                                                 {"publisher", gap.log.publisher.hex()},
                                                 {"from", position_object(gap.span.from)},
                                                 {"to", position_object(gap.span.to)},
                                                 {"reason", topics::name(gap.reason)}};
                         },
                         [](const topics::CaughtUp& end) {
                             return json::object{{"event", "caught_up"}, {"unreachable", end.unreachable}};
                         },
                         [&](const topics::Complaint& complaint) {
                             return json::object{
                                 {"event", "complaint"},
                                 {"holder",
                                  complaint.holder == base::EndpointId() ? "" : view.name_of(complaint.holder)},
                                 {"text", complaint.text}};
                         },
                         [](const topics::Description&) { return json::object(); }},
        item);
}

json::array json_of(const NodeView& view, const std::vector<topics::Awaited>& awaited) {
    return base::array_of(awaited, [&](const topics::Awaited& one) {
        return json::object{{"holder", one.holder ? view.name_of(*one.holder) : ""},
                            {"why", base::repaired_utf8(one.why)}};
    });
}

TopicSurvey::TopicSurvey(Topics& service, const Request& request, base::TimePoint now)
    : service_(service),
      view_(request.view),
      is_tail_(request.tail_ms > 0),
      reply_(request.reply),
      deadline_(now + kLimit) {
    const auto role = is_tail_ ? wire::ReaderRole::subscriber : wire::ReaderRole::inspector;
    for (const std::string& pattern : request.patterns)
        if (const auto id = service.subscribe({pattern, wire::ReadStart::ago(request.tail_ms), {}}, role, now))
            subscriptions_.push_back(*id);
        else
            error_ = id.error();
}

bool TopicSurvey::advance(base::TimePoint now) {
    for (std::size_t index = 0; index < subscriptions_.size(); ++index)
        take(index);
    if (!error_ && now < deadline_ && caught_up_.size() < subscriptions_.size() && events_.size() < kTailEventsMax)
        return false;
    reply_(answer());
    for (const topics::SubscriptionId id : subscriptions_)
        service_.unsubscribe(id, now);
    return true;
}

void TopicSurvey::take(std::size_t index) {
    while (events_.size() < kTailEventsMax) {
        auto item = service_.next(subscriptions_[index]);
        if (!item) break;
        if (auto* description = std::get_if<topics::Description>(&*item)) add(*description);
        if (std::holds_alternative<topics::CaughtUp>(*item)) caught_up_.insert(index);
        if (const auto* event = std::get_if<topics::Event>(&*item)) {
            json::object row = json_of(view_, *item);
            row["payload"] = base::repaired_utf8(base::as_text(event->content.payload).substr(0, kTailBytesMax));
            events_.push_back(std::move(row));
        }
    }
}

// Each holder counts a topic's events since its own start, so the largest count is the most complete.
void TopicSurvey::add(topics::Description& description) {
    rows_ += 1 + description.described.topics.size() + description.described.readers.size();
    if (rows_ > kRowsMax) return;
    Found& found = logs_[description.listed.log];
    Held& held = found.holders[description.holder];
    held.listed = std::move(description.listed);
    held.bytes = description.described.bytes;
    held.shortfall = description.described.shortfall;
    for (const wire::ReaderLag& reader : description.described.readers) {
        std::uint64_t& lag = held.lags[{reader.reader, reader.role}];
        lag = std::max(lag, reader.events);
    }
    for (const wire::TopicUse& use : description.described.topics)
        if (wire::TopicUse& known = found.topics[use.topic]; use.events >= known.events) known = use;
}

json::array TopicSurvey::topic_rows() const {
    std::map<std::string_view, std::pair<wire::TopicUse, std::size_t>> sums;
    for (const auto& [log, found] : logs_) {
        for (const auto& [topic, use] : found.topics) {
            auto& [sum, publishers] = sums[topic];
            sum = {topic, sum.events + use.events, sum.bytes + use.bytes,
                   sum.events_per_minute + use.events_per_minute};
            ++publishers;
        }
    }
    return base::array_of(sums, [](const auto& entry) {
        const auto& [sum, publishers] = entry.second;
        return json::object{{"topic", sum.topic},
                            {"publishers", publishers},
                            {"events", sum.events},
                            {"bytes", sum.bytes},
                            {"events_per_minute", sum.events_per_minute}};
    });
}

json::object TopicSurvey::log_row(const wire::LogId& log, const Found& found) const {
    json::array holders, readers;
    std::uint64_t newest = 0;
    for (const auto& [id, held] : found.holders)
        newest = std::max(newest, held.listed.end.offset);
    for (const auto& [id, held] : found.holders) {
        const std::uint64_t end = held.listed.end.offset;
        holders.push_back(
            json::object{{"name", view_.name_of(id)},
                         {"role", id == log.publisher ? "publisher" : "keeper"},
                         {"first", held.listed.spans.empty() ? end : held.listed.spans.front().from.offset},
                         {"end", end},
                         {"events", wire::RunSet().count_lacking(held.listed.spans)},
                         {"spans", base::array_of(held.listed.spans, span_object)},
                         {"bytes", held.bytes},
                         {"is_partial", held.listed.is_partial},
                         {"missing", held.shortfall.missing},
                         {"under_copied", held.shortfall.under_copied},
                         {"uncopied", held.shortfall.uncopied},
                         {"uncopied_age_s", held.shortfall.uncopied_age_s}});
        for (const auto& [reader, lag] : held.lags)
            readers.push_back(
                json::object{{"name", view_.name_of(reader.first)},
                             {"role", reader.second == wire::ReaderRole::keeper ? "keeper" : "subscriber"},
                             {"holder", view_.name_of(id)},
                             {"lag", lag + newest - end}});
    }
    return {{"tenant", log.tenant},
            {"publisher", log.publisher.hex()},
            {"name", view_.name_of(log.publisher)},
            {"holders", std::move(holders)},
            {"readers", std::move(readers)}};
}

CallResult TopicSurvey::answer() const {
    if (error_) return tl::unexpected(*error_);
    if (is_tail_) return json::object{{"events", events_}, {"has_more", events_.size() == kTailEventsMax}};
    std::vector<topics::Awaited> silent;
    json::array subscriptions;
    for (const topics::SubscriptionStatus& status : service_.engine().statuses()) {
        if (std::ranges::count(subscriptions_, status.id) != 0) {
            silent.insert(silent.end(), status.awaited.begin(), status.awaited.end());
            continue;
        }
        subscriptions.push_back(json::object{{"patterns", json::array(status.patterns.begin(), status.patterns.end())},
                                             {"role", status.id.value == 0 ? "keeper" : "subscriber"},
                                             {"lag", status.lag},
                                             {"waiting_for", json_of(view_, status.awaited)}});
    }
    return json::object{
        {"node", view_.node().own_name()},
        {"topics", topic_rows()},
        {"logs", base::array_of(logs_, [&](const auto& entry) { return log_row(entry.first, entry.second); })},
        {"subscriptions", std::move(subscriptions)},
        {"unanswered", json_of(view_, silent)},
        {"is_cut", rows_ > kRowsMax}};
}

}  // namespace grapevine::services
