#include "services/common/caller.hpp"

#include <algorithm>
#include "kernel/wire/names.hpp"

namespace grapevine::services {

std::string Caller::name() const {
    return mesh.empty() ? id.short_hex() : mesh + '.' + type + '.' + id.short_hex(wire::kNameDigits);
}

bool Caller::is_among(const std::vector<std::string>& allowed) const {
    const std::string hex = (principal ? principal->first : id).hex();
    const std::string kind = mesh + '.' + (principal ? principal->second : type);
    const bool is_believed = is_vouched || !is_in_closed_mesh;
    return std::ranges::any_of(allowed, [&](const auto& who) {
        return who == hex || who == kAnybody || (is_believed && (who == kind || who == mesh));
    });
}

}  // namespace grapevine::services
