#pragma once

// A connection in the closing or draining state (RFC 9000 section 10.2). Only its connection ids and its last packets
// (due acknowledgements and CONNECTION_CLOSE) are kept, for three PTO.
//
// These packets are repeated in answer to the 1st, 2nd, 4th, 8th ... incoming packet, so that two closing ends cannot
// keep each other going. Beyond kClosedConnectionsMax the oldest is dropped, and its late packets are treated as
// unknown.

#include <cstdint>
#include <map>

#include "net/quic/connection.hpp"

namespace grapevine::quic {

inline constexpr std::size_t kClosedConnectionsMax = 1024;

struct ClosedConnection {
    CidOwner cids;
    Armed armed;
    std::vector<base::Bytes> packets;  // See Ending::packets.
    Destination destination;
    std::uint64_t received = 0;
    bool send_wanted = false;
    bool dirty = false;

    void on_packet() {
        ++received;
        const bool power_of_two = (received & (received - 1)) == 0;
        send_wanted = send_wanted || (power_of_two && !packets.empty());
    }
};

}  // namespace grapevine::quic
