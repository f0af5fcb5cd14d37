#pragma once

// Shares the events of one group among its consumers, on the keeper that serves the group. It is the sink of an
// ordinary subscription, and holds each event until it is *settled*: acknowledged, or stored as a dead letter.
//
// Rules
//  1. The events of one publisher and topic form a *queue*. A queue is leased to one consumer for as long as that has
//     some of its events. Of the queues that a consumer may get, the one with the oldest event comes first.
//  2. A consumer gets as many leases as it has slots. While it settles events within kBacklog, it gets more in advance,
//     up to kPrefetchMax. So slow jobs go to whoever is free, and fast ones do not wait for round trips.
//     If its jobs turn slow, it returns those that it has not begun, and starts again with none in advance.
//  3. A consumer with two leases more than another gets no more events on them, so that they end and move.
//  4. After a failure the queue rests, for kBackoffMin and then twice as long each time. Its later events wait.
//  5. A lease ends without an answer if its first event takes longer than the consumer's ack_wait, or if the consumer
//     is lost. That is a failure only if the event went to a free slot, and the consumer was heard afterwards.
//     Otherwise the application may never have seen it, and it next goes to a free slot.
//  6. Dead letters are not events of a group, unless its pattern names them. Those that fail again are left where they
//     are. Otherwise two groups could pass one back and forth for ever.

#include <deque>
#include <map>
#include <set>
#include <utility>

#include "services/topics/groups/group_types.hpp"
#include "services/topics/subscription.hpp"

namespace grapevine::services::topics {

// Limits on the unsettled events of a group. They and the times are our own choice.
inline constexpr std::size_t kUnsettledMax = 16384, kUnsettledBytesMax = 16U << 20U;
inline constexpr std::size_t kPrefetchMax = 2048;
inline constexpr base::Duration kBacklog = std::chrono::milliseconds(500);
inline constexpr base::Duration kBackoffMin = std::chrono::seconds(1), kBackoffMax = std::chrono::minutes(1);

// Where events go that have failed too often.
class DeadLetters {
public:
    virtual base::Result<wire::Position> publish(const std::string& topic, const wire::EventHeaders& headers,
                                                 base::ByteView payload) = 0;
    // Whether it is on this node's disk, and on another keeper's unless none has copied it in time.
    [[nodiscard]] virtual bool is_safe(const std::string& topic, wire::Position position,
                                       base::TimePoint published) = 0;

protected:
    ~DeadLetters() = default;
};

class Dispatcher final : public Sink {
public:
    struct Parts {  // All of these must outlive the dispatcher.
        Port& port;
        Links& links;
        Counters& counters;
        DeadLetters& dead_letters;
        const wire::Cursor& settled;  // May grow by what other keepers report.
    };
    Dispatcher(const Parts& parts, std::string name);

    // Warns the consumers, and the keeper's log.
    void warn(const std::string& text);
    void add(LinkId link, const base::EndpointId& peer, const wire::JoinGroup& join);
    // A consumer that has left has reported each event that it had taken.
    enum class Departure : std::uint8_t { left, lost };
    void remove(LinkId link, Departure departure);
    // Returns false if a consumer may not send this frame.
    [[nodiscard]] bool on_frame(LinkId link, const wire::LogFrame& frame);
    // Ends its health issue, if it has one. Call before it is destroyed.
    void clear_trouble();
    // Sends what can be sent.
    void run();
    // `reading` must be the subscription of which this is the sink.
    void tell_if_caught_up(const Subscription& reading);
    // Asks the consumers that have long been idle for a sign of life. Like busy ones, they have kSilenceMax to give it.
    void probe_idle();
    [[nodiscard]] bool is_probing() const;
    [[nodiscard]] bool is_probing(LinkId link) const { return consumers_.at(link).is_probed; }
    // Returns the consumers that have fallen silent.
    [[nodiscard]] std::vector<LinkId> on_deadline();
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const { return deadline_; }

    // Call when Parts::settled has grown. It must not have had the unsettled events before.
    void on_settled_elsewhere();
    // Removes the unsettled events from a cursor, and the gaps that no consumer was told of.
    void hold_back(wire::Cursor& cursor) const;
    // Whether a restored publisher has made settled events count as unread since the last call.
    [[nodiscard]] bool take_reopened() { return std::exchange(was_reopened_, false); }
    [[nodiscard]] bool holds(const wire::LogId& log) const;
    [[nodiscard]] std::size_t unsettled() const { return unsettled_; }
    [[nodiscard]] std::size_t unacknowledged() const;
    [[nodiscard]] std::uint64_t dead_letters() const { return dead_letters_; }
    // Nothing is read behind a gap that no consumer was told of, because a cursor forgets old holes.
    [[nodiscard]] bool is_full() const override {
        return unsettled_ >= kUnsettledMax || bytes_ >= kUnsettledBytesMax || !gaps_.empty();
    }

private:
    struct Pending {
        std::uint64_t order = 0;
        wire::Position position;
        std::uint64_t unix_ms = 0;
        wire::BatchEvent content;
        std::uint64_t batch = 0;  // In `batches_`, to which `content` points.
        bool is_settled_elsewhere = false;
        base::TimePoint sent_at{};
        std::optional<std::uint64_t> frames_before{};  // If it went to a free slot: its consumer's `frames` then.
    };
    struct HeldBatch {
        base::Bytes bytes;
        std::size_t unsettled = 0;
    };
    using Key = std::pair<wire::LogId, std::string>;
    struct Queue {
        const Key* key = nullptr;
        std::deque<Pending> events{};
        std::size_t sent = 0;  // If it is not 0, the queue is leased.
        std::uint64_t lease = 0;
        LinkId consumer{};
        base::TimePoint due_at{};  // When its lease or its rest ends.
        // Of the first event:
        std::uint64_t failures = 0;
        bool needs_slot = false;
        std::optional<std::string> verdict{};  // Why it is to be a dead letter.
        std::optional<wire::Position> dead_letter{};
    };
    using Ready = std::map<std::uint64_t, Queue*>;  // By the order of the next event to send.
    struct Consumer {
        base::EndpointId peer;
        base::Duration ack_wait{};
        std::uint64_t attempts_max = 0;
        std::size_t slots = 0, prefetch = 0, sent = 0;
        std::map<std::uint64_t, Queue*> leases{};
        Ready ready{};
        base::TimePoint heard_at{};
        std::uint64_t frames = 0;  // That it has sent.
        bool owes_caught_up = true, is_probed = false;

        [[nodiscard]] bool has_free_slot() const { return leases.size() < slots; }
        // For the next event of one of its leases, which may first have to wait for a slot.
        [[nodiscard]] base::Duration time_allowed() const {
            return leases.size() > slots ? ack_wait + kSlotWaitMax : ack_wait;
        }
    };

    [[nodiscard]] bool fills_holes_first() const override { return true; }
    [[nodiscard]] bool take(const wire::Batch& batch, base::Bytes&& bytes, base::ByteView ticket,
                            const wire::LogCursor& before) override;
    void take(const Gap& gap, const wire::LogCursor& before) override;
    void take(const Complaint& complaint) override;
    void take(const CaughtUp& caught_up) override;
    void on_expired_before_start() override;
    [[nodiscard]] wire::RunSet reopen(const wire::LogId& log, wire::Position end, const wire::RunSet& done) override;

    // Returns the queue whose next event the consumer can take now, or null.
    [[nodiscard]] Queue* next_for(LinkId link, Consumer& consumer, std::size_t leases_min);
    [[nodiscard]] static bool is_skipped(const Queue& queue) { return queue.events[queue.sent].is_settled_elsewhere; }
    void send(LinkId link, Consumer& consumer, Queue& queue);
    void on_done(Consumer& consumer, Queue& queue);
    void settle_first(Queue& queue);
    void end_lease(Consumer& consumer, Queue& queue);
    void fail(Consumer& consumer, Queue& queue, const std::string& why);
    void abandon(Consumer& consumer, Queue& queue, const std::string& why);
    void rest(Queue& queue, base::Duration time);
    void bury(Queue& queue);
    void report_trouble(std::string text);
    void wake_at(base::TimePoint time) { deadline_ = base::earliest(deadline_, time); }

    Parts parts_;
    std::string name_;
    std::map<std::uint64_t, HeldBatch> batches_;
    std::map<Key, Queue> queues_;
    Ready unleased_;
    std::set<std::pair<base::TimePoint, Key>> resting_;
    std::map<LinkId, Consumer> consumers_;
    std::deque<wire::GroupGap> gaps_;  // Those that no consumer was told of yet.
    std::size_t unsettled_ = 0, bytes_ = 0;
    std::uint64_t last_order_ = 0, last_lease_ = 0, dead_letters_ = 0;
    std::optional<base::TimePoint> deadline_;
    const Queue* held_up_ = nullptr;  // The one whose refused dead letter is a health issue.
    bool was_reopened_ = false, has_told_of_expired_ = false;
};

}  // namespace grapevine::services::topics
