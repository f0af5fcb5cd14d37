#pragma once

// The side of a leaf: it attaches to one parent, keeps that up to date with its own digest, and passes what the parent
// sends to the kernel. On a full member it does nothing.
//
// Rules
//  1. The kernel proposes parents when a full member would try to join through them: seeds and remembered members,
//     each with its backoff. They are dialled in that order, kDialStagger apart, and the first that answers is asked.
//  2. The parent of the previous run comes first, and so do those that a declining parent names.
//  3. After a parent has declined, the leaf insists until it is attached. So two parents cannot send it back and forth.
//     A program that uses its host's node always insists.
//  4. The leaf waits for its turn (parent.hpp) when its parent has stopped, and as long again before it repeats a dial
//     that has failed. Otherwise a fleet would gather during a reboot, and overrun the hub afterwards.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "kernel/transport/streams.hpp"
#include "services/leaves/frames.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::services::leaves {

// Longer than most handshakes on a mobile network, because each needless one costs some kilobytes.
inline constexpr base::Duration kDialStagger = std::chrono::seconds(1);
inline constexpr base::Duration kReturnAfterMax = std::chrono::seconds(70);  // More than an honest parent asks for.
inline constexpr telemetry::HealthCode kLeafDeclined{"leaf_declined"};

struct UplinkCounters {
    GRAPEVINE_COUNTERS(attachments, attempts_failed, parents_lost);
};

class Uplink final : public transport::StreamService {
public:
    Uplink(const node::Context& context, transport::StreamTable& table, node::Attachments& attachments)
        : context_(context), attachments_(attachments), streams_(table, *this) {}

    // Which parent has declined since the last attachment, and why. Empty if none has.
    [[nodiscard]] const std::string& refusal() const { return refusal_; }

private:
    using StreamId = transport::StreamId;
    struct Link {
        base::EndpointId parent;
        StreamId stream;
        base::Bytes digest;                          // As last sent.
        std::optional<base::TimePoint> answer_by{};  // Set until the parent has answered.
        wire::LeafFrameReader in{wire::LeafFrameReader::From::parent};
    };

    void on_start() override;
    void on_join_wanted(const base::EndpointId& peer) override;
    void on_deadline(base::Now now, node::Work& work) override;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const override;
    void on_directory_changed(const directory::Effects& changes) override;
    void add_counters(std::vector<node::NamedCounter>& counters) const override;
    void check_health(telemetry::HealthBoard& board, base::TimePoint now) const override;
    [[nodiscard]] bool takes_stream(std::uint8_t /*tag*/) const override { return false; }
    void on_session_up(const transport::SessionUp& session) override;
    void on_session_down(const transport::SessionDown& session) override;
    void on_data(const quic::StreamData& event) override;
    void on_reset(const quic::StreamReset& event) override { on_ended({event.connection, event.stream}); }
    void on_stopped(const quic::StreamStopped& event) override { on_ended({event.connection, event.stream}); }

    [[nodiscard]] const base::Bytes& own_digest() const;
    [[nodiscard]] base::TimePoint dial_time_of(const base::EndpointId& peer) const;
    void dial_next();
    void ask(const base::EndpointId& peer, quic::ConnectionRef connection);
    void take_frame(wire::LeafFrame& frame);
    void on_attached(const wire::Attached& attached);
    void on_declined(const wire::Declined& declined);
    void on_ended(StreamId id);
    void close(const std::string& reason);

    node::Context context_;
    node::Attachments& attachments_;
    transport::Streams streams_;
    std::deque<base::EndpointId> proposed_;  // Bounded by the seeds and the remembered members.
    std::set<base::EndpointId> dialled_;
    base::TimePoint dial_at_{};      // No dial begins earlier while another is under way.
    base::Duration return_after_{};  // As the last parent has said.
    base::TimePoint return_at_{};
    std::map<base::EndpointId, base::TimePoint> again_at_;  // For each failed dial since the last attachment.
    std::optional<Link> link_;
    std::string refusal_;
    std::optional<base::TimePoint> declined_since_;
    UplinkCounters counters_;
};

}  // namespace grapevine::services::leaves
