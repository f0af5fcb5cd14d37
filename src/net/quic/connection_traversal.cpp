// NAT traversal with iroh endpoints, and address discovery through relays. See traversal.hpp.

#include <algorithm>
#include <array>
#include <iterator>

#include "net/quic/connection.hpp"

namespace grapevine::quic {
namespace {

// A *knock* is a packet with a PING that is sent to another address of the server, which then takes it for a client
// migration. The zeros are padding, so that Translation (extensions.hpp) finds them in the packet. A knock is
// small, because the peer supplies the addresses, and they may belong to a third party.
constexpr std::array<std::uint8_t, 8> kKnock{1};
// A padded knock. A server may send a new address only three times the bytes received from it (RFC 9000 section 8), and
// needs 1200 bytes to validate it. Without this padding, returning to a relay takes 12 s.
constexpr std::array<std::uint8_t, 1100> kLongKnock{1};

}  // namespace

bool Connection::is_relayed(const base::SocketAddr& address) const {
    return shared_.config.is_relayed != nullptr && shared_.config.is_relayed(address);
}

// Returns the extensions that a dial offers.
std::optional<OfferedExtensions> Connection::extensions() const {
    if (purpose_ == Purpose::address_discovery) return OfferedExtensions::address_discovery;
    const auto& candidates = dialing_->candidates.left();
    const bool relayed = std::any_of(candidates.begin(), candidates.end(),
                                     [this](const auto& candidate) { return is_relayed(candidate); });
    return relayed ? std::optional(OfferedExtensions::nat_traversal) : std::nullopt;
}

// Accepts relayed addresses too, because the last packets still come through the relay after the connection has moved.
bool Connection::is_path_of_peer(const base::SocketAddr& from) const {
    return traversal_ && !steering_ && (is_relayed(from) || traversal_->is_told(from));
}

void Connection::take_news(ExtensionNews& news, base::TimePoint now) {
    if (purpose_ == Purpose::address_discovery) {
        if (news.observed) shared_.observed = news.observed;
        return;
    }
    // Synthetic relay addresses are local to this node, and are never accepted from a peer.
    std::erase_if(news.added, [this](const auto& added) { return is_relayed(added.address); });
    if (!traversal_ && !news.added.empty()) traversal_ = std::make_unique<Traversal>();
    if (traversal_) shared_.counters.dropped_peer_addresses += traversal_->learn(news, now);
}

void Connection::seek_direct_path(base::TimePoint now) {
    if (traversal_) traversal_->restart(now);
}

void Connection::follow_to_direct_path(const base::SocketAddr& from) {
    if (!traversal_ || steering_ || !is_relayed(remote_) || !traversal_->is_told(from)) return;
    traversal_->stop();
    settle_on(from);
    ping_wanted_ = true;  // Makes the server migrate immediately.
}

void Connection::traverse(PacketBatch& batch, ngtcp2_tstamp ts, base::TimePoint now) {
    if (!traversal_) return;
    if (steering_ || !is_relayed(remote_)) return traversal_->stop();
    traversal_->resume(now);
    if (traversal_->may_reach_out(now)) {
        ngtcp2_conn_info info{};
        ngtcp2_conn_get_conn_info(conn_, &info);
        const auto round_trip = base::Duration(static_cast<base::Duration::rep>(info.smoothed_rtt));
        const base::Bytes frames = reach_out_frames(traversal_->next_round(), shared_.own_addresses);
        const Written written = frames.empty() ? Written::yes : write_frames(batch, frames, {&remote_, 1}, ts);
        if (written == Written::yes)
            traversal_->begin_round(round_trip, now);
        else
            written == Written::not_now ? traversal_->wait(now) : traversal_->give_up();
    }
    if (traversal_->may_knock(now)) {
        const Written written = write_frames(batch, kKnock, traversal_->addresses(), ts);
        if (written == Written::yes)
            traversal_->knocked();
        else
            written == Written::not_now ? traversal_->wait(now) : traversal_->give_up();
    }
}

void Connection::knock_at_relays(PacketBatch& batch, ngtcp2_tstamp ts) {
    if (!traversal_) return;
    std::vector<base::SocketAddr> relays;
    std::copy_if(also_.begin(), also_.end(), std::back_inserter(relays),
                 [this](const auto& address) { return is_relayed(address); });
    if (!relays.empty()) write_frames(batch, kLongKnock, relays, ts);
}

// Sends the frames in a packet of their own, without retransmission. Returns not_now if pacing or congestion control
// forbids it, and never if the peer does not accept DATAGRAM frames, in which they are wrapped.
Connection::Written Connection::write_frames(PacketBatch& batch, base::ByteView frames,
                                             std::span<const base::SocketAddr> to, ngtcp2_tstamp ts) {
    const std::span<std::uint8_t> room = batch.room();
    ngtcp2_path_storage path;
    ngtcp2_path_storage_zero(&path);
    ngtcp2_pkt_info info{};
    int accepted = 0;
    const ngtcp2_vec vector{const_cast<std::uint8_t*>(frames.data()), frames.size()};  // Only read.
    const Translation translation(frames);
    const ngtcp2_ssize bytes =
        ngtcp2_conn_writev_datagram(conn_, &path.path, &info, room.data(), room.size(), &accepted,
                                    NGTCP2_WRITE_DATAGRAM_FLAG_NONE, 0, &vector, 1, ts);
    if (bytes <= 0) return bytes == 0 ? Written::not_now : Written::never;
    Destination where;
    fill_destination(where, path.path, info.ecn);
    if (accepted != 0) {
        where.count = 0;
        for (const base::SocketAddr& address : to)
            where.add(address);
    }
    bytes_sent_ += static_cast<std::size_t>(bytes) * where.count;
    batch.commit(static_cast<std::size_t>(bytes), where);
    return accepted != 0 ? Written::yes : Written::not_now;
}

}  // namespace grapevine::quic
