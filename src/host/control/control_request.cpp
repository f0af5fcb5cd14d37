#include "host/control/control_request.hpp"

#include "base/encoding.hpp"
#include "host/stack/modules.hpp"

namespace grapevine::host {

// Never destroyed, because a node's thread may outlive main().
std::span<const services::Operation> operations() {
    static const auto& kAll = *[] {
        auto* all = new std::vector(node_operations());
        for (const services::Module& module : stack::modules())
            all->insert(all->end(), module.operations.begin(), module.operations.end());
        return all;
    }();
    return kAll;
}

base::Result<const services::Operation*> find_operation(std::string_view name) {
    std::vector<std::string_view> names;
    for (const services::Operation& operation : operations())
        if (names.emplace_back(operation.name) == name) return &operation;
    std::string hint = base::did_you_mean(name, names);
    if (hint.empty()) hint = "; there are " + base::joined(names);
    return base::invalid("request: unknown op '" + base::printable(name) + "'" + hint);
}

base::Result<services::Arguments> decode_control_request(std::string_view line) {
    auto object = base::parse_json_object("request", line);
    if (!object) return tl::unexpected(object.error());
    const auto name = base::string_member(*object, "op");
    const auto operation = name ? find_operation(*name) : base::invalid("request: 'op' must be a string");
    if (!operation) return tl::unexpected(operation.error());
    object->erase("op");
    return services::Arguments::check(**operation, std::move(*object));
}

}  // namespace grapevine::host
