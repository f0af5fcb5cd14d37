#pragma once

// The tables of the store, and the version of the schema.
//
//   traces       one row per trace, updated with its spans, so that a list need not read them
//   spans        unique by trace id and span id, so that a repeated batch counts once
//   span_names   each name once, with the time it was last seen
//   resources    the senders, unique by the hash of their attributes
//   logs         in the order of arrival
//   series       one row per metric, resource and set of attributes, with its newest point
//   points       the history of a series: value and count
//
// Ids are never reused (AUTOINCREMENT), so a dangling reference cannot point to the wrong row.

#include "base/result.hpp"
#include "tools/console/collector/sqlite.hpp"

namespace grapevine::console {

inline constexpr std::int64_t kSchemaVersion = 2;
inline constexpr std::int64_t kApplicationId = 0x67764f54;  // "gvOT", in the file's header.

// Creates the tables in an empty file, or checks that the existing ones are ours and of a known version. Fails with
// `invalid` for another application's file, or a newer version.
base::Status prepare_schema(Database& database);

}  // namespace grapevine::console
