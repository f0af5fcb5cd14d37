#include "host/stack/caller.hpp"

#include <algorithm>
#include "host/stack/services.hpp"
#include "host/stack/stack.hpp"
#include "kernel/wire/names.hpp"

namespace grapevine::stack {

std::string Caller::name() const {
    return mesh.empty() ? id.short_hex() : mesh + '.' + type + '.' + id.hex().substr(0, wire::kNameDigits);
}

bool Caller::is_among(const std::vector<std::string>& allowed) const {
    const std::string hex = id.hex(), kind = mesh + '.' + type;
    return std::ranges::any_of(allowed, [&](const auto& who) { return who == hex || who == kind || who == mesh; });
}

Caller caller_of(Stack& stack, const base::EndpointId& peer) {
    const bool is_closed = stack.services()->admission.authority().has_value();
    if (peer == stack.id()) {
        const std::string name = stack.node().own_name();
        const wire::NameParts own = wire::split_name(name).value_or(wire::NameParts{});
        return {peer, std::string(own.mesh), std::string(own.type), is_closed};
    }
    const transport::Sender* sender = stack.services()->streams.sender(peer);
    if (sender == nullptr) return {peer};
    return {peer, sender->mesh, sender->type, is_closed && sender->standing == node::PeerRole::member};
}

}  // namespace grapevine::stack
