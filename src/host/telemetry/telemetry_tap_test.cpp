#include "host/telemetry/telemetry_tap.hpp"

#include <gtest/gtest.h>

#include "platform/loop/runtime_testing.hpp"

namespace grapevine::host {
namespace {

class TelemetryTapTest : public ::testing::Test {
protected:
    void log_line(std::string body) {
        telemetry::LogRecord record;
        record.body = std::move(body);
        input_.on_log(record);
    }

    io::Runtime runtime_;
    TelemetryTap tap_{runtime_};
    telemetry::Tap& input_ = tap_;
};

TEST_F(TelemetryTapTest, UnobservedItKeepsOnlyItsStartAndTheLastLogRecords) {
    EXPECT_TRUE(input_.wants_spans());
    tap_.begin({});
    EXPECT_FALSE(input_.wants_spans());
    for (int i = 0; i < 1000; ++i)
        log_line(std::string(1000, 'x') + std::to_string(i));
    const auto kept = tap_.logs(1000);
    EXPECT_LE(kept.size(), TelemetryTap::kLogBytesMax / 1000);
    EXPECT_TRUE(kept.back().body.ends_with("999"));
    EXPECT_EQ(tap_.batches_after(0).size(), 1U);
}

TEST_F(TelemetryTapTest, AnObserverResumesAfterItsLastBatch) {
    tap_.begin({});
    std::vector<std::uint64_t> heard;
    tap_.observe([&](const TelemetryBatch& batch) { heard.push_back(batch.sequence); });
    const telemetry::SpanSpec spec{"test", telemetry::Target::node, telemetry::Level::info};
    telemetry::Span span;
    span.spec = &spec;
    for (std::size_t i = 0; i <= TelemetryTap::kBatchSpansMax; ++i)
        input_.on_span(span);
    log_line("one");
    ASSERT_TRUE(io::run_until(runtime_, [&] { return heard.size() == 3; }));
    tap_.observe(nullptr);
    EXPECT_FALSE(input_.wants_spans());
    EXPECT_EQ(tap_.batches_after(0).size(), 4U);
    EXPECT_EQ(tap_.batches_after(heard[2]).size(), 0U);
    ASSERT_EQ(tap_.batches_after(heard[1]).size(), 1U);
    EXPECT_EQ(tap_.batches_after(heard[1]).front().signal, "logs");
}

}  // namespace
}  // namespace grapevine::host
