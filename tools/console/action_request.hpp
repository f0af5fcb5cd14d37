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

// An error, and which member is to blame; empty: the body as a whole.
struct BadBody {
    std::string field;
    std::string message;
};
template <typename T>
using Decoded = tl::expected<T, BadBody>;

Decoded<SpawnSpec> decode_spawn(std::string_view body);
Decoded<std::vector<MeshSpec>> decode_bootstrap(std::string_view body);
// A fault, a soak or tests. Here only the form is checked, and that `kind` is there: all else is checked by the
// supervisor, by the rules of those who do it; its error names the member.
Decoded<boost::json::object> decode_experiment(std::string_view body);
// The key of the alert that the user has seen.
Decoded<std::string> decode_seen(std::string_view body);
// Of an action on a node: an empty body, or an empty object.
Decoded<std::string> decode_nothing(std::string_view body);

}  // namespace grapevine::console
