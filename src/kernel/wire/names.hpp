#pragma once

// Parses the names of members: <mesh>.<type>.<first hex digits of the id>, or <mesh>.<type> for any member of a type.
// A name or an id may be followed by /<service>. All layers use this parser.

#include <cstddef>
#include <optional>
#include <string_view>

#include "base/ids.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kNameDigits = 6;  // The minimum number of hex digits in a name.
// The digits in a leaf's name. No node knows all leaves, so none can tell how many digits set one apart. Among 10,000
// leaves of one type, two share these with a probability of 1 in 20,000.
inline constexpr std::size_t kLeafNameDigits = 10;

// The parts of "mesh.type" or "mesh.type.digits", as views of the name.
struct NameParts {
    std::string_view mesh;
    std::string_view type;
    std::string_view digits;  // Empty means any node of the type.
};
// Returns nothing unless mesh and type are valid names, and the digits, if any, are 6 to 64 lower-case hex digits.
std::optional<NameParts> split_name(std::string_view name);

// The parts of "mesh.type/service". Without a slash, all of it is `node`. Nothing is checked.
struct ServiceName {
    std::string_view node;
    std::optional<std::string_view> service;
};
ServiceName split_service(std::string_view name);

// Finds the handler for `name`: "/service" if the name has a service, otherwise the exact name or else the empty name.
template <typename Map>
auto find_handler(Map& handlers, std::string_view name) {
    if (const std::size_t slash = name.find('/'); slash != std::string_view::npos)
        return handlers.find(name.substr(slash));
    const auto exact = handlers.find(name);
    return exact != handlers.end() ? exact : handlers.find(std::string_view());
}

// True when the id's hex form begins with `digits`.
bool begins_with(const base::EndpointId& id, std::string_view digits);

}  // namespace grapevine::wire
