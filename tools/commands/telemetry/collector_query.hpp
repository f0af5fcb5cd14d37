#pragma once

// Finds the collector that a command means, and queries it.

#include <string>
#include <string_view>
#include <vector>

#include "api/toolkit/flags.hpp"
#include "base/result.hpp"
#include "base/time.hpp"
#include "cli/shared/query.hpp"

namespace grapevine::apps {

// --collector, --timeout, --json.
std::vector<cli::Flag> collector_flags();

// Returns the collector's URL: --collector, else GRAPEVINE_COLLECTOR, else that of this user's most recently started
// local collector, else "http://127.0.0.1:4318". Fails with `invalid` unless it is an http or https URL of a host.
base::Result<std::string> collector_url(const cli::Parsed& parsed);

// GETs `target` from the collector, passing on its error codes. Also returns not_found if nothing answers, and busy on
// timeout.
base::Result<Reply> ask_collector(const cli::Parsed& parsed, const std::string& target);

// Appends "name=value" to `target`, escaped and preceded by '?' or '&'. Does nothing if the value is empty.
void append_parameter(std::string& target, std::string_view name, std::string_view value);
// Escapes `text` for use as one segment of a URL path.
std::string path_segment(std::string_view text);

// Parses a duration flag with base::parse_duration(), allowing up to a year.
base::Result<base::Duration> parse_time(std::string_view flag, std::string_view text);

inline constexpr const char* kCollectorCodes =
    "0 done, 1 failed, 2 usage, 4 not found, or no collector runs, 5 denied, 124 timed out";

}  // namespace grapevine::apps
