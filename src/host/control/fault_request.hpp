#pragma once

// Decodes and encodes the request `fault` of a node's control socket (docs/reference/control-socket.md).

#include <string>

#include <boost/json/object.hpp>

#include "host/control/control_request.hpp"
#include "host/control/request_reader.hpp"
#include "host/faults/fault_spec.hpp"
#include "host/faults/node_faults.hpp"
#include "host/host.hpp"

namespace grapevine::io {

inline constexpr std::size_t kFaultPeersMax = 256;
inline constexpr base::Duration kFaultDelayMax = std::chrono::seconds(10);
inline constexpr std::uint32_t kFlapCyclesMax = 10'000;
inline constexpr base::Duration kFlapPhaseMin = std::chrono::milliseconds(10);
inline constexpr base::Duration kFlapPhaseMax = std::chrono::minutes(10);
inline constexpr base::Duration kClockSkewMax = std::chrono::hours(10 * 365 * 24);  // Beyond the end of most tickets.

FaultRequest decode_fault(RequestReader& in);

// {"number","text","age_ms", and the members of the request}
boost::json::object fault_object(const ActiveFault& fault, base::TimePoint now);
// The answer to a request that started a fault. Includes the known addresses of the affected peers.
std::string encode_begun(const ActiveFault& fault, const Host& host);
// The answer to a request that ended `faults` faults.
std::string encode_ended(std::size_t faults);
// One line for watchers. `event`: "fault_began" or "fault_ended".
std::string encode_fault_event(std::string_view event, const ActiveFault& fault, Host& host);

}  // namespace grapevine::io
