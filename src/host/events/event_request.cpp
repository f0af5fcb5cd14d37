#include "host/events/event_request.hpp"

#include "host/control/request_reader.hpp"
#include "kernel/wire/digest.hpp"
#include "services/topics/copies.hpp"

namespace grapevine::io {

namespace {

constexpr std::uint64_t kExactInJsonMax = std::uint64_t{1} << 53U;
constexpr std::uint64_t kTailMsMax = 3'600'000;

void require_valid(RequestReader& in, const base::Status& valid) {
    if (!valid) in.refuse(valid.error().message);
}

}  // namespace

PubRequest decode_pub(RequestReader& in) {
    PubRequest request{
        in.text("topic"), {}, static_cast<std::uint32_t>(in.number("copies", {0, services::topics::kCopiesMax}, 0))};
    require_valid(in, wire::check_topic(request.topic));
    if (in.has("id")) {
        request.id = in.text("id");
        require_valid(in, wire::check_event(0, {{std::string(wire::kEventIdHeader), request.id}}));
    }
    const boost::json::value* headers = in.find("headers");
    if (headers == nullptr) return request;
    const auto is_text = [](const auto& member) { return member.value().is_string(); };
    if (!headers->is_object() || !std::ranges::all_of(headers->get_object(), is_text))
        in.refuse("request: 'headers' must be an object of strings");
    else
        for (const auto& header : headers->get_object())
            request.headers.emplace_back(header.key(), header.value().get_string());
    require_valid(in, wire::check_event(0, request.headers));
    return request;
}

SubRequest decode_sub(RequestReader& in) {
    SubRequest request{in.text("pattern"), wire::ReadStart::ago(0), in.flag("cursor"),
                       in.number("count", {0, kExactInJsonMax}, 0)};
    require_valid(in, wire::check_pattern(request.pattern));
    const std::string from = in.has("from") ? in.code("from") : "now";
    if (from != "now" && from != "start") in.refuse("request: 'from' must be start or now");
    if (from == "start") request.start = {};
    if (in.has("from_unix_ms"))
        request.start = wire::ReadStart::at_time(in.number("from_unix_ms", {0, kExactInJsonMax}, 0));
    if (in.has("from_ago_ms")) request.start = wire::ReadStart::ago(in.number("from_ago_ms", {0, kExactInJsonMax}, 0));
    return request;
}

TopicsRequest decode_topics(RequestReader& in) {
    TopicsRequest request{"", in.number("tail_ms", {0, kTailMsMax}, 0)};
    if (in.has("pattern")) require_valid(in, wire::check_pattern(request.pattern = in.text("pattern")));
    return request;
}

PurgeRequest decode_purge(RequestReader& in) {
    const auto text = [&](const char* member) { return in.has(member) ? in.text(member) : std::string(); };
    const PurgeRequest request{text("tenant"), text("publisher"), text("keeper")};
    if (request.keeper.empty() == (request.tenant.empty() && request.publisher.empty()))
        in.refuse("request: takes either a keeper, or a tenant, a publisher or both");
    if (const auto name = wire::parse_name("tenant", request.tenant); !name && !request.tenant.empty())
        in.refuse(name.error().message);
    return request;
}

}  // namespace grapevine::io
