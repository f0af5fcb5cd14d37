#pragma once

// The requests of the control socket, decoded. docs/reference/control-socket.md is their specification.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include <boost/json/object.hpp>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "host/control/member_request.hpp"
#include "host/events/event_request.hpp"
#include "host/faults/fault_spec.hpp"
#include "host/forward/forward_rules.hpp"
#include "services/admission/wire/admission.hpp"
#include "services/delivery/core/delivery_types.hpp"
#include "telemetry/filter.hpp"

namespace grapevine::io {

struct LsRequest {};
struct StatusRequest {};
struct PingRequest {
    std::string name;
};
struct WatchRequest {};
struct HealthRequest {};
struct StopRequest {};
struct LedgerRequest {};
struct NetworkRequest {};
struct LogLevelRequest {
    std::optional<telemetry::Filter> filter;  // Absent: only query the filter.
};

struct DeliverRequest {
    delivery::Submission submission;
};

struct ResolveRequest {
    std::string name;
    base::Duration deadline{};
};
struct CacheRequest {};
struct WhyRequest {
    std::string name;  // Or an id, or the beginning of one.
};

struct AdmissionRequest {};
// Gives the node a ticket for its own mesh or one to visit. If an authority is given, it closes the node's mesh.
struct AdmitRequest {
    wire::SignedTicket ticket;
    std::optional<base::EndpointId> authority;
};
// TrustRequest and DistrustRequest add and remove a trusted authority while a mesh rotates its authority.
struct TrustRequest {
    base::EndpointId authority;
};
struct DistrustRequest {
    base::EndpointId authority;
    bool force = false;  // Proceed even if members lose their admission.
};

// Starts a load (src/api/cpp/producer.hpp). The producer supplies defaults and validates the values.
struct ProduceRequest {
    std::string name;
    delivery::MessageKind kind = delivery::MessageKind::send;
    delivery::Options options;
    std::uint32_t rate = 1000;
    base::Duration duration{};
    std::size_t payload_bytes = 200;
    std::uint32_t unanswered_max = 2048;
    base::Duration report_every = std::chrono::seconds(1);
    std::string outcomes_file;
};

struct FaultRequest {
    FaultSpec spec;    // Empty if `end` is set.
    bool end = false;  // End all faults of this client.
};

struct ForwardingRequest {  // At most one of the three.
    ForwardRules add;
    std::optional<std::string> remove_service;
    std::optional<StreamAddr> remove_forward;
};
struct ConnectionsRequest {};
struct DialledRequest {
    std::uint64_t number = 0;
};
struct DialRequest {
    std::string name;
};

using ControlRequest =
    std::variant<LsRequest, StatusRequest, PingRequest, WatchRequest, StopRequest, LedgerRequest, LogLevelRequest,
                 DeliverRequest, PubRequest, SubRequest, TopicsRequest, PurgeRequest, ResolveRequest, CacheRequest,
                 WhyRequest, AdmissionRequest, AdmitRequest, TrustRequest, DistrustRequest, ProduceRequest,
                 HealthRequest, NetworkRequest, FaultRequest, ForwardingRequest, ConnectionsRequest, DialRequest,
                 DialledRequest, MemberRequest>;

// Whether the answer, or the end of a feed, may be long in coming, as it depends on other nodes or on time.
bool waits_for_others(const ControlRequest& request);

inline constexpr std::size_t kControlNameMax = 256;  // Bytes of a name in a request.

// One line without its newline. Unknown operations and unknown members are errors, and named.
base::Result<ControlRequest> decode_control_request(std::string_view line);

// {"ok":false,"error":{"code":...,"message":...}}
std::string encode_control_error(const base::Error& error);
// Returns the answer without its "ok" member, or the error it carries. `subject` prefixes the error for a malformed
// answer.
base::Result<boost::json::object> decode_control_answer(std::string_view subject, std::string_view line);
std::string_view name(base::ErrorCode code);
// The code of that name; `failed` for any other.
base::ErrorCode error_code(std::string_view name);

}  // namespace grapevine::io
