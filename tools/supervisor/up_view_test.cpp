#include "tools/supervisor/up_view.hpp"

#include <vector>

#include <gtest/gtest.h>

namespace grapevine::apps {
namespace {

TEST(Rows, ThoseInTroubleStayVisible) {
    using Rows = std::vector<std::size_t>;
    EXPECT_EQ(visible_rows({true, true, false, true}, 4), (Rows{0, 1, 2, 3}));
    EXPECT_EQ(visible_rows({true, true, true, false}, 2), (Rows{0, 3}));
    EXPECT_EQ(visible_rows({false, true, false, false}, 2), (Rows{0, 2}));
    EXPECT_EQ(visible_rows({}, 2), Rows{});
}

}  // namespace
}  // namespace grapevine::apps
