#pragma once

// Reads what the world needs from the telemetry that nodes export to this console.

#include <map>
#include <vector>

#include "telemetry/otlp/decode.hpp"
#include "tools/console/world/world_input.hpp"

namespace grapevine::console {

// One message for each span `mesh.deliver` with an outcome. Only the sender's span is used: a message that fails has no
// other, and its receiver may export elsewhere. Nodes trace only some messages (docs/reference/telemetry.md), so counts
// are a lower bound.
std::vector<MessageSample> messages_in(const otlp::Decoded<otlp::SpanRow>& spans);

// Returns the health issues of each node that exports the gauge `mesh.health.issues`; a healthy node has an empty list.
// The gauge has only codes and severities, so each issue's text says where to look for the cause.
std::map<base::EndpointId, std::vector<IssueFact>> issues_in(const otlp::Decoded<otlp::PointRow>& points);

}  // namespace grapevine::console
