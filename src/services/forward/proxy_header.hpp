#pragma once

// The header of the PROXY protocol, version 2, by which a backend learns who calls (docs/concepts/forwarding.md).

#include "base/bytes.hpp"
#include "services/common/caller.hpp"

namespace grapevine::services::forward {

// Source and destination are unique local IPv6 addresses: 0xfd and the first 15 bytes of the id. Three fields from the
// range for applications follow: 0xe0 the caller's id in hex, 0xe1 its name, 0xe2 "1" if it is vouched for, else "0".
base::Bytes proxy_header(const Caller& caller, const base::EndpointId& self);

}  // namespace grapevine::services::forward
