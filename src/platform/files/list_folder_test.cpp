#include "platform/files/list_folder.hpp"

#include <cerrno>
#include <tuple>

#include <gtest/gtest.h>

#include "platform/files/log_files.hpp"
#include "platform/files/temp_dir_testing.hpp"

namespace grapevine::io {
namespace {

TEST(ListFolder, FindsWhatIsBelowALongPath) {
    const TempDir dir;
    const std::filesystem::path folder = std::filesystem::path(std::string(150, 't')) / std::string(150, 'p');
    std::vector<FolderEntry> entries;
    EXPECT_EQ(list_folder(dir.path() / folder, entries), ENOENT);
    ASSERT_TRUE(write_log_file(dir.path(), folder / "log", 0, base::Bytes(3), Durability::process));
    ASSERT_EQ(list_folder(dir.path() / folder.parent_path(), entries), 0);
    ASSERT_EQ(list_folder(dir.path() / folder, entries), 0);
    ASSERT_EQ(entries.size(), 2U);
    EXPECT_TRUE(entries[0].is_folder);
    EXPECT_EQ(std::tie(entries[1].name, entries[1].bytes), std::tuple("log", 3U));
    EXPECT_TRUE(remove_log_file(dir.path() / folder / "log"));
}

}  // namespace
}  // namespace grapevine::io
