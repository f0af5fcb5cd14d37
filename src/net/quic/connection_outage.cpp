// Keeps a connection with isolated streams alive through a network outage.
//
// QUIC would end it after its idle timeout. A longer timeout is not enough. Retransmissions back off exponentially, so
// recovery could take as long as the outage did, and the first acknowledgement would give an RTT sample of a minute.
//
// So a connection whose peer does not answer is *suspended*: ngtcp2's clock stops, and only one echo (echoes.hpp) a
// second is sent. An answer or a packet resumes it. To ngtcp2, the outage appears to have lasted kNoAckTimeout.

#include "net/quic/connection.hpp"

namespace grapevine::quic {
namespace {

constexpr base::Duration kOutageProbeEvery = std::chrono::seconds(1);

}  // namespace

Armed Connection::suspension_due() const {
    if (!has_isolated_streams() || !waiting_since_ || last_received_ > *waiting_since_) return std::nullopt;
    return *waiting_since_ + std::max(kNoAckTimeout, kStalledAfter * probe_timeout());
}

bool Connection::waits_out_outage(base::TimePoint now) {
    if (const Armed due = suspension_due(); !suspended_until_ && (!due || now < *due)) return false;
    if (!outage_ends_) outage_ends_ = now + shared_.config.outage_max;
    if (now >= *outage_ends_) {
        close(CloseCause::idle_timeout, 0, "the outage lasted too long", now);
        return true;
    }
    suspended_until_ = now + std::max(kOutageProbeEvery, probe_timeout());
    echo_wanted_ = echoes() != nullptr;
    shared_.events.push(PeerQuiet{ref_, true});
    return true;
}

void Connection::resume(base::TimePoint now) {
    if (!suspended_until_) return;
    stamp(now);
    suspended_until_.reset();
    stuck_since_.reset();
    unacknowledged_since_.reset();
    waiting_since_ = acknowledged_at_ = now;
    is_resumed_ = true;
    request_write();
}

}  // namespace grapevine::quic
