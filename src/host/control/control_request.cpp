#include "host/control/control_request.hpp"

#include <array>

#include <boost/json/serialize.hpp>

#include "base/encoding.hpp"
#include "host/control/fault_request.hpp"
#include "host/control/json.hpp"
#include "host/control/request_reader.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::io {

namespace {

namespace json = boost::json;

constexpr std::uint64_t kDeadlineMsMax = 60'000;                    // delivery::kDeadlineMax.
constexpr std::uint64_t kDeadlineMsDefault = 10'000;                // delivery::kDeadlineDefault.
constexpr std::uint64_t kDurationMsMax = 30ULL * 24 * 3600 * 1000;  // 30 days.
constexpr std::uint64_t kResolveMsDefault = 5'000;

template <typename Request>
ControlRequest plain(RequestReader&) {
    return Request{};
}

// A request that has a name and nothing else.
template <typename Request>
ControlRequest named(RequestReader& in) {
    return Request{in.text("name", kControlNameMax)};
}

ControlRequest decode_log_level(RequestReader& in) {
    if (!in.has("filter")) return LogLevelRequest{};
    return LogLevelRequest{in.take("filter: ", telemetry::Filter::parse(in.text("filter")))};
}

// Decodes the delivery options shared by single messages and loads.
delivery::Options decode_options(RequestReader& in) {
    delivery::Options options;
    options.deadline = std::chrono::milliseconds(in.number("deadline_ms", {0, kDeadlineMsMax}, kDeadlineMsDefault));
    options.ordering = in.flag("ordered") ? delivery::Ordering::lane : delivery::Ordering::none;
    options.repetition = in.flag("idempotent") ? delivery::Repetition::idempotent : delivery::Repetition::unsafe;
    return options;
}

ControlRequest decode_produce(RequestReader& in) {
    ProduceRequest out;
    out.name = in.text("name");
    out.options = decode_options(in);
    out.rate = static_cast<std::uint32_t>(in.number("rate", {0, UINT32_MAX}, out.rate));
    out.duration = std::chrono::milliseconds(in.number("duration_ms", {0, kDurationMsMax}, 0));
    out.payload_bytes = in.number("payload_bytes", {0, UINT32_MAX}, out.payload_bytes);
    out.unanswered_max = static_cast<std::uint32_t>(in.number("unanswered_max", {0, UINT32_MAX}, out.unanswered_max));
    out.report_every = std::chrono::milliseconds(in.number("report_ms", {0, kDurationMsMax}, 1000));
    const std::string kind = in.has("kind") ? in.code("kind") : "send";
    if (kind != "send" && kind != "request") in.refuse("request: 'kind' must be send or request");
    out.kind = kind == "send" ? delivery::MessageKind::send : delivery::MessageKind::request;
    if (in.has("outcomes_file")) out.outcomes_file = in.text("outcomes_file");
    return out;
}

base::Bytes decode_payload(RequestReader& in) {
    auto payload = base::base64_decode(in.code("payload_base64"));
    if (!payload) in.refuse("request: 'payload_base64' must be base64");
    return payload ? std::move(*payload) : base::Bytes();
}

template <delivery::MessageKind kind>
ControlRequest decode_deliver(RequestReader& in) {
    delivery::Submission submission;
    submission.kind = kind;
    submission.target.name = in.text("name");
    submission.payload = decode_payload(in);
    submission.options = decode_options(in);
    return DeliverRequest{std::move(submission)};
}

template <auto decode>
ControlRequest decoded_by(RequestReader& in) {
    return decode(in);
}

ControlRequest decode_resolve(RequestReader& in) {
    return ResolveRequest{in.text("name", kControlNameMax),
                          std::chrono::milliseconds(in.number("deadline_ms", {1, kDeadlineMsMax}, kResolveMsDefault))};
}

base::EndpointId decode_authority(RequestReader& in) {
    return in.take("request: 'authority': ", base::EndpointId::parse(in.code("authority")));
}

ControlRequest decode_admit(RequestReader& in) {
    AdmitRequest request{in.take("request: ", wire::parse_admission_text(in.code("ticket"))), {}};
    if (in.has("authority")) request.authority = decode_authority(in);
    return request;
}

ControlRequest decode_trust(RequestReader& in) {
    return TrustRequest{decode_authority(in)};
}

ControlRequest decode_distrust(RequestReader& in) {
    return DistrustRequest{decode_authority(in), in.flag("force")};
}

ControlRequest decode_forwarding(RequestReader& in) {
    ForwardingRequest out;
    if (in.has("remove_service"))
        out.remove_service = in.take("", wire::parse_name("service", in.text("remove_service")));
    else if (in.has("remove_forward"))
        out.remove_forward = in.take("forward: ", StreamAddr::parse(in.text("remove_forward")));
    else
        out.add = in.take("", parse_forward_rules({in.texts("expose"), in.texts("allow"), in.texts("proxy_protocol"),
                                                   in.texts("forward")}));
    return out;
}

ControlRequest decode_dial(RequestReader& in) {
    DialRequest out{in.text("name", wire::kTicketTextMax)};
    if (const auto named = check_forward_target(out.name); !named)
        in.refuse("'" + base::printable(out.name) + "': " + named.error().message);
    return out;
}

ControlRequest decode_dialled(RequestReader& in) {
    return DialledRequest{in.number("number", {0, UINT64_MAX}, 0)};
}

struct Operation {
    std::string_view name;
    ControlRequest (*decode)(RequestReader& in);
};
constexpr auto kOperations = std::to_array<Operation>({{"ls", plain<LsRequest>},
                                                       {"status", plain<StatusRequest>},
                                                       {"health", plain<HealthRequest>},
                                                       {"ping", named<PingRequest>},
                                                       {"watch", plain<WatchRequest>},
                                                       {"ledger", plain<LedgerRequest>},
                                                       {"network", plain<NetworkRequest>},
                                                       {"log-level", decode_log_level},
                                                       {"send", decode_deliver<delivery::MessageKind::send>},
                                                       {"request", decode_deliver<delivery::MessageKind::request>},
                                                       {"pub", decoded_by<decode_pub>},
                                                       {"sub", decoded_by<decode_sub>},
                                                       {"topics", decoded_by<decode_topics>},
                                                       {"purge", decoded_by<decode_purge>},
                                                       {"produce", decode_produce},
                                                       {"resolve", decode_resolve},
                                                       {"cache", plain<CacheRequest>},
                                                       {"why", named<WhyRequest>},
                                                       {"admission", plain<AdmissionRequest>},
                                                       {"admit", decode_admit},
                                                       {"trust", decode_trust},
                                                       {"distrust", decode_distrust},
                                                       {"members", decoded_by<decode_members_request>},
                                                       {"invite", decoded_by<decode_invite>},
                                                       {"withdraw", decoded_by<decode_withdraw>},
                                                       {"remove", decoded_by<decode_remove>},
                                                       {"delegate", decoded_by<decode_delegate>},
                                                       {"record", decoded_by<decode_mesh_record>},
                                                       {"peer", decoded_by<decode_peer>},
                                                       {"fault", decoded_by<decode_fault>},
                                                       {"forwarding", decode_forwarding},
                                                       {"connections", plain<ConnectionsRequest>},
                                                       {"dial", decode_dial},
                                                       {"dialled", decode_dialled},
                                                       {"stop", plain<StopRequest>}});

}  // namespace

base::Result<ControlRequest> decode_control_request(std::string_view line) {
    const auto object = parse_json_object("request", line);
    if (!object) return tl::unexpected(object.error());
    const auto op = string_member(*object, "op");
    if (!op) return base::invalid("request: 'op' must be a string");
    std::string names;
    for (const Operation& operation : kOperations) {
        if (*op == operation.name) {
            RequestReader in(*object);
            return in.done(operation.decode(in));
        }
        names += (names.empty() ? "" : ", ") + std::string(operation.name);
    }
    return base::invalid("request: unknown op '" + base::printable(*op) + "'; there are " + names);
}

std::string_view name(base::ErrorCode code) {
    switch (code) {
        case base::ErrorCode::failed: return "failed";
        case base::ErrorCode::invalid: return "invalid";
        case base::ErrorCode::not_found: return "not_found";
        case base::ErrorCode::exhausted: return "exhausted";
        case base::ErrorCode::busy: return "busy";
        case base::ErrorCode::denied: return "denied";
    }
    return "failed";
}

base::ErrorCode error_code(std::string_view text) {
    using base::ErrorCode;
    for (const ErrorCode code :
         {ErrorCode::invalid, ErrorCode::not_found, ErrorCode::exhausted, ErrorCode::busy, ErrorCode::denied})
        if (name(code) == text) return code;
    return ErrorCode::failed;
}

bool waits_for_others(const ControlRequest& request) {
    return std::holds_alternative<PingRequest>(request) || std::holds_alternative<WatchRequest>(request) ||
           std::holds_alternative<DeliverRequest>(request) || std::holds_alternative<ResolveRequest>(request) ||
           std::holds_alternative<ProduceRequest>(request) || std::holds_alternative<FaultRequest>(request) ||
           std::holds_alternative<TopicsRequest>(request);
}

std::string encode_control_error(const base::Error& error) {
    return json::serialize(
        json::object{{"ok", false}, {"error", json::object{{"code", name(error.code)}, {"message", error.message}}}});
}

base::Result<json::object> decode_control_answer(std::string_view subject, std::string_view line) {
    const std::string prefix = std::string(subject) + ": ";
    auto object = parse_json_object(subject, line);
    if (!object) return object;
    const json::value* ok = object->if_contains("ok");
    if (ok == nullptr || !ok->is_bool()) return base::fail(prefix + "an answer without 'ok'");
    if (!ok->get_bool()) {
        const json::value* error = object->if_contains("error");
        const json::object detail = error != nullptr && error->is_object() ? error->get_object() : json::object();
        return base::fail(error_code(string_member(detail, "code").value_or("")),
                          string_member(detail, "message").value_or(prefix + "refused without a word"));
    }
    object->erase("ok");
    return object;
}

}  // namespace grapevine::io
