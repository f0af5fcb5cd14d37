#pragma once

// The receiving half of message delivery. It accepts messages, passes each to its handler once, and remembers the
// outcome in order to answer retransmissions. A *service* here is a handler with its queue.
//
// Rules
//  1. A message's id is its sender, the sender's incarnation and a sequence number. It is remembered until the
//     message's deadline, or until the sender declares it settled. A duplicate gets the same outcome, or waits for it.
//     Nothing is forgotten early; if there is no room, a new message is refused as busy.
//  2. A duplicate can arrive after its id was forgotten. So the inbox keeps the highest handled sequence number that it
//     has forgotten. An unknown message marked `again` at or below that number is answered `in_doubt`. Settled messages
//     are dropped.
//  3. Room for the reply is reserved when a request is accepted, so that the outcome can always be stored. A reply
//     larger than the service's reply_max fails.
//  4. A message that is unanswered at its deadline ends with `deadline`. If its handler was running, HandlerLate
//     reports that, and the late answer is dropped.
//  5. Each service has its own concurrency limit and queue, in which senders take turns (fair_queue.hpp). A service may
//     hold no more memory than is still free (as in outbox.hpp), so a slow handler blocks only itself.
//  6. Ordered messages form a *lane*, and each names its predecessor. One is accepted only if that predecessor is
//     remembered, and never after a later one. It is handled once the predecessor has its outcome. The last message of
//     a lane is remembered for lane_retention beyond its deadline, because a frame can be delayed for as long as a
//     session's idle timeout.
//  7. Each of at most sessions_max sessions gets a small window at once. Active sessions share the rest, in powers of
//     two, so that updates are rare. All windows together never exceed the capacity. A sender that overruns a reduced
//     window gets `busy`.
//  8. A new session with a peer replaces the old one, whose frames must no longer be passed in. An outcome goes only to
//     the incarnation that sent the message. If that has no session, it asks again later.
//  9. A sender's state is kept for sender_retention after its last session, unless it is empty. If the table of senders
//     is full, new ones get `busy`.
// 10. A leaving node answers new and queued messages with `busy`, so that their senders go elsewhere. Running handlers
//     may still answer.
// 11. A large payload has its own stream. Its size is checked and its room reserved before any of it is read. If a
//     duplicate arrives on another session before it is complete, it is requested again.
// 12. Every message gets an outcome, even if its sender has given it up, because it occupies the sender's window until
//     then.
//
// A message goes to the service that wire::find_handler() gives for its name.
// The bounds are in InboxConfig, and the counters in InboxCounters.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "base/bounded.hpp"
#include "base/time.hpp"
#include "services/delivery/core/delivery_types.hpp"
#include "services/delivery/core/fair_queue.hpp"

namespace grapevine::delivery {

class Inbox {
public:
    explicit Inbox(const InboxConfig& config);
    Inbox(const Inbox&) = delete;
    Inbox& operator=(const Inbox&) = delete;

    // Returns `no` at services_max. If the name is already served, updates its limits.
    [[nodiscard]] base::Admitted serve(const std::string& name, const Service& service, base::TimePoint now,
                                       InboxEffects& out);
    // Stops a service and refuses its queued messages. Running ones may still be answered.
    void stop(const std::string& name, base::TimePoint now, InboxEffects& out);

    void leave(base::TimePoint now, InboxEffects& out);

    void on_session_up(const EndpointId& peer, Incarnation incarnation, base::TimePoint now, InboxEffects& out);
    void on_session_down(const EndpointId& peer, base::TimePoint now, InboxEffects& out);
    void on_deliver(const EndpointId& peer, wire::Deliver frame, base::TimePoint now, InboxEffects& out);
    void on_deliver_large(const EndpointId& peer, wire::DeliverLarge frame, base::TimePoint now, InboxEffects& out);
    // Passes in the payload that TakePayload requested. It must have the requested size.
    void on_payload(const EndpointId& peer, MessageSequence message, base::Bytes payload, base::TimePoint now,
                    InboxEffects& out);
    // A stream is treated as a message until it is answered; `done` opens it. The outcome is sent on the stream itself.
    void on_open_stream(const EndpointId& peer, wire::OpenStream frame, base::TimePoint now, InboxEffects& out);
    Answered answer(HandleId handle, Answer answer, base::TimePoint now, InboxEffects& out);

    void on_deadline(base::TimePoint now, InboxEffects& out);
    [[nodiscard]] std::optional<base::TimePoint> next_deadline() const;

    // Messages without an outcome, and their window_cost.
    [[nodiscard]] std::size_t open_messages() const { return open_messages_; }
    [[nodiscard]] std::size_t open_bytes() const { return open_bytes_; }
    [[nodiscard]] std::size_t large_bytes() const { return large_bytes_; }
    [[nodiscard]] std::size_t ids() const { return ids_; }
    [[nodiscard]] std::size_t reply_bytes() const { return reply_bytes_; }
    [[nodiscard]] std::size_t senders() const { return senders_.size(); }
    [[nodiscard]] std::size_t sessions() const { return sessions_.size(); }
    [[nodiscard]] std::size_t handles() const { return handles_.size(); }
    [[nodiscard]] wire::Window granted(const EndpointId& peer) const;
    [[nodiscard]] const InboxCounters& counters() const { return counters_; }

private:
    struct ServiceId {
        std::uint64_t value = 0;
        friend auto operator<=>(const ServiceId&, const ServiceId&) = default;
    };
    struct Served {
        explicit Served(std::size_t quantum) : queue(quantum) {}
        ServiceId id;
        Service limits;
        FairQueue queue;          // One flow per sender. Holds only the first message of each lane.
        std::size_t waiting = 0;  // Includes messages waiting in lanes.
        std::size_t running = 0;
        std::size_t open_bytes = 0;  // Cost of waiting and running messages.
        std::size_t reserved = 0;    // Bytes reserved for replies.
    };
    enum class Stage : std::uint8_t { receiving, waiting, running, answered };
    // An incoming message. Its payload is in the frame, or follows on a stream.
    struct Arrival {
        wire::Deliver frame;
        std::size_t size = 0;
        [[nodiscard]] bool follows() const { return size > frame.payload.size(); }
    };
    struct Lane {
        std::deque<MessageSequence> line;  // Unanswered, in order; the first is queued or running.
        MessageSequence last;              // The latest message accepted in this lane.
        std::size_t remembered = 0;
    };
    using Lanes = std::map<std::string, Lane>;
    struct Entry {
        Stage stage = Stage::waiting;
        MessageKind kind = MessageKind::send;
        wire::OutcomeCode code = wire::OutcomeCode::acknowledged;  // Valid once answered.
        base::TimePoint deadline;
        ServiceId service;
        HandleId handle;    // While running.
        std::string name;   // Until answered.
        base::Bytes bytes;  // The payload while waiting, the reply or text when answered.
        std::size_t cost = 0;
        std::size_t reserved = 0;  // Counted against reply_bytes_max.
        std::size_t large = 0;     // Counted against large_bytes_max until answered.
        bool is_past = false;      // Expired, but kept to mark its lane's position.
        std::optional<Lanes::iterator> lane;
        base::TraceContext context;
        std::optional<wire::AnswerTimes> times;
    };
    using Entries = std::map<MessageSequence, Entry>;
    // One incarnation of a peer.
    struct Sender {
        std::uint64_t number = 0;
        EndpointId id;
        Incarnation incarnation;
        Entries entries;
        Lanes lanes;
        MessageSequence forgotten;
        MessageSequence settled;
        std::size_t open_messages = 0;
        std::size_t open_bytes = 0;
        std::size_t reply_bytes = 0;
        std::size_t large_bytes = 0;
        base::TimePoint last_used;
        std::optional<base::TimePoint> check_at;  // When to check whether it can be removed.
    };
    struct Session {
        Incarnation incarnation;
        wire::Window granted;
        base::TimePoint last_message;
        bool active = false;
        bool admitted = false;  // The session has one of the sessions_max slots.
    };
    // Deadline, sender number and sequence. Sequence zero stands for the sender's check_at.
    using Due = std::tuple<base::TimePoint, std::uint64_t, MessageSequence>;

    [[nodiscard]] Sender* find_sender(const EndpointId& peer, Incarnation incarnation);
    // Null when senders_max or incarnations_max is reached.
    [[nodiscard]] Sender* make_sender(const EndpointId& peer, Incarnation incarnation, base::TimePoint now);
    [[nodiscard]] Served* service_for(std::string_view name);
    [[nodiscard]] Served* service_of(ServiceId id);
    [[nodiscard]] bool has_session(const Sender& sender) const;

    [[nodiscard]] std::optional<BusyCause> find_busy(const Sender& sender, const Served& service,
                                                     const Arrival& arrival) const;
    [[nodiscard]] bool may_open(const Sender& sender, const Served& service, std::size_t cost) const;
    [[nodiscard]] static bool is_next(const Sender& sender, const wire::Deliver& frame);
    // Rejects the unhandled messages of one service, or of all, and returns their number. Their ids are forgotten, so a
    // retry can be accepted.
    std::size_t give_back(Sender& sender, std::optional<ServiceId> service, const wire::Outcome& answer,
                          InboxEffects& out);
    void arrive(const EndpointId& peer, Arrival arrival, base::TimePoint now, InboxEffects& out);
    void receive(const EndpointId& peer, Sender* sender, BusyCause otherwise, Arrival arrival, base::TimePoint now,
                 InboxEffects& out);
    // Handles duplicate and settled messages. Returns true if the message needs no further processing.
    [[nodiscard]] bool recall(Sender& sender, const wire::Deliver& frame, InboxEffects& out);
    void judge(Sender& sender, Arrival arrival, base::TimePoint now, InboxEffects& out);
    void take(Sender& sender, Served& service, Arrival arrival, base::TimePoint now, InboxEffects& out);
    // Queues the message for its handler if it is complete and not behind another in its lane.
    void push_if_ready(const Sender& sender, MessageSequence sequence, const Entry& entry);
    void say_busy(const EndpointId& peer, MessageSequence sequence, BusyCause cause, InboxEffects& out);
    void repeat(const Sender& sender, MessageSequence sequence, const Entry& entry, InboxEffects& out);
    void forget_settled(Sender& sender, MessageSequence settled, InboxEffects& out);
    static void say_over(const Sender& sender, MessageSequence sequence, InboxEffects& out);

    void push(const Sender& sender, MessageSequence sequence, const Entry& entry);
    void hand_over(Served& service, base::TimePoint now, InboxEffects& out);
    // Each input begins with expire() and ends with settle().
    void expire(base::TimePoint now, InboxEffects& out);
    void settle(base::TimePoint now, InboxEffects& out);
    void expire_entry(Sender& sender, MessageSequence sequence, InboxEffects& out);
    void keep_as_mark(Sender& sender, MessageSequence sequence, Entry& entry);
    void check_sender(Sender& sender, base::TimePoint now);
    void set_check(Sender& sender, std::optional<base::TimePoint> at);
    void conclude(Sender& sender, MessageSequence sequence, Entry& entry, wire::OutcomeCode code, base::Bytes payload,
                  InboxEffects& out);
    void free_reply(Sender& sender, Entry& entry, std::size_t bytes);
    // Stops counting the message as open, and lets the next one in its lane proceed.
    void close(Sender& sender, MessageSequence sequence, Entry& entry);
    void erase(Sender& sender, Entries::iterator entry);
    [[nodiscard]] static wire::Outcome outcome_of(MessageSequence sequence, const Entry& entry);
    static void say(const EndpointId& peer, wire::Outcome outcome, InboxEffects& out);

    void drop_session(const EndpointId& peer, base::TimePoint now);
    void note_message(Session& session, base::TimePoint now, InboxEffects& out);
    void check_idle(base::TimePoint now, InboxEffects& out);
    void regrant(InboxEffects& out);

    InboxConfig config_;
    std::map<std::string, Served, std::less<>> services_;
    std::map<ServiceId, Served*> services_by_id_;
    std::map<std::uint64_t, Sender> senders_;
    std::map<std::pair<EndpointId, Incarnation>, std::uint64_t> numbers_;
    std::map<EndpointId, Session> sessions_;
    std::map<HandleId, std::pair<std::uint64_t, MessageSequence>> handles_;
    std::set<Due> due_;
    std::set<ServiceId> freed_;  // Services that may have room for more.
    std::optional<base::TimePoint> idle_check_at_;
    bool leaving_ = false;
    std::uint64_t service_ids_ = 0;
    std::uint64_t sender_numbers_ = 0;
    std::uint64_t handle_ids_ = 0;
    std::size_t open_messages_ = 0;
    std::size_t open_bytes_ = 0;
    std::size_t ids_ = 0;
    std::size_t reply_bytes_ = 0;
    std::size_t large_bytes_ = 0;
    std::size_t admitted_ = 0;
    InboxCounters counters_;
};

}  // namespace grapevine::delivery
