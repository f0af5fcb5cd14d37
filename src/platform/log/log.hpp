#pragma once

// The structured log. Each message is one line on stderr, written with one write(2); log_line.hpp has the two formats.
// If there is a recorder, it gets the same record for export.
//
//  1. A filter sets the level of each target, for the recorder too, and can change at run time. A filtered message
//     costs one comparison.
//  2. A *site* is a constant name that begins with its target, such as "io.udp" or "control". An unknown target counts
//     as `io`. Each site may write kBurst lines a second, so that a peer cannot fill the disk. Its next line reports
//     how many were suppressed.
//  3. A message can belong to a span, and can have attributes.
//  4. Writing never blocks, even if the pipe or the disk is full or the terminal is stopped. Lost lines are counted,
//     and reported when writing works again.

#include <array>
#include <cstdarg>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/trace_context.hpp"
#include "platform/log/log_line.hpp"
#include "platform/log/stream_writer.hpp"
#include "telemetry/filter.hpp"
#include "telemetry/recorder.hpp"

namespace grapevine::io {

using LogLevel = telemetry::Level;

class Log {
public:
    static constexpr std::uint32_t kBurst = 20;   // Lines of one site in a second.
    static constexpr std::size_t kSitesMax = 64;  // Sites with their own rate limit; further ones share the last.

    explicit Log(const telemetry::Filter& filter = telemetry::Filter(), LogFormat format = LogFormat::human,
                 int fd = 2);
    // Configures a log from MESH_LOG and MESH_LOG_FORMAT. Unset or invalid values mean info and human. A node's
    // settings reject invalid values earlier.
    static Log from_environment();

    void set_format(LogFormat format) { format_ = format; }
    // Records go to `sink` in place of the descriptor.
    void set_sink(std::function<void(const telemetry::LogRecord&)> sink) { sink_ = std::move(sink); }
    void set_filter(const telemetry::Filter& filter);
    [[nodiscard]] const telemetry::Filter& filter() const { return filter_; }
    // The recorder gets the log's filter and every printed record, until it is dropped or replaced.
    void set_recorder(telemetry::Recorder& recorder);
    // No effect if the recorder has been replaced.
    void drop_recorder(const telemetry::Recorder& recorder);

    [[nodiscard]] bool enabled(telemetry::Target target, LogLevel level) const { return filter_.wants(target, level); }
    // Whether the level is enabled for any target.
    [[nodiscard]] bool enabled(LogLevel level) const { return level <= loudest_; }

    // `site` must be a string literal.
    [[gnu::format(printf, 4, 5)]] void write(LogLevel level, const char* site, const char* format, ...);
    [[gnu::format(printf, 5, 6)]] void write(LogLevel level, const char* site, const base::TraceContext& context,
                                             const char* format, ...);
    // Filters by the record's own target. Fills in its time if that is zero.
    void write(telemetry::LogRecord record);

    // Lines left out by the rate limit, and lost because they could not be written.
    [[nodiscard]] std::uint64_t suppressed() const { return suppressed_total_; }
    [[nodiscard]] std::uint64_t lost() const { return lost_total_; }

private:
    struct Site {
        std::string name;
        std::int64_t second = 0;
        std::uint32_t lines = 0;
        std::uint64_t suppressed = 0;
    };
    Site& site(std::string_view name);
    void put(const telemetry::LogRecord& record, std::uint64_t suppressed);
    void print(LogLevel level, const char* site, const base::TraceContext& context, const char* format,
               std::va_list arguments);

    telemetry::Filter filter_;
    LogLevel loudest_;
    LogFormat format_;
    LineWriter out_;
    std::function<void(const telemetry::LogRecord&)> sink_;
    telemetry::Recorder* recorder_ = nullptr;
    std::uint64_t suppressed_total_ = 0;
    std::uint64_t lost_ = 0;  // Lines lost since the last one that was written.
    std::uint64_t lost_total_ = 0;
    std::array<Site, kSitesMax> sites_;
};

}  // namespace grapevine::io
