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

// "http://127.0.0.1:4318": --collector, else GRAPEVINE_COLLECTOR, else the collector of this user on this machine that
// started last, else 127.0.0.1:4318. Errors: invalid for what is not an http or https URL of a host.
base::Result<std::string> collector_url(const cli::Parsed& parsed);

// GETs `target` from the collector, passing on its error codes. Also returns not_found if nothing answers, and busy on
// timeout.
base::Result<Reply> ask_collector(const cli::Parsed& parsed, const std::string& target);

// "name=value", escaped, with the '?' or '&' that belongs before it; nothing for an empty value.
void append_parameter(std::string& target, std::string_view name, std::string_view value);
// One segment of a path.
std::string path_segment(std::string_view text);

// A time in the past or of a measurement: base::parse_duration() of up to a year.
base::Result<base::Duration> parse_time(std::string_view flag, std::string_view text);

inline constexpr const char* kCollectorCodes =
    "0 done, 1 failed, 2 usage, 4 not found, or no collector runs, 5 denied, 124 timed out";

}  // namespace grapevine::apps
