#pragma once

// What the delivery service reports to the application.

#include <cstdint>
#include <variant>

#include "base/bytes.hpp"
#include "services/delivery/core/delivery_types.hpp"

namespace grapevine::services {

using DeliveryReport = std::variant<delivery::Finished, delivery::RoomAgain, delivery::Handle, delivery::HandlerLate>;

// Which side opened a named stream. Ours are identified by their message's sequence number, theirs by the handle.
enum class StreamSide : std::uint8_t { ours, theirs };
struct ByteStreamRef {
    StreamSide side = StreamSide::ours;
    std::uint64_t value = 0;
    friend auto operator<=>(const ByteStreamRef&, const ByteStreamRef&) = default;
};
struct StreamBytes {  // Counts against the peer's window until it is consumed.
    ByteStreamRef stream;
    base::Bytes data;
    bool fin = false;  // The peer has finished; `data` may be empty.
};
struct StreamRoom {  // There is room again after write() accepted only part of its data.
    ByteStreamRef stream;
};
// reset: by the peer. reset_here: by us. lost: the session ended, or the opener gave up before the stream was accepted.
enum class StreamEnding : std::uint8_t { finished, reset, reset_here, lost, leaving };
struct StreamOver {  // Exactly once for each stream that was open.
    ByteStreamRef stream;
    StreamEnding ending = StreamEnding::finished;
    std::uint32_t code = 0;  // The error code, if the stream was reset.
};
using ByteStreamEvent = std::variant<StreamBytes, StreamRoom, StreamOver>;

}  // namespace grapevine::services
