#pragma once

// The health issue `cannot_send`: the kernel has refused datagrams and taken none for kRefusedFor. A single refusal is
// no fault, since peers announce addresses to which this machine has no route. Nor is it one while the node has a
// neighbour, which it then reaches through a relay.

#include <cstdint>
#include <optional>

#include "base/time.hpp"
#include "platform/net/udp_socket.hpp"
#include "telemetry/health.hpp"

namespace grapevine::io {

class SendHealth {
public:
    static constexpr base::Duration kRefusedFor = std::chrono::seconds(3);

    // Call for each socket before each judge().
    void add(const UdpSocket& socket);
    void judge(bool has_neighbor, telemetry::HealthBoard& board, base::TimePoint now);

private:
    struct Sum {
        std::uint64_t sent = 0, refused = 0;
    };
    Sum sum_, before_;
    int error_ = 0;  // The send errno of the first socket that has one.
    std::optional<base::TimePoint> refused_since_;
};

}  // namespace grapevine::io
