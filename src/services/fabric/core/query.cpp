#include "services/fabric/core/query.hpp"

namespace grapevine::fabric {

std::string_view name(LookupStatus verdict) {
    if (verdict == LookupStatus::deadline) return "deadline";
    return wire::name(static_cast<wire::ResolveCode>(verdict));
}

}  // namespace grapevine::fabric
