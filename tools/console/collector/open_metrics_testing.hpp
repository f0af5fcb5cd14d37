#pragma once

// A strict parser of OpenMetrics text, for tests. It refuses what Prometheus or the standard would refuse.

#include <string>
#include <string_view>

namespace grapevine::console {

// The first fault of the text with its line, or nothing. Checked are: one TYPE and at most one HELP a family, before
// its samples, which stand together; names of samples that fit the family's type and clash with no other; labels with
// valid names, escaped values and no repetition; numbers; buckets that rise to +Inf, which is the count; the end.
std::string open_metrics_fault(std::string_view text);

}  // namespace grapevine::console
