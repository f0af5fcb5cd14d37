#pragma once

// Reads a few fields of an envelope before its signature is checked. A check takes 48 µs, a hundred times as long, so
// messages that these fields rule out are refused first. The fields are never trusted.

#include <optional>
#include <string>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::wire {

struct HeaderPeek {
    base::EndpointId signer;
    std::string mesh;
    Sequence sequence;                        // Of the signer in a digest, of the accused in an accusation.
    std::optional<base::EndpointId> accused;  // Absent in a digest.
    AccusationPhase phase = wire::AccusationPhase::suspected;
    std::uint64_t started_unix_ms = 0;  // Set only for a digest.
};

// Returns nothing unless the bytes are in version 1 of the format in digest.hpp. open_signed_message() gives the error.
std::optional<HeaderPeek> peek_header(base::ByteView envelope);

}  // namespace grapevine::wire
