#include "platform/files/full_disk.hpp"

#include <cerrno>
#include <optional>

#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "platform/files/fd.hpp"
#include "platform/files/temp_dir_testing.hpp"

namespace grapevine::io {
namespace {

TEST(FullDisk, NothingIsWrittenToFilesUntilTheLastOneEnds) {
    const TempDir temp;
    const Fd file(::open((temp.path() / "file").c_str(), O_CREAT | O_RDWR | O_CLOEXEC, 0600));
    ASSERT_TRUE(file.valid());
    ASSERT_EQ(write_fully(file.get(), "before"), 0);
    int ends[2] = {};
    ASSERT_EQ(::pipe(ends), 0);
    const Fd reader(ends[0]);
    const Fd writer(ends[1]);

    auto one = FullDisk::begin();
    ASSERT_TRUE(one) << one.error().message;
    std::optional<FullDisk> other(std::move(*FullDisk::begin()));
    EXPECT_EQ(write_fully(file.get(), "x"), EFBIG);
    EXPECT_EQ(::pwrite(file.get(), "x", 1, 0), -1) << "nor over what is there";
    EXPECT_EQ(write_fully(writer.get(), "x"), 0);
    other.reset();
    EXPECT_EQ(write_fully(file.get(), "x"), EFBIG);
    {
        const FullDisk last = std::move(*one);
    }
    EXPECT_EQ(write_fully(file.get(), "after"), 0);
}

}  // namespace
}  // namespace grapevine::io
