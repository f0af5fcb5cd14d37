#pragma once

// How a reader finds the holders of logs in other meshes. It sends a request (delivery.hpp) to the reserved name
// holders_target() of a gateway. A gateway of its own mesh names the other meshes that have holders, and a gateway of
// such a mesh names those holders. Each answer is one page, in ascending order.
//
//   query   subject u8 · after (text)
//   answer  list of meshes (name, tenants u64, version u32, is closed) · list of holders (id, type, start time u64,
//           publishes u64, keeps u64, retired u64) · has more

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "kernel/wire/topic_names.hpp"

namespace grapevine::wire {

inline constexpr std::string_view kHoldersSuffix = "#holders";
inline constexpr std::size_t kHoldersPageMax = 400;  // Entries, so that an answer fits one reply.

struct HoldersQuery {
    enum class Subject : std::uint8_t { meshes, holders };
    Subject subject = Subject::meshes;
    std::string after{};  // The last name, or hex id, of the previous page.
    friend bool operator==(const HoldersQuery&, const HoldersQuery&) = default;
};

struct HoldingMesh {
    std::string mesh;
    MeshHoldings holdings;
    bool is_closed = false;
    friend bool operator==(const HoldingMesh&, const HoldingMesh&) = default;
};
struct LogHolder {
    base::EndpointId id;
    std::string type;
    std::uint64_t started_unix_ms = 0;
    Holdings holdings;  // Without `elsewhere`.
    friend bool operator==(const LogHolder&, const LogHolder&) = default;
};
struct HoldersPage {
    std::vector<HoldingMesh> meshes;
    std::vector<LogHolder> holders;
    bool has_more = false;
    friend bool operator==(const HoldersPage&, const HoldersPage&) = default;
};

base::Bytes encode(const HoldersQuery& query);
base::Bytes encode(const HoldersPage& page);
base::Result<HoldersQuery> decode_holders_query(base::ByteView payload);
base::Result<HoldersPage> decode_holders_page(base::ByteView payload);

// "<64 hex>#holders"
std::string holders_target(const base::EndpointId& gateway);
// Whether `name` is the reserved name above or one from watch.hpp.
[[nodiscard]] bool is_reserved_name(std::string_view name);

}  // namespace grapevine::wire
