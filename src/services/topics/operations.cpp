#include "services/topics/operations.hpp"

#include <algorithm>
#include "base/encoding.hpp"
#include "base/units.hpp"
#include "services/topics/topics.hpp"

namespace grapevine::services {

namespace {

// The patterns this node may list. Returns "**" in an open mesh, and also without grants, so that the request then
// fails with an explanation.
wire::Patterns listable(const Credentials& admission) {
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

// Takes a host name, or else the id prefix that ends a name, because an absent node may be known only by id.
base::Result<base::EndpointId> one_of(const std::set<base::EndpointId>& nodes, const Credentials& credentials,
                                      const std::string& role, const std::string& name) {
    constexpr std::size_t kDigitsMin = 6;
    const auto is_called = [&](const base::EndpointId& id) { return !name.empty() && credentials.host_of(id) == name; };
    const std::string_view digits = std::string_view(name).substr(name.rfind('.') + 1);
    const std::string subject = role + " '" + base::printable(name) + "': ";
    const bool is_id = digits.size() >= kDigitsMin && digits.find_first_not_of("0123456789abcdef") == std::string::npos;
    if (!is_id && std::ranges::none_of(nodes, is_called))
        return base::invalid(
            subject + "must be the host name of one that this node knows, a full name, or six or more digits of an id");
    const auto fits = [&](const base::EndpointId& id) {
        return is_called(id) || (is_id && id.hex().starts_with(digits));
    };
    const auto count = std::ranges::count_if(nodes, fits);
    if (count == 0) return base::fail(base::ErrorCode::not_found, subject + "this node knows no such " + role);
    if (count > 1) return base::invalid(subject + "matches several nodes; give more digits of its id");
    return *std::ranges::find_if(nodes, fits);
}

CallResult purge(const Call& call) {
    const std::string tenant = call.text("tenant");
    if (call.has("keeper") == (call.has("tenant") || call.has("publisher")))
        return base::invalid("request: takes either a keeper, or a tenant, a publisher or both");
    if (const auto name = wire::parse_name("tenant", tenant);
        !name && call.has("tenant") && tenant != "*" && tenant != "**")
        return tl::unexpected(name.error());
    Topics& service = call.use<Topics>();
    const node::Node& node = call.use<NodeView>().node();
    std::set<base::EndpointId> nodes;
    if (call.has("keeper")) {
        for (const auto& [id, keeper] : service.engine().state().keepers())
            nodes.insert(id);
        const auto keeper = one_of(nodes, call.use<Credentials>(), "keeper", call.text("keeper"));
        if (!keeper) return tl::unexpected(keeper.error());
        if (node.is_member(*keeper)) return base::fail("keeper " + keeper->short_hex() + ": is running");
        service.forget_keeper(*keeper, call.now());
        return boost::json::object{{"node", node.own_name()}, {"keeper", keeper->hex()}};
    }
    topics::Purge what{tenant};
    if (call.has("publisher")) {
        for (const auto& [id, log] : service.engine().store().logs())
            nodes.insert(id.publisher);
        const auto publisher = one_of(nodes, call.use<Credentials>(), "publisher", call.text("publisher"));
        if (!publisher) return tl::unexpected(publisher.error());
        what.publisher = *publisher;
    }
    const auto purged = service.purge(what, call.now());
    if (!purged) return tl::unexpected(purged.error());
    return boost::json::object{{"node", node.own_name()}, {"events", purged->events}, {"groups", purged->groups}};
}

void list_topics(const Call& call, const Reply& reply) {
    const wire::Patterns patterns =
        call.has("pattern") ? wire::Patterns{call.text("pattern")} : listable(call.use<Credentials>());
    call.use<Topics>().survey({patterns, call.integer<std::uint64_t>("tail_ms"), call.use<NodeView>(), reply},
                              call.now());
}

CallResult begin_session(const Call& call, std::variant<PubRequest, SubRequest> request) {
    const base::Status begun = call.use<EventSessions>().begin(call.client(), std::move(request));
    return begun ? CallResult() : tl::unexpected(begun.error());
}

CallResult begin_publishing(const Call& call) {
    PubRequest request{call.text("topic"), {}, call.integer<std::uint32_t>("copies"), call.text("id")};
    if (call.has("headers"))
        for (const auto& header : call.at("headers").get_object())
            request.headers.emplace_back(header.key(), header.value().get_string());
    base::Status valid = wire::check_topic(request.topic);
    if (valid && call.has("id")) valid = wire::check_event(0, {{std::string(wire::kEventIdHeader), request.id}});
    if (valid) valid = wire::check_event(0, request.headers);
    return valid ? begin_session(call, std::move(request)) : tl::unexpected(valid.error());
}

CallResult begin_subscribing(const Call& call) {
    const wire::ReadStart start = start_of(call, call.has("group") ? wire::ReadStart() : wire::ReadStart::ago(0));
    SubRequest request{call.text("pattern"), start, call.flag("cursor"), call.integer<std::uint64_t>("count")};
    if (const auto valid = wire::check_pattern(request.pattern); !valid) return tl::unexpected(valid.error());
    if (call.has("group") && request.has_cursor) return base::invalid("request: a group needs no cursor");
    request.wants_last = call.text("from") == "last" && start == wire::ReadStart::ago(0);
    if (call.has("group") && request.wants_last) return base::invalid("from: a group cannot begin at the last events");
    if (call.has("group"))
        request.membership = {call.text("group"),
                              request.pattern,
                              start,
                              call.integer<std::uint32_t>("concurrency"),
                              call.milliseconds("ack_wait_ms"),
                              call.integer<std::uint32_t>("attempts")};
    return begin_session(call, std::move(request));
}

}  // namespace

wire::ReadStart start_of(const Call& call, const wire::ReadStart& fallback) {
    if (call.has("from_ago_ms")) return wire::ReadStart::ago(call.integer<std::uint64_t>("from_ago_ms"));
    if (call.has("from_unix_ms")) return wire::ReadStart::at_time(call.integer<std::uint64_t>("from_unix_ms"));
    return !call.has("from") ? fallback : call.text("from") == "start" ? wire::ReadStart() : wire::ReadStart::ago(0);
}

std::vector<Operation> topics_operations() {
    using enum Operation::Access;
    using P = Parameter;
    const P from_time = P::integer("from_unix_ms", "begin at this time", {0, kExactInJsonMax});
    const P from_age = P::integer("from_ago_ms", "begin this many milliseconds ago", {0, kExactInJsonMax});
    const topics::Membership usual;
    return {
        {"topics",
         "ask the holders for their topics, logs and readers",
         reads,
         {P::text("pattern", "only these topics"),
          P::integer("tail_ms", "instead, return up to 100 events from the last N milliseconds", {0, 3'600'000})
              .local()},
         "node, topics[], logs[], subscriptions[], unanswered[], is_cut; with tail_ms: events[], has_more",
         list_topics},
        {"groups",
         "ask the keepers for their consumer groups",
         reads,
         {P::text("pattern", "only those of these topics")},
         "node, groups[], unanswered[]",
         list_groups},
        {"change_group",
         "rewind or delete a consumer group",
         changes,
         {P::text("group", "its name", kNameArgumentMax).required(),
          P::choice("action", "what to do", {"rewind", "delete"}).required(),
          P::text("pattern", "its topics, if several groups have that name"),
          P::choice("from", "where it is to go on; start by default", {"start", "now"}), from_time, from_age},
         "group, pattern, keeper",
         change_group},
        {"purge",
         "delete events from this node, or forget a keeper",
         changes,
         {P::text("tenant", "delete the events of this tenant"),
          P::text("publisher", "delete the events of this node: a name, or six or more digits of an id"),
          P::text("keeper", "instead, stop waiting for this keeper")},
         "node, events, groups, keeper",
         purge},
        {"pub",
         "publish the frames that follow on this connection",
         uses,
         {P::text("topic", "of all events").required(),
          {"headers", "of all events", P::Type::text_map},
          P::integer("copies", "how many keepers must have an event", {0, topics::kCopiesMax}),
          P::text("id", "the id of the first event; the N-th gets ID:N")},
         "node, shut_out",
         begin_publishing,
         "publish"},
        {"sub",
         "receive events on this connection",
         uses,
         {P::text("pattern", "of the topics").required(),
          P::choice("from", "where to begin; now by default, and start for a new group", {"start", "now", "last"}),
          from_time, from_age, P::integer("count", "end after this many events", {0, kExactInJsonMax}),
          P::flag("cursor", "the client sends a cursor, and gets new ones"),
          P::text("group", "share the events with the other members of this consumer group", kNameArgumentMax),
          P::integer("concurrency", "in a group: how many events may be unsettled", {1, topics::kConcurrencyMax},
                     usual.concurrency),
          P::integer("ack_wait_ms", "in a group: an event fails unless it is settled in this time",
                     {base::in_ms(topics::kAckWaitMin), base::in_ms(topics::kAckWaitMax)}, base::in_ms(usual.ack_wait)),
          P::integer("attempts", "in a group: the failures after which an event is a dead letter",
                     {1, topics::kAttemptsMax}, usual.attempts_max)},
         "node, shut_out",
         begin_subscribing,
         "subscribe"},
    };
}

}  // namespace grapevine::services
