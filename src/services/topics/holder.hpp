#pragma once

// Serves this node's logs to readers (services/topics/wire/event_frames.hpp). holder.cpp handles links and listings,
// holder_reads.cpp sends the batches, and holder_last.cpp the last one of each topic.
//
// Rules
//  1. A reader needs the right to all of its patterns, and learns only of logs and topics that match them.
//  2. A new log, epoch or revision is listed at once. The growth of one that the reader does not read here is listed
//     every kListEvery.
//  3. Batches are sent only while the link has room, so a slow reader costs its place in the log and one buffer. The
//     tenants of one link take turns, each with up to kReadBytes.
//  4. A damaged record is skipped, and the store checks its segment. The reader sees the hole, and asks other holders.
//  5. A reader that has parked is woken when one of its tenants changes (sleepers.hpp).
//  6. When the node leaves, each subscriber is asked to say when it has everything (hand_over.hpp).
//  7. Directories have no leaves, and leaves have no directory. So a parent *refers* its readers to its leaves, and its
//     leaves to the other holders, unless it keeps all of the reader's topics itself (holder_referrals.cpp). Even
//     then, keepers are referred to a leaf that waits for more than one copy, or of which the parent does not take all
//     topics. If it has no room for a leaf's events, all readers are referred.
//  8. A link begins with this node's ticket, and ends when its grants for topics change. The reader's copy may be old:
//     gossip takes time, and nothing updates the digest of a leaf or of another mesh's node. Such a reader does not
//     believe the ticket, but tries again until it has that from the directory, the leaf's parent or a gateway.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "services/topics/block_cache.hpp"
#include "services/topics/links.hpp"
#include "services/topics/peer_gaps.hpp"
#include "services/topics/publisher.hpp"
#include "services/topics/sleepers.hpp"
#include "services/topics/store.hpp"

namespace grapevine::services::topics {

inline constexpr std::size_t kReadersMax = 2048;  // Reader links, in total and per peer. More are refused.
inline constexpr std::size_t kReadersOfPeerMax = 256;
inline constexpr std::size_t kReadsMax = 4 * kLogsMax;  // Reads on all links. A link that asks for more is refused.
inline constexpr std::size_t kReadBytes = 256U << 10U;
inline constexpr base::Duration kListEvery = std::chrono::seconds(5);
// Timeout for the first frame, and for closing.
inline constexpr base::Duration kLinkTalkMax = std::chrono::seconds(10);

// Checks that the rights reported by `has` allow `role`. The right to keep topics includes inspecting them.
base::Status may_read(wire::ReaderRole role, const auto& has) {
    if (role == wire::ReaderRole::inspector && has(wire::TopicRight::keep)) return {};
    return has(role == wire::ReaderRole::keeper ? wire::TopicRight::keep : wire::TopicRight::subscribe);
}

class Holder final : public Acceptor {
public:
    struct Parts {  // All of these must outlive the holder.
        const Config& config;
        Port& port;
        Links& links;
        Store& store;
        StateFile& state;
        Publisher& publisher;
        const PeerGaps& peer_gaps;
        Counters& counters;
    };
    class Listener {
    public:
        // A holder has sent a Wake.
        virtual void on_wake(const base::EndpointId& holder) = 0;
        // A keeper with the right to keep `patterns` has opened a link.
        virtual void on_keeper_link(const base::EndpointId& keeper, const wire::Patterns& patterns) = 0;
        // A keeper has confirmed a log of this node, or has taken that back.
        virtual void on_kept() = 0;
        // The keeper now has all of this node's copies for `patterns`.
        virtual void on_taken_over(const base::EndpointId& keeper, const wire::Patterns& patterns) = 0;
        // The link has begun with a frame of consumer groups. The listener must take it over or close it.
        virtual void on_group_link(LinkId link, const base::EndpointId& peer, wire::LogFrame first) = 0;
        [[nodiscard]] virtual std::vector<base::EndpointId> away_keepers(const wire::Patterns& patterns) const = 0;

    protected:
        ~Listener() = default;
    };
    Holder(const Parts& parts, const base::EndpointId& self, SubmitOp submit, Listener& listener);

    // `lazy`: the log has grown. `idle`: it has shrunk, so no reader needs waking.
    enum class Urgency : std::uint8_t { idle, lazy, now };
    void on_changed(const wire::LogId& log, Urgency urgency);
    // Continues the reads that wait for the log's TopicIndex.
    void on_indexed(const wire::LogId& log);
    void on_own_grants_changed();
    // The peer may have a new ticket, or be reachable again.
    void on_peer_changed(const base::EndpointId& peer);
    void on_peer_left(const base::EndpointId& peer) { sleepers_.forget(peer); }
    enum class Audience : std::uint8_t { all, own_leaves };
    // A holder without holdings is withdrawn.
    void refer_to(const HolderInfo& holder, Audience audience);
    // Records how much of a log this keeper takes at present. It matters only if the publisher is a leaf of this node.
    void set_taken(const wire::LogId& log, Cover taken);
    void on_disk(DiskResult& result);

    void announce_leaving();
    [[nodiscard]] bool has_link_from(const base::EndpointId& peer) const;
    [[nodiscard]] bool has_subscriber_behind(const wire::LogId& log) const;
    [[nodiscard]] bool is_waking() const { return sleepers_.is_waking(); }

    [[nodiscard]] bool has_work() const {
        return store_.loaded() && (!active_.empty() || (!held_back_.empty() && has_buffer()));
    }
    void run();
    void on_deadline();
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const {
        return base::earliest(deadline_, sleepers_.next_deadline());
    }
    [[nodiscard]] std::size_t readers() const { return readers_.size(); }

private:
    struct Read {
        wire::LogId log;
        wire::Position at{}, until = wire::kBeyondAll;
        wire::Position sent{};    // The end of the last batch. It is behind `at` after damage.
        bool is_seeking = false;  // Seeking the start given by the next two fields.
        std::uint64_t published_before_ms = 0, stored_before_ms = 0;
        base::Bytes proof{};
        std::optional<wire::Position> last_after{};  // For wire::ReadLast: the end of the last batch that was sent.
        bool has_start = false;                      // Seeking is over, and `sent` is the start.
        std::uint64_t ticket_sum = 0;                // Checksum of the last ticket sent.
        std::uint64_t segment = 0;                   // This and the next field locate `at` on disk.
        std::uint64_t file_at = 0;
        std::size_t bytes_needed = 0;  // Bytes needed to read the record there.
        std::optional<wire::Span> skipped{};
        bool is_queued = false;
        bool owes_end = true;
        bool is_after_damage = false;  // After damage, an apparent record may be part of a payload.
    };
    struct Records {
        base::ByteView data;
        std::uint64_t file_left = 0;
        wire::Span span;  // The events served from this file.
    };
    enum class Sent : std::uint8_t { data, span, read_ended };
    struct Fetch {
        std::uint64_t op = 0, read = 0;
        std::string path;
        std::uint64_t size = 0, at = 0;
        LogFile file{};
    };
    struct Reader {
        base::EndpointId peer;
        std::optional<wire::OpenLogs> open{};
        std::optional<base::TimePoint> close_at{}, list_at{}, retry_at{};
        std::set<wire::LogId> listed{}, changed{};
        std::set<wire::LogId> to_list{};
        std::set<base::EndpointId> to_refer{};
        std::optional<std::uint64_t> survey{};  // A survey to answer once everything is listed.
        std::map<std::uint64_t, Read> reads{};
        std::map<wire::LogId, std::uint64_t> read_of{};
        std::map<std::string, std::deque<std::uint64_t>> queues{};  // Queued reads, by tenant.
        std::string last_tenant{};
        std::optional<Fetch> fetch{};
        bool has_skipped = false;  // A read has skipped events since the last listing.
        bool knows_of_leaving = false, has_all = false;
    };

    [[nodiscard]] bool on_incoming(LinkId link, const base::EndpointId& peer) override;
    void on_ready(LinkId link) override { active_.insert(link); }
    void on_closed(LinkId link, const LinkEnd& end) override;

    [[nodiscard]] bool has_buffer() const { return links_.buffered() + fetched_bytes_ < kLinksBufferedMax; }
    void serve(LinkId link, Reader& reader);
    base::Status on_frame(LinkId link, Reader& reader, wire::LogFrame& frame);
    base::Status on_open(LinkId link, Reader& reader, wire::OpenLogs open);
    base::Status check_rights(const Reader& reader);
    [[nodiscard]] bool is_other_subscriber(const Reader& reader) const;
    [[nodiscard]] bool owes_leaving(const Reader& reader) const;
    void send_leaving(LinkId link, Reader& reader);
    void on_park(LinkId link, Reader& reader);
    void finish(LinkId link, Reader& reader, const wire::LogFrame& last);
    void refuse(LinkId link, Reader& reader, const base::Error& error);
    [[nodiscard]] bool is_for(const Reader& reader, const wire::LogId& log) const;
    [[nodiscard]] bool wants_retired(const Reader& reader, const Log& log) const;
    // How much of the reader's patterns this node's copy of the log covers.
    [[nodiscard]] Cover cover_of(const Reader& reader, const Log& log) const;
    struct Referral {
        wire::HolderListed listed;
        Audience audience = Audience::all;
        bool wants_all_keepers = false;
        std::map<std::string, Cover> untaken{};  // The tenants of which this keeper takes less than all.

        [[nodiscard]] bool is_for_all_keepers() const { return wants_all_keepers || !untaken.empty(); }
        friend bool operator==(const Referral&, const Referral&) = default;
    };
    [[nodiscard]] bool keeps_all(const wire::Patterns& patterns) const;
    [[nodiscard]] bool is_for(const Reader& reader, const Referral& referral) const;
    void queue_referrals(Reader& reader);
    void announce(const Referral& before, const Referral& after);
    void send_referral(LinkId link, Reader& reader);
    void list(LinkId link, Reader& reader, const Log& log);
    void describe(LinkId link, const Reader& inspector, const Log& log);
    void wait_until(std::optional<base::TimePoint>& timer, base::Duration wait);

    // holder_reads.cpp
    [[nodiscard]] bool is_before_start(const Read& read, std::uint64_t stored_ms, std::uint64_t published_ms) const;
    [[nodiscard]] std::uint64_t age_from_now(LinkId link, std::uint64_t older_than_ms) const;
    void begin_seeking(Read& read, const wire::ReadStart& start);
    base::Status on_read(Reader& reader, const wire::ReadLog& asked);
    void end_read(Reader& reader, std::uint64_t number);
    static void enqueue(Reader& reader, std::uint64_t number);
    void send_next(LinkId link, Reader& reader);
    void fetch(LinkId link, Reader& reader, std::uint64_t number, const Segment& segment);
    void submit_fetch(LinkId link, Reader& reader, Fetch fetch);
    void on_fetched(LinkId link, Reader& reader, const Fetch& fetched, DiskResult& result);
    // `data` comes from the segment with the read's next event. `file_left` is the number of bytes from the start of
    // `data` to the end of the file.
    Sent send_block(LinkId link, Reader& reader, std::uint64_t number, base::ByteView data, std::uint64_t file_left);
    Sent send_records(LinkId link, Reader& reader, std::uint64_t number, Records records);
    void send_ticket(LinkId link, std::uint64_t number, Read& read, base::ByteView ticket);
    // Returns false if the read has ended.
    bool send_batch(LinkId link, Reader& reader, std::uint64_t number, const wire::Batch& batch,
                    std::uint64_t stored_ms);
    void send_skipped(LinkId link, std::uint64_t number, Read& read);
    void send_end(LinkId link, Reader& reader, std::uint64_t number, wire::Position end);
    void send_begin(LinkId link, Reader& reader, std::uint64_t number);
    void on_damage(Read& read);

    // holder_last.cpp
    base::Status on_read_last(Reader& reader, const wire::ReadLast& asked);
    [[nodiscard]] static wire::Position last_until(const Read& read, const Log& log);
    void send_last(LinkId link, Reader& reader, std::uint64_t number);
    void on_last_fetched(LinkId link, Reader& reader, const Fetch& fetched, const DiskResult& result);
    void fetch_retained(LinkId link, Reader& reader, std::uint64_t number, const Log& log);
    void send_retained(LinkId link, Reader& reader, std::uint64_t number, base::ByteView file);
    void send_last_batch(LinkId link, Reader& reader, std::uint64_t number, const TopicIndex::Entry& entry,
                         const wire::Batch& batch);

    const Config& config_;
    Port& port_;
    Links& links_;
    Store& store_;
    StateFile& state_;
    Publisher& publisher_;
    const PeerGaps& peer_gaps_;
    Counters& counters_;
    base::EndpointId self_;
    SubmitOp submit_;
    Listener& listener_;
    Sleepers sleepers_;
    std::map<base::EndpointId, Referral> referrals_;  // Bounded by the directory and the leaves.
    std::map<LinkId, Reader> readers_;
    std::set<LinkId> active_;
    std::map<std::uint64_t, std::pair<LinkId, std::uint64_t>> fetches_;  // Link and size, by disk operation.
    std::uint64_t fetched_bytes_ = 0;
    BlockCache cache_;
    std::optional<base::TimePoint> clear_cache_at_;
    std::set<LinkId> held_back_;  // Links paused by kLinksBufferedMax.
    std::optional<base::TimePoint> close_stuck_at_;
    std::size_t reads_ = 0;
    bool is_leaving_ = false;
    std::optional<base::TimePoint> deadline_;
};

}  // namespace grapevine::services::topics
