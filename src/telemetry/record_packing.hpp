#pragma once

// Packs spans and log records into flat byte strings while they wait (record_ring.hpp). The format is private to the
// process: names are pointers to literals, and numbers are in host byte order. `otlp` encodes what is exported.

#include "base/bytes.hpp"
#include "telemetry/span.hpp"

namespace grapevine::telemetry {

// Appends the packed form of a Span or a LogRecord.
template <typename Record>
void pack(const Record& record, base::Bytes& out);

// `packed` must be the complete output of pack() in this process. Anything else aborts the program.
template <typename Record>
void unpack(base::ByteView packed, Record& out);

}  // namespace grapevine::telemetry
