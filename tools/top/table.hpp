#pragma once

// The table of nodes in `grapevine top`. Columns have fixed widths, so they do not jump when their content changes. On
// a narrow screen the least important are hidden, and names are shortened in the middle.

#include <cstddef>
#include <vector>

#include "tools/top/lines.hpp"
#include "tools/top/model.hpp"

namespace grapevine::apps {

struct TopTable {
    TopLine header;
    std::vector<TopLine> rows;  // `count` of them from `first` on, or fewer.
};

enum class Choice : std::uint8_t { marked, unmarked };

TopTable table_of(const TopModel& model, std::size_t first, std::size_t count, std::size_t columns, Choice choice);

}  // namespace grapevine::apps
