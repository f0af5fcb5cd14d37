#pragma once

// Dials several candidate addresses at once, as iroh does.
//
// Rules
// - Until one answers, each packet goes to every remaining candidate that dial_budget.hpp allows. So the fastest wins
//   without a timer, and every NAT on the way is opened. The duplicates have the same connection id, so the server sees
//   one connection.
// - The winner is the source of the ServerHello, and TLS then proves its identity. Packets from other addresses are
//   ignored from then on.
// - A winner with the wrong key is struck off, and the dial restarts with the rest. The same private address exists in
//   many networks.
// - A new candidate restarts an unanswered dial, because the next retransmission could be seconds away.

#include <algorithm>
#include <cstddef>
#include <vector>

#include "base/socket_addr.hpp"

namespace grapevine::quic {

inline constexpr std::size_t kCandidatesMax = 16;  // Addresses per dial. Each is sent the first handshake packets.

class Candidates {
public:
    Candidates() = default;
    // Duplicates are left out; the order stays.
    explicit Candidates(const std::vector<base::SocketAddr>& addresses) { static_cast<void>(add(addresses)); }
    // Returns true if any address was new. An address that was struck off is not added again.
    bool add(const std::vector<base::SocketAddr>& addresses) {
        const std::size_t before = all_.size();
        for (const base::SocketAddr& address : addresses) {
            const bool known = std::find(all_.begin(), all_.end(), address) != all_.end();
            if (known || all_.size() >= kCandidatesMax) continue;
            all_.push_back(address);
            left_.push_back(address);
        }
        return all_.size() > before;
    }
    bool strike(const base::SocketAddr& address) { return std::erase(left_, address) > 0; }
    [[nodiscard]] const std::vector<base::SocketAddr>& left() const { return left_; }
    [[nodiscard]] bool empty() const { return left_.empty(); }

private:
    std::vector<base::SocketAddr> all_;
    std::vector<base::SocketAddr> left_;
};

}  // namespace grapevine::quic
