#include "tools/console/collector/mesh_telemetry.hpp"

#include <gtest/gtest.h>

#include "host/telemetry/exporter_gzip.hpp"
#include "platform/files/temp_dir_testing.hpp"
#include "telemetry/otlp/encode.hpp"

namespace grapevine::console {
namespace {

std::string packed_log_of(const telemetry::Resource& resource) {
    telemetry::LogRecord record;
    record.unix_ns = 1;
    record.body = "hello";
    const telemetry::LogRecord* next = &record;
    return host::gzip(otlp::encode_logs(resource, 1, [&] { return std::exchange(next, nullptr); }));
}

TEST(MeshTelemetry, RefusesWhatIsGivenAsAnotherNodes) {
    const io::TempDir dir;
    io::Runtime runtime;
    const auto store = Store::open(dir.path(), {});
    MeshTelemetry telemetry(runtime, **store, {}, [](const auto&) {});
    const std::string own(64, 'a'), other(64, 'b');
    const MeshTelemetry::Sender sender{*base::EndpointId::parse(own), "m"};
    const std::pair<std::string, std::string> own_id{"service.instance.id", own};
    for (const telemetry::Resource& lie :
         std::vector<telemetry::Resource>{{},
                                          {{{"service.instance.id", other}}},
                                          {{own_id, {"service.instance.id", other}}},
                                          {{own_id, {"mesh.id", "n"}}},
                                          {{own_id, {"mesh.node.name", "m.t.bbbbbb"}}}})
        EXPECT_FALSE(telemetry.take(sender, "logs", packed_log_of(lie)));
    EXPECT_FALSE(telemetry.take(sender, "logs", host::gzip(std::string(MeshTelemetry::kRequestBytesMax + 1, '\0'))));
    EXPECT_EQ((*store)->counters().logs_stored, 0U);
    EXPECT_TRUE(telemetry.take(sender, "logs", packed_log_of({{own_id, {"mesh.node.name", "m.t.aaaaaa"}}})));
    EXPECT_EQ((*store)->counters().logs_stored, 1U);
}

}  // namespace
}  // namespace grapevine::console
