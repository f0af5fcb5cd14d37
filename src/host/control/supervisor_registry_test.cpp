#include "host/control/supervisor_registry.hpp"

#include <fstream>
#include <string>

#include <gtest/gtest.h>

#include "host/files/data_dir.hpp"
#include "platform/files/temp_dir_testing.hpp"
#include "platform/process/process.hpp"

namespace grapevine::host {
namespace {

TEST(SupervisorRecord, SurvivesItsEncoding) {
    const SupervisorRecord record{"/run/x", 17, 99};
    EXPECT_EQ(*decode_record<SupervisorRecord>(encode_record(record)), record);
    const std::string text = encode_record(record);
    for (std::size_t size = 0; size < text.size(); ++size)
        EXPECT_FALSE(decode_record<SupervisorRecord>(text.substr(0, size))) << size;
    for (const char* bad : {"{}", R"({"run_dir":1,"pid":1})", R"({"run_dir":"/x","pid":-1})", R"({"run_dir":"/x"})"})
        EXPECT_FALSE(decode_record<SupervisorRecord>(bad)) << bad;
    EXPECT_FALSE(decode_record<SupervisorRecord>(std::string(kRecordBytesMax + 1, ' ')));
}

TEST(SupervisorRegistry, OnlyWhoHoldsItsDirectoryCounts) {
    io::TempDir files;
    io::TempDir run;
    io::TempDir other;
    const SupervisorRegistry registry(files.path());
    EXPECT_EQ(only_supervisor(registry).error().code, base::ErrorCode::not_found);
    ASSERT_TRUE(registry.add({run.path().string(), io::process_id(), 5}));
    EXPECT_TRUE(registry.list().empty()) << "nobody has locked it";
    const DataDir lock = *DataDir::open(run.path());
    ASSERT_TRUE(registry.add({run.path().string(), io::process_id(), 5}));
    EXPECT_EQ(only_supervisor(registry)->run_dir, run.path().string());
    ASSERT_TRUE(registry.add({other.path().string(), io::process_id() + 1, 6}));
    EXPECT_EQ(registry.list().size(), 1U) << "the other one is gone, and its file with it";
    registry.remove({run.path().string(), io::process_id(), 5});
    EXPECT_TRUE(registry.list().empty());
}

}  // namespace
}  // namespace grapevine::host
