#pragma once

// The ledger of a node, its loop and its process as the JSON of docs/reference/control-socket.md.

#include <string>

#include <boost/json/object.hpp>

#include "host/host.hpp"
#include "telemetry/ledger.hpp"

namespace grapevine::host {

// The answer of `ledger`.
boost::json::object ledger_result(const Host& host);
// Returns the `ledger` member of the answer to `status`, keyed by kind of object.
boost::json::object ledger_object(const telemetry::Census& census);

}  // namespace grapevine::host
