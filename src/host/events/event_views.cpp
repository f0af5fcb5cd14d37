#include "host/events/event_views.hpp"

#include <algorithm>

#include <boost/json/serialize.hpp>

#include "base/encoding.hpp"
#include "base/overloaded.hpp"
#include "base/utf8.hpp"
#include "host/control/control_request.hpp"
#include "host/control/fabric_views.hpp"
#include "host/control/json.hpp"
#include "host/host.hpp"
#include "host/stack/services.hpp"

namespace grapevine::io {

namespace {

namespace json = boost::json;

// As text, because numbers of JSON are exact up to 2^53 only.
std::string epoch_text(std::uint64_t epoch) {
    wire::Writer out;
    wire::write_fixed(out, epoch);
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
    return out;
}

// The patterns this node may list. Returns "**" in an open mesh, and also without grants, so that the request then
// fails with an explanation.
wire::Patterns listable(const Host& host) {
    const services::Admission& admission = host.stack().services()->admission;
    if (!admission.authority()) return {"**"};
    std::vector<base::ByteView> tickets = admission.visit_tickets();
    tickets.emplace_back(admission.own_ticket());
    std::set<std::string> patterns;
    for (const base::ByteView envelope : tickets)
        if (const auto ticket = wire::read_ticket(envelope))
            for (const wire::TopicGrant& grant : ticket->value.topics)
                if (grant.right != wire::TopicRight::publish) patterns.insert(grant.pattern);
    return patterns.empty() ? wire::Patterns{"**"} : wire::Patterns(patterns.begin(), patterns.end());
}

// Matches on the id prefix that ends a name, because an absent node may be known only by id.
base::Result<base::EndpointId> one_of(const std::set<base::EndpointId>& nodes, const std::string& role,
                                      std::string_view name) {
    constexpr std::size_t kDigitsMin = 6;
    const std::string_view digits = name.substr(name.rfind('.') + 1);
    const std::string subject = role + " '" + base::printable(name) + "': ";
    if (digits.size() < kDigitsMin || digits.find_first_not_of("0123456789abcdef") != std::string_view::npos)
        return base::invalid(subject + "must be a whole name, or six or more digits of an id");
    const auto fits = [&](const base::EndpointId& id) { return id.hex().starts_with(digits); };
    const auto count = std::ranges::count_if(nodes, fits);
    if (count == 0) return base::fail(base::ErrorCode::not_found, subject + "this node knows no such " + role);
    if (count > 1) return base::invalid(subject + "fits several; give more digits of its id");
    return *std::ranges::find_if(nodes, fits);
}

base::Result<json::object> purge(Host& host, const PurgeRequest& request) {
    services::Topics& service = host.stack().services()->topics;
    std::set<base::EndpointId> nodes;
    if (!request.keeper.empty()) {
        for (const auto& [id, keeper] : service.engine().state().keepers())
            nodes.insert(id);
        const auto keeper = one_of(nodes, "keeper", request.keeper);
        if (!keeper) return tl::unexpected(keeper.error());
        if (host.stack().node().is_member(*keeper)) return base::fail("keeper " + keeper->short_hex() + ": is running");
        service.forget_keeper(*keeper, host.now());
        return json::object{{"keeper", keeper->hex()}};
    }
    topics::Purge what{request.tenant};
    if (!request.publisher.empty()) {
        for (const auto& [id, log] : service.engine().store().logs())
            nodes.insert(id.publisher);
        const auto publisher = one_of(nodes, "publisher", request.publisher);
        if (!publisher) return tl::unexpected(publisher.error());
        what.publisher = *publisher;
    }
    const auto events = service.purge(what, host.now());
    if (!events) return tl::unexpected(events.error());
    return json::object{{"events", *events}};
}

}  // namespace

std::string answer_purge(Host& host, const PurgeRequest& request) {
    auto answer = purge(host, request);
    if (!answer) return encode_control_error(answer.error());
    (*answer)["ok"] = true;
    (*answer)["node"] = host.stack().node().own_name();
    return json::serialize(*answer);
}

json::object json_of(const Host& host, const topics::Item& item) {
    return std::visit(base::Overloaded{[](const topics::Event& event) { return event_object(event); },
                                       [](const topics::Gap& gap) {
                                           return json::object{{"event", "gap"},
                                                               {"tenant", gap.log.tenant},
                                                               {"publisher", gap.log.publisher.hex()},
                                                               {"from", position_object(gap.span.from)},
                                                               {"to", position_object(gap.span.to)},
                                                               {"reason", topics::name(gap.reason)}};
                                       },
                                       [](const topics::CaughtUp& end) {
                                           return json::object{{"event", "caught_up"},
                                                               {"unreachable", end.unreachable}};
                                       },
                                       [&](const topics::Complaint& complaint) {
                                           return json::object{{"event", "complaint"},
                                                               {"holder", name_anywhere(host, complaint.holder)},
                                                               {"text", complaint.text}};
                                       },
                                       [](const topics::Description&) { return json::object(); }},
                      item);
}

json::array json_of(const Host& host, const std::vector<topics::Awaited>& awaited) {
    return array_of(awaited, [&](const topics::Awaited& one) {
        return json::object{{"holder", one.holder ? name_anywhere(host, *one.holder) : ""},
                            {"why", base::repaired_utf8(one.why)}};
    });
}

TopicSurvey::TopicSurvey(Host& host, const TopicsRequest& request, std::function<void(const std::string&)> done)
    : host_(host), is_tail_(request.tail_ms > 0), done_(std::move(done)) {
    const wire::ReadStart since = wire::ReadStart::ago(request.tail_ms);
    const auto role = is_tail_ ? wire::ReaderRole::subscriber : wire::ReaderRole::inspector;
    for (const std::string& pattern : request.pattern.empty() ? listable(host) : wire::Patterns{request.pattern}) {
        const auto id =
            host.events().subscribe({pattern, since, {}}, role, [this, index = subscriptions_.size()] { take(index); });
        if (id)
            subscriptions_.push_back(*id);
        else
            error_ = id.error();
    }
    finish_at(host.now() + (error_ ? base::Duration() : kLimit));
}

TopicSurvey::~TopicSurvey() {
    host_.runtime().cancel(timer_);
    for (const topics::SubscriptionId id : subscriptions_)
        host_.events().unsubscribe(id);
}

void TopicSurvey::finish_at(base::TimePoint when) {
    host_.runtime().cancel(timer_);
    timer_ = host_.runtime().at(when, {}, [this] { std::exchange(done_, {})(answer()); });
}

void TopicSurvey::take(std::size_t index) {
    while (events_.size() < kTailEventsMax) {
        auto item = host_.events().next(subscriptions_[index]);
        if (!item) break;
        if (auto* description = std::get_if<topics::Description>(&*item)) add(*description);
        if (std::holds_alternative<topics::CaughtUp>(*item)) caught_up_.insert(index);
        if (const auto* event = std::get_if<topics::Event>(&*item)) {
            json::object row = json_of(host_, *item);
            row["payload"] = base::repaired_utf8(base::as_text(event->content.payload).substr(0, kTailBytesMax));
            events_.push_back(std::move(row));
        }
    }
    if (caught_up_.size() == subscriptions_.size() || events_.size() == kTailEventsMax) finish_at(host_.now());
}

// The holders of a log count the same events, each since its own start.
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
    return array_of(sums, [](const auto& entry) {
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
            json::object{{"name", name_anywhere(host_, id)},
                         {"role", id == log.publisher ? "publisher" : "keeper"},
                         {"first", held.listed.spans.empty() ? end : held.listed.spans.front().from.offset},
                         {"end", end},
                         {"events", wire::RunSet().count_lacking(held.listed.spans)},
                         {"spans", array_of(held.listed.spans, span_object)},
                         {"bytes", held.bytes},
                         {"is_partial", held.listed.is_partial},
                         {"missing", held.shortfall.missing},
                         {"under_copied", held.shortfall.under_copied},
                         {"uncopied", held.shortfall.uncopied},
                         {"uncopied_age_s", held.shortfall.uncopied_age_s}});
        for (const auto& [reader, lag] : held.lags)
            readers.push_back(
                json::object{{"name", name_anywhere(host_, reader.first)},
                             {"role", reader.second == wire::ReaderRole::keeper ? "keeper" : "subscriber"},
                             {"holder", name_anywhere(host_, id)},
                             {"lag", lag + newest - end}});
    }
    return {{"tenant", log.tenant},
            {"publisher", log.publisher.hex()},
            {"name", name_anywhere(host_, log.publisher)},
            {"holders", std::move(holders)},
            {"readers", std::move(readers)}};
}

std::string TopicSurvey::answer() const {
    if (error_) return encode_control_error(*error_);
    if (is_tail_)
        return json::serialize(
            json::object{{"ok", true}, {"events", events_}, {"has_more", events_.size() == kTailEventsMax}});
    std::vector<topics::Awaited> silent;
    json::array subscriptions;
    for (const topics::SubscriptionStatus& status : host_.events().engine().statuses()) {
        if (std::ranges::count(subscriptions_, status.id) != 0) {
            silent.insert(silent.end(), status.awaited.begin(), status.awaited.end());
            continue;
        }
        subscriptions.push_back(json::object{{"patterns", json::array(status.patterns.begin(), status.patterns.end())},
                                             {"role", status.id.value == 0 ? "keeper" : "subscriber"},
                                             {"lag", status.lag},
                                             {"waiting_for", json_of(host_, status.awaited)}});
    }
    return json::serialize(
        json::object{{"ok", true},
                     {"node", host_.stack().node().own_name()},
                     {"topics", topic_rows()},
                     {"logs", array_of(logs_, [&](const auto& entry) { return log_row(entry.first, entry.second); })},
                     {"subscriptions", std::move(subscriptions)},
                     {"unanswered", json_of(host_, silent)},
                     {"is_cut", rows_ > kRowsMax}});
}

}  // namespace grapevine::io
