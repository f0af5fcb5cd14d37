#pragma once

// Moves a connection that we dialled through a relay to a direct path, if the server is an iroh endpoint. This is n0's
// NAT traversal, with the frames of extensions.hpp.
//
// Rules
//  1. The server sends its addresses over the relay, and we send ours (REACH_OUT). It probes them, which opens its NAT.
//     A round trip later we send a PING to all its addresses, which opens ours.
//  2. The client migrates the connection (RFC 9000 section 9), and the server follows. We migrate when an authentic
//     packet comes from an IP address that the server has named. The port may differ behind a symmetric NAT.
//  3. There are up to kRoundsMax rounds, with exponential backoff. They start over when either side's addresses change
//     or the direct path is lost. Each may cost a lost PING.
//  4. The server's addresses are unverified, and may belong to a third party. So rounds are always at least kGap apart,
//     and kLongGap after the first kQuickRounds.
//  5. If the server does not support these frames, the connection stays on the relay.

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/socket_addr.hpp"
#include "base/time.hpp"
#include "net/quic/extensions.hpp"

namespace grapevine::quic {

class Traversal {
public:
    static constexpr int kRoundsMax = 4;
    static constexpr base::Duration kRoundFirst = base::Duration(std::chrono::seconds(1));
    // Extra wait before a knock, beyond one round trip.
    static constexpr base::Duration kGrace = base::Duration(std::chrono::milliseconds(20));
    static constexpr base::Duration kReturn = base::Duration(std::chrono::seconds(5));  // Wait after a path fails.
    static constexpr base::Duration kGap = base::Duration(std::chrono::milliseconds(50));
    static constexpr base::Duration kLongGap = base::Duration(std::chrono::seconds(5));
    static constexpr std::uint64_t kQuickRounds = 16;
    static constexpr base::Duration kPause = base::Duration(std::chrono::milliseconds(5));

    // Applies the server's address updates. Returns the number of addresses refused because of kPeerAddressesMax.
    std::size_t learn(const ExtensionNews& news, base::TimePoint now) {
        std::size_t refused = 0;
        for (const std::uint64_t sequence : news.removed)
            addresses_.erase(sequence);
        for (const auto& [sequence, address] : news.added) {
            if (address.is_unspecified() || address.port == 0 || address.is_multicast()) continue;
            if (addresses_.size() >= kPeerAddressesMax && !addresses_.contains(sequence))
                ++refused;
            else if (addresses_[sequence] != address) {
                addresses_[sequence] = address;
                restart(now);
            }
        }
        return refused;
    }
    void restart(base::TimePoint now) {
        if (addresses_.empty() || is_refused_) return;
        rounds_ = 0;
        reach_out_at_ = std::max(now, not_before_);
        knock_at_.reset();
    }
    // Called when the connection has a direct path.
    void stop() {
        has_moved_ = true;
        reach_out_at_.reset();
        knock_at_.reset();
    }
    // Called while the connection is relayed. Restarts traversal if it had a direct path before.
    void resume(base::TimePoint now) {
        if (std::exchange(has_moved_, false)) restart(now + kReturn);
    }
    void give_up() {
        is_refused_ = true;
        reach_out_at_.reset();
        knock_at_.reset();
    }

    [[nodiscard]] bool may_reach_out(base::TimePoint now) const { return reach_out_at_ && *reach_out_at_ <= now; }
    [[nodiscard]] std::uint64_t next_round() const { return round_ + 1; }
    void begin_round(base::Duration round_trip, base::TimePoint now) {
        not_before_ = now + (++round_ <= kQuickRounds ? kGap : kLongGap);
        knock_at_ = now + round_trip + kGrace;
        reach_out_at_.reset();
        if (++rounds_ < kRoundsMax) reach_out_at_ = *knock_at_ + kRoundFirst * (1 << (rounds_ - 1));
    }
    // Postpones the due steps by kPause, because their packets could not be sent.
    void wait(base::TimePoint now) {
        for (auto* at : {&reach_out_at_, &knock_at_})
            if (*at && **at <= now) *at = now + kPause;
    }
    [[nodiscard]] bool may_knock(base::TimePoint now) const { return knock_at_ && *knock_at_ <= now; }
    void knocked() { knock_at_.reset(); }

    [[nodiscard]] bool is_told(const base::SocketAddr& from) const {
        return std::any_of(addresses_.begin(), addresses_.end(), [&](const auto& told) {
            return told.second.family == from.family && told.second.ip == from.ip;
        });
    }
    [[nodiscard]] std::vector<base::SocketAddr> addresses() const {
        std::vector<base::SocketAddr> all;
        for (const auto& [sequence, address] : addresses_)
            all.push_back(address);
        return all;
    }
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const {
        return base::earliest(reach_out_at_, knock_at_);
    }

private:
    std::map<std::uint64_t, base::SocketAddr> addresses_;  // By the server's sequence number.
    std::uint64_t round_ = 0;
    int rounds_ = 0;  // Since restart().
    base::TimePoint not_before_{};
    bool has_moved_ = false;
    bool is_refused_ = false;
    std::optional<base::TimePoint> reach_out_at_;
    std::optional<base::TimePoint> knock_at_;
};

}  // namespace grapevine::quic
