#pragma once

// Columns of a row as JSON.

#include <string>
#include <string_view>
#include <vector>

#include <boost/json/value.hpp>

#include "base/bytes.hpp"
#include "base/encoding.hpp"
#include "tools/console/collector/sqlite.hpp"

namespace grapevine::console {

// Parses JSON that the store wrote. Returns null if it is invalid.
boost::json::value stored_json(std::string_view text);

// The nearest-rank percentile, or 0 if `values` is empty. Reorders `values`.
std::int64_t percentile(std::vector<std::int64_t>& values, double part);

inline std::string hex_of(std::string_view bytes) {
    return base::hex_encode(base::as_bytes(bytes));
}

inline std::int64_t to_us(std::int64_t ns) {
    return ns / 1000;
}

}  // namespace grapevine::console
