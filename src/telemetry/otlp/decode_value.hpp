#pragma once

// Converts AnyValue and KeyValue to the text that a row stores.
//
// Strings stay as they are, and all other values become JSON (RFC 8259). JSON that exceeds text_bytes_max stays valid:
// elements are left out, and strings are shortened. An array or a map that is nested in depth_max others becomes null.

#include <string>
#include <string_view>

#include "telemetry/otlp/decode_common.hpp"

namespace grapevine::otlp {

struct RowValue {
    std::string value;
    bool is_text = true;
};
RowValue read_value(Intake& intake, std::string_view bytes);

// Appends one KeyValue. If it has no key or exceeds attributes_max, it is dropped and counted in Losses::cut.
void read_attribute(Intake& intake, std::string_view bytes, RowAttributes& out);

}  // namespace grapevine::otlp
