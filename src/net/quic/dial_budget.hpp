#pragma once

// Limits what dials send to addresses that have not answered. An Initial has 1,200 bytes and is retransmitted, so a
// peer that can make this node dial could otherwise flood a third party. The numbers are in base/strangers.hpp.
//
// Rules
//  1. An address that the user gave, or that has worked before, has no limit.
//  2. In each network, one unverified address gets a packet and one retransmission.
//  3. Each host has one budget for all dials. Until this endpoint has completed a handshake with the host, every packet
//     is charged to it. Afterwards those two packets are free, and further ones are allowed and charged.

#include <set>
#include <span>
#include <vector>

#include "base/strangers.hpp"
#include "net/quic/quic_types.hpp"

namespace grapevine::quic {

class DialBudget {
public:
    struct Target {
        base::SocketAddr address;
        Trust trust = Trust::given;
    };

    // Returns the targets that may get a dial's next packet. `unverified_sent` is per-dial state: the destination
    // network of each packet sent to an unverified address.
    std::vector<base::SocketAddr> choose(std::span<const Target> targets,
                                         std::vector<base::SocketAddr>& unverified_sent, base::TimePoint now);
    // Call when a handshake has completed with a peer at this address.
    void on_answered(const base::SocketAddr& address);

private:
    base::SourceBudget packets_{base::strangers::kDialPackets};
    std::set<base::SocketAddr> answered_;  // Hosts that have answered. Cleared beyond kSourcesMax.
};

}  // namespace grapevine::quic
