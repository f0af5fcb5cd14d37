#pragma once

// Exposes the OTLP metrics in the store to Prometheus: the newest point of each series that was updated within
// kSeriesFresh. `mesh.peers` becomes mesh_peers, and the name of a counter ends with _total. The labels are `mesh`,
// `type` (the service name), `node`, `id` (the service instance) and the point's own attributes.

#include "base/result.hpp"
#include "base/time.hpp"
#include "tools/console/collector/open_metrics.hpp"
#include "tools/console/collector/store.hpp"

namespace grapevine::console {

inline constexpr base::Duration kSeriesFresh = std::chrono::minutes(5);  // Older series are omitted, as in Prometheus.
inline constexpr std::int64_t kSeriesMax = 20'000;                       // Only the newest; the rest count as left out.

// Fails if the store cannot be read or the query times out. Series read so far remain in `out`.
base::Status add_series(OpenMetrics& out, Store& store, base::WallTime now);

}  // namespace grapevine::console
