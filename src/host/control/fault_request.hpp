#pragma once

// Decodes and encodes the request `fault` of a node's control socket (docs/reference/control-socket.md).

#include <string>

#include <boost/json/object.hpp>

#include "host/faults/fault_spec.hpp"
#include "host/faults/node_faults.hpp"
#include "host/host.hpp"
#include "services/common/operation.hpp"

namespace grapevine::host {

inline constexpr std::size_t kFaultPeersMax = 256;
inline constexpr base::Duration kFaultDelayMax = std::chrono::seconds(10);
inline constexpr std::uint32_t kFlapCyclesMax = 10'000;
inline constexpr base::Duration kFlapPhaseMin = std::chrono::milliseconds(10);
inline constexpr base::Duration kFlapPhaseMax = std::chrono::minutes(10);
// Enough to make most tickets expire.
inline constexpr base::Duration kClockSkewMax = std::chrono::hours(10 * 365 * 24);

struct FaultRequest {
    FaultSpec spec;    // Empty if `end` is set.
    bool end = false;  // End all faults of this client.
};

std::vector<services::Parameter> fault_parameters();
base::Result<FaultRequest> decode_fault(const services::Arguments& in);

// {"number","text","age_ms", and the members of the request}
boost::json::object fault_object(const ActiveFault& fault, base::TimePoint now);
// The answer to a request that started a fault. Includes the known addresses of the affected peers.
boost::json::object begun_result(const ActiveFault& fault, const Host& host);
// One line for watchers. `event`: "fault_began" or "fault_ended".
std::string encode_fault_event(std::string_view event, const ActiveFault& fault, Host& host);

}  // namespace grapevine::host
