#pragma once

// Decodes the bodies of the API requests that change something. An unknown member is refused by name, so that no
// request is carried out in part. Names must match [a-z0-9][a-z0-9-]{0,62}.

#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "tools/console/supervisor_client.hpp"

namespace grapevine::console {

inline constexpr std::uint64_t kSpawnCountMax = 256;
inline constexpr std::uint64_t kMillicoresMax = 1'024'000;
inline constexpr std::uint64_t kMemoryKibMax = 4ULL * 1024 * 1024 * 1024;  // 4 TiB.
inline constexpr std::size_t kBootstrapMeshesMax = 64;
inline constexpr std::size_t kBootstrapTypesMax = 16;
inline constexpr std::size_t kExperimentBytesMax = 32 * 1024;  // Of the body: a fault with all of its targets.

// An error and the JSON field that caused it. An empty field means the whole body.
struct BadBody {
    std::string field;
    std::string message;
};
template <typename T>
using Decoded = tl::expected<T, BadBody>;

Decoded<SpawnSpec> decode_spawn(std::string_view body);
Decoded<std::vector<MeshSpec>> decode_bootstrap(std::string_view body);
// Decodes a request for a fault, a soak or tests. Checks only the syntax and that `kind` is present; the supervisor
// validates the rest.
Decoded<boost::json::object> decode_experiment(std::string_view body);
// The key of the alert that the user has seen.
Decoded<std::string> decode_seen(std::string_view body);
// Accepts only an empty body or an empty object, as node actions require.
Decoded<std::string> decode_nothing(std::string_view body);

}  // namespace grapevine::console
