#pragma once

// Renders the model of `grapevine top` as lines of a given size, for a terminal, for `--once` and for tests.

#include <cstddef>
#include <vector>

#include "tools/top/lines.hpp"
#include "tools/top/model.hpp"

namespace grapevine::apps {

struct TopSize {
    std::size_t columns = 80;
    std::size_t rows = 24;
    friend bool operator==(const TopSize&, const TopSize&) = default;
};

// Renders exactly one screen of `size`, and tells the model how much of its page is visible.
std::vector<TopLine> screen_of(TopModel& model, const TopSize& size);

// Renders everything without a height limit: meshes, sources that are down, alerts, nodes, events.
std::vector<TopLine> report_of(const TopModel& model, std::size_t columns);

TopLine event_line(const console::TimelineEvent& event, const console::Moment& at, std::size_t columns);

// The pages that are text (pages.cpp).
std::vector<TopLine> details_lines(const TopModel& model, std::size_t columns);
std::vector<TopLine> timeline_lines(const TopModel& model, std::size_t columns);
std::vector<TopLine> help_lines(std::size_t columns);

}  // namespace grapevine::apps
