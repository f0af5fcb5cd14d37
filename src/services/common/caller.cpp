#include "services/common/caller.hpp"

#include <algorithm>
#include "kernel/wire/names.hpp"

namespace grapevine::services {

std::string Caller::name() const {
    return mesh.empty() ? id.short_hex() : mesh + '.' + type + '.' + id.hex().substr(0, wire::kNameDigits);
}

bool Caller::is_among(const std::vector<std::string>& allowed) const {
    const std::string hex = id.hex(), kind = mesh + '.' + type;
    return std::ranges::any_of(allowed, [&](const auto& who) { return who == hex || who == kind || who == mesh; });
}

}  // namespace grapevine::services
