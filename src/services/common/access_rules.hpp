#pragma once

// The lists that say who may use an exposed service or a handler (docs/concepts/forwarding.md).
//
// An entry is an id, a type, a mesh, kAnybody, or the name of one member. A member's name is *pinned*: it is replaced
// by the member's id as soon as that is known. So a rule stays with its node when names change.

#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "services/common/caller.hpp"
#include "services/common/credentials.hpp"

namespace grapevine::services {

inline constexpr std::string_view kCatchingUpRefusal =
    "not allowed yet: the node was restored or has lost files, and waits for its operator";

// Checks the syntax of an entry, and returns it with an id in lower case.
base::Result<std::string> parse_allowed(std::string_view who);

// Pins the names that are known. Returns true if the list has changed.
bool pin_names(std::vector<std::string>& allowed, const Credentials& credentials, Credentials::Hosts hosts);

// Says why the caller is refused; empty if it is allowed.
std::string refusal_of(const Caller& caller, const std::vector<std::string>& allowed, const Credentials& credentials);

// Returns a warning about each entry that may not do what its author expects.
std::vector<std::string> warnings_about(const std::vector<std::string>& allowed, const Credentials& credentials);

}  // namespace grapevine::services
