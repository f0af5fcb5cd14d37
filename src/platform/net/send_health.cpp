#include "platform/net/send_health.hpp"

#include <utility>

#include "telemetry/health_codes.hpp"

namespace grapevine::io {

void SendHealth::add(const UdpSocket& socket) {
    sum_.sent += socket.counters().datagrams_sent;
    sum_.refused += socket.counters().dropped_unreachable;
    if (error_ == 0) error_ = socket.send_error();
}

void SendHealth::judge(bool has_neighbor, telemetry::HealthBoard& board, base::TimePoint now) {
    const Sum before = std::exchange(before_, std::exchange(sum_, {}));
    const int error = std::exchange(error_, 0);
    if (has_neighbor || before_.sent > before.sent) {
        if (std::exchange(refused_since_, std::nullopt)) board.clear(telemetry::kCannotSend);
        return;
    }
    if (!refused_since_ && before_.refused > before.refused) refused_since_ = now;
    if (!refused_since_ || now - *refused_since_ < kRefusedFor) return;
    board.raise(telemetry::kCannotSend, {},
                "this machine refuses to send the node's datagrams (" + errno_text(error) +
                    "): check its firewall, its routes, and that it has the address of --bind",
                *refused_since_);
}

}  // namespace grapevine::io
