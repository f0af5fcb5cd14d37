#include "net/quic/packet_batch.hpp"

#include <algorithm>
#include <cstring>

#include "base/assert.hpp"

namespace grapevine::quic {

void Destination::add(const base::SocketAddr& remote) {
    if (count < remotes.size()) remotes[count++] = remote;
}

std::span<std::uint8_t> PacketBatch::room() {
    return {buffer_.data() + used_, kPacketBytesMax};
}

void PacketBatch::commit(std::size_t bytes, const Destination& destination) {
    GRAPEVINE_ASSERT(bytes > 0 && bytes <= kPacketBytesMax, "a packet of impossible size");
    const std::uint8_t* packet = buffer_.data() + used_;
    const bool fits = packets_ == 0 || (destination == destination_ && bytes <= segment_ &&
                                        packets_ < kBatchPacketsMax && used_ + bytes <= kBatchBytesMax);
    if (!fits) {
        send();
        std::memmove(buffer_.data(), packet, bytes);
    }
    if (packets_ == 0) {
        segment_ = bytes;
        destination_ = destination;
    }
    used_ += bytes;
    ++packets_;
    if (bytes < segment_) send();
}

void PacketBatch::add(base::ByteView packet, const Destination& destination) {
    std::copy(packet.begin(), packet.end(), room().begin());
    commit(packet.size(), destination);
}

void PacketBatch::send() {
    if (packets_ == 0) return;
    const base::ByteView payload(buffer_.data(), used_);
    for (const base::SocketAddr& remote : destination_.all()) {
        const std::size_t segment = packets_ > 1 ? segment_ : 0;
        sink_(Transmit{destination_.local, remote, destination_.ecn, payload, segment});
        counters_.datagrams_sent += packets_;
        counters_.bytes_sent += used_;
    }
    used_ = 0;
    packets_ = 0;
}

}  // namespace grapevine::quic
