#pragma once

// The sending half of message delivery. It owns each message from its submission to its outcome: it chooses a receiver,
// respects the receiver's window, and retries where that is safe.
//
// Rules
//  1. A message has exactly one outcome, at its deadline at the latest. If the outbox is full, submission fails at
//     once, and RoomAgain reports when a quarter is free again.
//  2. A message that certainly was not handled (unsent, refused or busy) is tried at another instance, up to
//     elsewhere_max instances in a row. After that, or if there is no other, it is retried with jittered exponential
//     backoff until its deadline.
//  3. A message that was written on a lost session may have been handled. It is sent again, with `copy` set to `again`,
//     only to the same incarnation of the same peer, which can detect duplicates. If the peer has restarted or is gone,
//     it ends `in_doubt`. An idempotent message is retried anywhere, at once unless it is ordered. It is still marked
//     for an incarnation that may have seen it. Nothing else is ever repeated.
//  4. At its deadline a message ends with the reason why it was not written (peer_busy, unreachable, refused), or else
//     with `deadline`. Finished::handled tells whether it may have been handled.
//  5. The receiver is the one of two random instances that has fewer unanswered messages from this outbox
//     (Mitzenmacher, "The power of two choices in randomized load balancing", 2001). Instances that are suspected or
//     over their budget are the last resort.
//  6. Peers take turns, and so do the names of one peer, by deficit round robin (fair_queue.hpp). Retransmissions go
//     first.
//  7. A peer is sent no more than its window allows. A message that has ended here still counts until the peer's
//     outcome arrives. One name may use no more of the window than is still free (Choudhury, Hahne, "Dynamic queue
//     length thresholds for shared-memory packet switches", 1998), so a stuck handler leaves half of it to others.
//  8. Ordered messages to one name form a *lane*. They go to one instance, in order, while any of them is pending. If
//     one is refused, those behind it are held back, or are refused by the inbox for lack of their predecessor. Their
//     deadlines keep running.
//  9. Each frame carries `settled`, the sequence number up to which all messages have an outcome. Inboxes may forget
//     those.
// 10. A stream is opened like a message, and leaves the outbox when a handler accepts it. It does not survive its
//     session, so a lost request to open one ends `in_doubt` and is not repeated.
// 11. A leaving node accepts no more messages. Unsent ones end `cancelled` at once. Sent ones keep waiting, and end
//     `cancelled` if they are refused, or `in_doubt` if the node goes first.
// 12. A payload larger than large_above has its own stream, and counts in windows and turns like the largest frame. Its
//     bytes stay here until the outcome, and the writer reads them from here.
//
// All messages that wait for one name share one lookup. Sequence numbers start at 1 and are never reused. The Rng must
// outlive the outbox. The bounds are in OutboxConfig, and the counters in OutboxCounters.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/rng.hpp"
#include "base/time.hpp"
#include "services/delivery/core/delivery_types.hpp"
#include "services/delivery/core/fair_queue.hpp"

namespace grapevine::delivery {

class Outbox {
public:
    Outbox(const OutboxConfig& config, Incarnation incarnation, base::Rng& rng);
    Outbox(const Outbox&) = delete;
    Outbox& operator=(const Outbox&) = delete;

    tl::expected<MessageId, SubmitRefusal> submit(Submission submission, base::TimePoint now, OutboxEffects& out);
    // Ends a pending message as `cancelled`. The receiver is not notified.
    void cancel(MessageSequence sequence, base::TimePoint now, OutboxEffects& out);

    // leave() stops accepting messages and cancels unsent ones. abandon() ends all that remain.
    void leave(base::TimePoint now, OutboxEffects& out);
    void abandon(base::TimePoint now, OutboxEffects& out);

    void on_resolved(QueryId query, const Resolution& resolution, base::TimePoint now, OutboxEffects& out);
    // Reports a new session, whose window follows. Any previous session with the peer counts as lost.
    void on_session_up(const EndpointId& peer, Incarnation incarnation, base::TimePoint now, OutboxEffects& out);
    void on_session_down(const EndpointId& peer, SessionEnd reason, base::TimePoint now, OutboxEffects& out);
    void on_window(const EndpointId& peer, const wire::Window& window, base::TimePoint now, OutboxEffects& out);
    // Call when the stream has accepted all written data. Another burst_bytes may then be written.
    void on_writable(const EndpointId& peer, base::TimePoint now, OutboxEffects& out);
    void on_outcome(const EndpointId& peer, const wire::Outcome& outcome, base::TimePoint now, OutboxEffects& out);

    void on_deadline(base::TimePoint now, OutboxEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    // Returns a pending message's payload, valid until the next input. Empty if the message has finished.
    [[nodiscard]] base::ByteView payload(MessageSequence message) const;

    [[nodiscard]] std::size_t size() const { return messages_.size(); }
    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    // The number of messages queued for the peer or awaiting its answer.
    [[nodiscard]] std::size_t size_at(const EndpointId& peer) const;
    [[nodiscard]] std::size_t peers() const { return peers_.size(); }
    [[nodiscard]] const OutboxCounters& counters() const { return counters_; }

private:
    // A message's stage. Each stage has its own list, except `held` for unordered messages.
    enum class Stage : std::uint8_t {
        held,       // Ordered, and waiting behind an earlier message of its lane.
        resolving,  // Waits for the answer to its name's query.
        waiting,    // Backs off until `retry_at`.
        queued,     // In its peer's queue, not yet written.
        written,    // Written on a session that is up.
        stranded,   // Written to the peer's last known incarnation, on a session that was then lost.
    };
    // The node that a message was sent to.
    struct Receiver {
        EndpointId peer;
        Incarnation incarnation;
        friend bool operator==(const Receiver&, const Receiver&) = default;
    };
    struct Name;
    struct Message {
        Name* name = nullptr;
        MessageKind kind = MessageKind::send;
        Options options;
        base::Bytes payload;
        base::TimePoint deadline;
        base::TraceContext context;
        std::size_t cost = 0;    // Counted against windows.
        std::size_t memory = 0;  // Counted against bytes_max.
        Stage stage = Stage::held;
        Ending cause = Ending::deadline;  // Reported if it expires before being written.
        std::vector<Receiver> maybe_at;   // Where it was written and may have been handled.
        EndpointId peer;                  // Valid when queued, written or stranded.
        std::optional<EndpointId> written_to;
        std::uint32_t attempts = 0;
        std::uint32_t backoff_step = 0;
        base::TimePoint retry_at;
        std::vector<EndpointId> avoid;       // Peers tried since the last backoff.
        std::vector<EndpointId> refused_by;  // These peers are not tried again.
        base::Bytes refusal;                 // The text of the last refusal.
    };
    struct Name {
        std::string_view text;  // The key of names_.
        FairQueue::Flow flow;
        std::size_t messages = 0;
        std::size_t bytes = 0;
        std::optional<QueryId> query;
        std::vector<MessageSequence> asking;  // Messages awaiting the query; some may have finished.
        std::set<MessageSequence> lane;       // All ordered messages.
        std::set<MessageSequence> held;       // Ordered messages not assigned to a peer.
        EndpointId instance;                  // The lane's peer, valid while at_instance > 0.
        std::size_t at_instance = 0;
        std::size_t queued = 0;  // Ordered messages assigned to `instance` but not yet written.
        bool told_full = false;
        bool touched = false;  // Listed in touched_names_.
    };
    enum class Session : std::uint8_t { none, wanted, up };
    struct Flight {
        FairQueue::Flow flow;
        std::size_t cost = 0;
    };
    struct Use {
        std::size_t messages = 0;
        std::size_t bytes = 0;
    };
    struct Peer {
        explicit Peer(std::size_t quantum) : queue(quantum) {}
        Session session = Session::none;
        bool needed = false;  // Between WantSession and ReleaseSession.
        Incarnation incarnation;
        wire::Window window;
        std::size_t credit = 0;
        FairQueue queue;
        std::map<MessageSequence, Flight> in_flight;  // Written and unanswered.
        std::size_t in_flight_bytes = 0;
        std::map<FairQueue::Flow, Use> used_by;  // Window usage per name.
        std::set<MessageSequence> stranded;
        std::size_t stranded_bytes = 0;
        std::size_t deficit = 0;
        bool ready = false;  // Listed in ready_.
        std::uint32_t dial_step = 0;
        std::optional<base::TimePoint> dial_at;
        [[nodiscard]] std::size_t size() const { return queue.size() + in_flight.size() + stranded.size(); }
        [[nodiscard]] std::size_t bytes() const { return queue.bytes() + in_flight_bytes + stranded_bytes; }
    };
    struct Next {
        MessageSequence message;
        std::size_t cost = 0;
    };
    // If neither field is set, retry later.
    struct Choice {
        std::optional<EndpointId> peer;
        std::optional<Ending> ending;
    };

    [[nodiscard]] std::optional<SubmitRefusal> check(const Submission& submission) const;
    [[nodiscard]] std::optional<SubmitRefusal> check_room(const Submission& submission, std::size_t memory);
    Name& name_of(const std::string& text);
    [[nodiscard]] Message* find(MessageSequence sequence);

    // Each input begins with expire() and ends with settle().
    void expire(base::TimePoint now, OutboxEffects& out);
    void settle(base::TimePoint now, OutboxEffects& out);
    void tidy_peers(OutboxEffects& out);
    void tidy_names(OutboxEffects& out);

    void resolve(MessageSequence sequence, Message& message, OutboxEffects& out);
    void judge(MessageSequence sequence, Message& message, const Resolution& resolution, base::TimePoint now,
               OutboxEffects& out);
    [[nodiscard]] Choice choose(Message& message, const std::vector<Candidate>& candidates, base::TimePoint now);
    [[nodiscard]] EndpointId draw(const std::vector<Candidate>& candidates, base::TimePoint now);
    [[nodiscard]] bool has_room_at(const EndpointId& peer, const Message& message) const;
    void back_off(MessageSequence sequence, Message& message, base::TimePoint now);
    [[nodiscard]] base::Duration backoff(std::uint32_t step);
    [[nodiscard]] static Handled handled_at(const Message& message, Ending ending);
    void finish(MessageSequence sequence, Message& message, Ending ending, base::Bytes payload, base::TimePoint now,
                OutboxEffects& out);
    void detach(MessageSequence sequence, Message& message);

    // Records that `peer` did not accept the message. The peer is avoided for now, or permanently if it refused.
    static void blame(Message& message, const EndpointId& peer, Ending cause);
    // Calls blame() for a message that was written, and retries it.
    void try_again(MessageSequence sequence, Message& message, const EndpointId& peer, Ending cause,
                   base::TimePoint now, OutboxEffects& out);
    void put_back(MessageSequence sequence, Message& message);
    [[nodiscard]] std::vector<MessageSequence> sequences() const;
    void hold_back_after(MessageSequence sequence, Name& name);
    void advance_lane(Name& name, base::TimePoint now, OutboxEffects& out);

    Peer& peer_of(const EndpointId& id);
    [[nodiscard]] Peer* find_peer(const EndpointId& id);
    void enqueue(MessageSequence sequence, Message& message, const EndpointId& peer, base::TimePoint now,
                 OutboxEffects& out);
    void request(const EndpointId& id, Peer& peer, base::TimePoint now, OutboxEffects& out);
    void lose_session(const EndpointId& id, Peer& peer, SessionEnd reason, base::TimePoint now, OutboxEffects& out);
    void strand_written(const EndpointId& id, Peer& peer, base::TimePoint now, OutboxEffects& out);
    static void doubt(Message& message, const Receiver& life);
    void give_up_stranded(const EndpointId& id, Peer& peer, base::TimePoint now, OutboxEffects& out);
    void give_up_queued(const EndpointId& id, Peer& peer, Ending cause, base::TimePoint now, OutboxEffects& out);
    // Returns false if the message was not written to the peer on this session, or was already answered.
    static bool leave_window(MessageSequence sequence, Peer& peer);
    void take_outcome(MessageSequence sequence, Message& message, const EndpointId& peer, const wire::Outcome& outcome,
                      base::TimePoint now, OutboxEffects& out);
    void mark_ready(const EndpointId& id, Peer& peer);
    [[nodiscard]] std::optional<Next> next_of(Peer& peer);
    [[nodiscard]] static bool may_use(const Peer& peer, const FairQueue::Item& item);
    void pump(base::TimePoint now, OutboxEffects& out);
    void write(const EndpointId& id, Peer& peer, const Next& next, base::TimePoint now, OutboxEffects& out);
    [[nodiscard]] wire::Deliver frame_of(MessageSequence sequence, const Message& message, Incarnation to,
                                         base::TimePoint now) const;

    OutboxConfig config_;
    Incarnation incarnation_;
    base::Rng& rng_;
    std::uint64_t sequences_ = 0;
    std::uint64_t queries_ = 0;
    std::uint64_t flows_ = 0;
    std::map<MessageSequence, Message> messages_;
    std::size_t bytes_ = 0;
    std::map<std::string, Name, std::less<>> names_;
    std::map<QueryId, Name*> asked_;
    std::map<EndpointId, Peer> peers_;
    std::deque<EndpointId> ready_;  // Peers that may have something to write, in turn.
    std::set<std::pair<base::TimePoint, MessageSequence>> deadlines_;
    std::set<std::pair<base::TimePoint, MessageSequence>> retries_;
    std::set<std::pair<base::TimePoint, EndpointId>> dials_;
    // Peers and names that may now be unused. They are removed at the end of the input, so references stay valid.
    std::vector<EndpointId> touched_peers_;
    std::vector<Name*> touched_names_;
    bool told_full_ = false;
    bool leaving_ = false;
    OutboxCounters counters_;
};

}  // namespace grapevine::delivery
