#pragma once

// Raises the health issue `cannot_send` when the kernel has refused every datagram for kRefusedFor. A single refusal is
// normal, since peers announce unroutable addresses. The issue is not raised while the node has a neighbour, which it
// then reaches through a relay.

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
