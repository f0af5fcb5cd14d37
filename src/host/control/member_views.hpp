#pragma once

// Carries out the requests that manage a closed mesh, and encodes their answers (docs/reference/control-socket.md).

#include <string>

#include "host/control/member_request.hpp"
#include "host/host.hpp"

namespace grapevine::io {

// Returns one line with the answer or error. The answer to an invitation contains the token, which is not stored.
std::string answer_member_request(Host& host, const MemberRequest& request);

}  // namespace grapevine::io
