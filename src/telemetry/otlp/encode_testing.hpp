#pragma once

// Encodes records that are in memory.

#include <cstddef>
#include <span>
#include <string>

#include "telemetry/otlp/encode.hpp"

namespace grapevine::otlp {

// Gives the records one after the other.
template <typename Record>
auto next_of(std::span<const Record> records) {
    return [records, at = std::size_t{0}]() mutable { return at < records.size() ? &records[at++] : nullptr; };
}

inline std::string encode_traces(const telemetry::Resource& resource, std::span<const telemetry::Span> spans) {
    return encode_traces(resource, spans.size(), next_of(spans));
}
inline std::string encode_logs(const telemetry::Resource& resource, std::span<const telemetry::LogRecord> logs) {
    return encode_logs(resource, logs.size(), next_of(logs));
}

}  // namespace grapevine::otlp
