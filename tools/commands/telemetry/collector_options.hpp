#pragma once

// The flags that `collect` and `console` share: the listen address, the store's directory, and its limits.

#include <string_view>
#include <vector>

#include "api/toolkit/flags.hpp"
#include "base/result.hpp"
#include "tools/console/collector/collector.hpp"

namespace grapevine::apps {

// Returns --listen (default `listen`), --store (help `store_help`), --max-size and --max-age. Pass only constants.
std::vector<cli::Flag> store_flags(std::string_view listen, std::string_view store_help);
// `store` is the store's name in the state directory.
base::Result<console::CollectorConfig> collector_options(const cli::Parsed& parsed, std::string_view listen,
                                                         std::string_view store);

}  // namespace grapevine::apps
