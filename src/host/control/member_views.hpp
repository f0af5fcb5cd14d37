#pragma once

// Carries out the requests that manage a closed mesh, and encodes their answers (docs/reference/control-socket.md).

#include <string>

#include "host/control/member_request.hpp"
#include "host/host.hpp"

namespace grapevine::io {

// One line, also of an error. That of an invitation has the token, which is not kept anywhere.
std::string answer_member_request(Host& host, const MemberRequest& request);

}  // namespace grapevine::io
