#pragma once

// Formats a log record as one line, for people or as JSON.
//
// For any input, the line is valid UTF-8 (and valid JSON), has no control character but its final newline, and is at
// most kLogLineBytesMax long, so that a pipe takes it atomically (PIPE_BUF). Invalid UTF-8 becomes U+FFFD, and control
// characters are escaped. The message is truncated at kLogMessageBytesMax, attributes that do not fit are omitted, and
// the line is then marked "cut".

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "telemetry/span.hpp"

namespace grapevine::io {

enum class LogFormat : std::uint8_t { human, json };
std::optional<LogFormat> parse_log_format(std::string_view text);

inline constexpr std::size_t kLogLineBytesMax = 4096;
inline constexpr std::size_t kLogMessageBytesMax = 2048;  // Size limit of a message, after escaping.
inline constexpr std::size_t kLogValueBytesMax = 512;     // Of one attribute.

// `suppressed`: lines of this site that were left out before this one.
std::string log_line(LogFormat format, const telemetry::LogRecord& record, std::uint64_t suppressed);

}  // namespace grapevine::io
