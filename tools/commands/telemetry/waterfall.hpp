#pragma once

// Draws a trace as a waterfall. Each span has a line with its node, a bar and its duration, in a tree ordered by start
// time.
//
// A failed span is red and shows its cause. Links to other traces are shown, and attributes on request. The trace's log
// lines follow. A span whose parent is missing is drawn at the top level, with a note. Ids are untrusted, so a cycle of
// parents is drawn once, from its earliest span.

#include <string>
#include <vector>

#include <boost/json/object.hpp>

#include "cli/shared/terminal.hpp"

namespace grapevine::apps {

enum class Attributes : std::uint8_t { hidden, shown };

// `trace` is in the collector's format (docs/reference/collector.md).
std::vector<std::string> waterfall_lines(const Terminal& terminal, const boost::json::object& trace,
                                         Attributes attributes);

// Returns the fraction of the root span that its children cover, from 0 to 1. Negative without a root or children.
double covered_by_children(const boost::json::object& trace);

}  // namespace grapevine::apps
