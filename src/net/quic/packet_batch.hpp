#pragma once

// Collects packets for one destination into a batch for UDP GSO.
//
// A batch has up to 64 packets and 65,507 bytes, which are Linux's limits. All packets have the same size, except that
// the last may be shorter. A packet that does not fit starts the next batch.

#include <algorithm>
#include <array>
#include <cstddef>
#include <functional>
#include <span>

#include "base/socket_addr.hpp"
#include "net/quic/dial.hpp"
#include "net/quic/quic_types.hpp"

namespace grapevine::quic {

inline constexpr std::size_t kBatchPacketsMax = 64;
inline constexpr std::size_t kBatchBytesMax = 65507;
// The largest packet that we write: 1500 bytes less the IPv6 and UDP headers. iroh's MTU discovery has the same bound.
inline constexpr std::size_t kPacketBytesMax = 1452;

// Where a packet goes. A dial that does not yet know which address answers sends the same packet to several remotes.
struct Destination {
    base::SocketAddr local;
    std::array<base::SocketAddr, kCandidatesMax> remotes;
    std::size_t count = 0;
    Ecn ecn = Ecn::not_ect;

    void add(const base::SocketAddr& remote);  // At most kCandidatesMax; more are ignored.
    [[nodiscard]] std::span<const base::SocketAddr> all() const { return {remotes.data(), count}; }
    friend bool operator==(const Destination& a, const Destination& b) {
        const auto x = a.all(), y = b.all();
        return a.local == b.local && a.ecn == b.ecn && std::equal(x.begin(), x.end(), y.begin(), y.end());
    }
};

// Takes 66 KiB. Put it on the stack, so that all endpoints of a thread reuse the same cached memory.
class PacketBatch {
public:
    PacketBatch(const std::function<void(const Transmit&)>& sink, Counters& counters)
        : sink_(sink), counters_(counters) {}

    // Returns a buffer for one packet. It is valid until the next call.
    [[nodiscard]] std::span<std::uint8_t> room();
    // Adds the first `bytes` of room() to the batch, as a packet for `destination`.
    void commit(std::size_t bytes, const Destination& destination);
    // Copies a finished packet into the batch.
    void add(base::ByteView packet, const Destination& destination);
    // Sends what is collected.
    void send();

private:
    const std::function<void(const Transmit&)>& sink_;
    Counters& counters_;
    std::size_t used_ = 0;
    std::size_t segment_ = 0;
    std::size_t packets_ = 0;
    Destination destination_;
    // Uninitialized. Has room for the packet under construction after a full batch.
    std::array<std::uint8_t, kBatchBytesMax + kPacketBytesMax> buffer_;
};

}  // namespace grapevine::quic
