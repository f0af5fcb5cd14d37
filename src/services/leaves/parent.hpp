#pragma once

// The side of a full member: it takes leaves, keeps their digests as contacts, and sends them its view (view.hpp) and
// the records of a closed mesh.
//
// Rules
//  1. A leaf is declined if this node is full, or refuses events after a restore. Any member can admit programs, so
//     those of other nodes get a quarter of the places. Unless it insists, it is also declined if a hub is the better
//     parent, or, beyond kSharedAbove leaves, if it belongs to an equal hub's share. The answer names other parents.
//  2. Each leaf gets the first free *turn*, and waits kReturnPerLeaf for each turn before its own after this node has
//     stopped. So the leaves return at an even rate.
//  3. A leaf is detached if it breaks the protocol, sends digests faster than its rate, or leaves more than
//     kUnsentBytesMax unread. It then attaches again, and starts afresh.
//  4. Two leaves with one key displace each other. That shows when a run of a leaf returns after another run has
//     attached. It is reported, and both are told to wait kCloneReturnAfter, which bounds their traffic.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kernel/transport/streams.hpp"
#include "services/common/credentials.hpp"
#include "services/leaves/frames.hpp"
#include "services/leaves/view.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::services::leaves {

inline constexpr std::size_t kSharedAbove = 256;  // Below it, sharing is not worth a second handshake. Our own choice.
inline constexpr base::Duration kReturnPerLeaf = std::chrono::milliseconds(4);  // A few times a handshake's CPU time.
inline constexpr std::size_t kUnsentBytesMax = 2 * wire::kMeshFrameMax;
inline constexpr telemetry::HealthCode kLeavesFull{"leaves_full"};
inline constexpr telemetry::HealthCode kLeafCloned{"leaf_cloned"};
inline constexpr base::Duration kCloneReturnAfter = std::chrono::minutes(1);

struct ParentCounters {
    GRAPEVINE_COUNTERS(taken, redirected, declined_full, declined_invalid, dropped);
};

class Parent final : public transport::StreamService {
public:
    Parent(const node::Context& context, transport::StreamTable& table, node::Attachments& attachments,
           Credentials& credentials);

    // The next page of this node's own leaves.
    [[nodiscard]] wire::FoundLeaves list(const std::optional<base::EndpointId>& after) const;
    // How long the leaf had been silent when it was detached. Zero unless that was just now.
    [[nodiscard]] base::Duration quiet_before_end(const base::EndpointId& leaf) const;
    [[nodiscard]] std::size_t size() const { return attached_.size(); }

private:
    using StreamId = transport::StreamId;
    struct Link {
        base::EndpointId leaf;
        wire::LeafFrameReader in{wire::LeafFrameReader::From::leaf};
        std::string objection{};  // Why the peer cannot be a leaf here, if its hello shows that.
        bool is_attached = false, is_declined = false;
        bool is_visiting_program = false;  // Another node has admitted it.
        std::size_t turn = 0;
    };

    [[nodiscard]] bool takes_stream(std::uint8_t tag) const override { return tag == wire::kAttachTag; }
    [[nodiscard]] bool on_incoming(StreamId id, const transport::Sender& from, std::uint8_t tag) override;
    void on_data(const quic::StreamData& event) override;
    void on_reset(const quic::StreamReset& event) override { close({event.connection, event.stream}); }
    void on_stopped(const quic::StreamStopped& event) override { close({event.connection, event.stream}); }
    void on_closed(StreamId id) override { close(id); }
    void on_deadline(base::Now now, node::Work& work) override;
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const override;
    void on_directory_changed(const directory::Effects& changes) override;
    [[nodiscard]] bool wants_to_write() const override { return view_ && view_->is_outdated(); }
    void write_more() override;
    void add_counters(std::vector<node::NamedCounter>& counters) const override;
    void check_health(telemetry::HealthBoard& board, base::TimePoint now) const override;

    [[nodiscard]] std::size_t limit() const;
    // Returns false if the frame is not allowed.
    [[nodiscard]] bool take_frame(StreamId id, Link& link, const wire::LeafFrame& frame);
    void on_attach(StreamId id, Link& link, const wire::Attach& attach);
    // Returns the answer for a leaf that should go elsewhere.
    [[nodiscard]] std::optional<wire::Declined> elsewhere_for(const Link& link, const wire::Attach& attach);
    // Notes this run of an attached leaf, and returns whether another one uses its key.
    [[nodiscard]] bool is_cloned(const base::EndpointId& leaf);
    void decline(StreamId id, Link& link, wire::Declined declined);
    void send_to_all(base::ByteView frames);
    void close(StreamId id);

    node::Context context_;
    node::Attachments& attachments_;
    const Credentials& credentials_;
    transport::Streams streams_;
    std::optional<View> view_;  // From the first leaf on.
    std::map<StreamId, Link> links_;
    std::map<base::EndpointId, StreamId> attached_;
    std::deque<std::pair<base::TimePoint, StreamId>> unattached_;  // When to close each link that has not attached.
    std::set<std::size_t> free_turns_;  // With those of the attached leaves, they leave no gap from 0 up.
    std::size_t visiting_programs_ = 0;
    std::optional<base::TimePoint> was_full_at_;
    struct Past {
        std::uint64_t started = 0, started_before = 0;  // Of the leaf's last two runs.
        base::TimePoint heard_at{}, ended_at{};         // Of its last attachment.
    };
    std::map<base::EndpointId, Past> past_;  // Cleared when it has twice node::kLeavesMax entries.
    std::optional<std::pair<base::TimePoint, std::string>> clone_;  // The last one seen: when, and its name.
    ParentCounters counters_;
};

}  // namespace grapevine::services::leaves
