#pragma once

// The types of message delivery: submissions, outcomes, the effects of the outbox and the inbox, and their limits.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <tl/expected.hpp>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/named_enum.hpp"
#include "base/time.hpp"
#include "base/trace_context.hpp"
#include "services/delivery/wire/delivery.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::delivery {

using base::EndpointId;
using wire::MessageKind;
using wire::MessageSequence;

// Identifies one run of a process. It is chosen at random at startup, and sent in every hello.
struct Incarnation {
    std::uint64_t value = 0;
    friend auto operator<=>(const Incarnation&, const Incarnation&) = default;
};

// Together with the sender's endpoint id, identifies a message uniquely.
struct MessageId {
    Incarnation incarnation;
    MessageSequence sequence;
    friend auto operator<=>(const MessageId&, const MessageId&) = default;
};

inline constexpr base::Duration kDeadlineDefault = std::chrono::seconds(10);
// The longest deadline. It limits how long a receiver must remember a message id. To wait longer, submit again.
inline constexpr base::Duration kDeadlineMax = std::chrono::seconds(60);

// Whether a message that may have been handled may be handled again.
enum class Repetition : std::uint8_t { unsafe, idempotent };
// `lane`: in order with the other ordered messages of this sender to the same name.
enum class Ordering : std::uint8_t { none, lane };

struct Options {
    base::Duration deadline = kDeadlineDefault;  // Positive, at most kDeadlineMax.
    Repetition repetition = Repetition::unsafe;
    Ordering ordering = Ordering::none;
};

struct Target {
    std::string name;  // As given by the sender; the resolver interprets it.
};

// A message to send, or a stream to open. A stream has no payload and no ordering. It is `acknowledged` when a handler
// accepts it; then data can flow.
struct Submission {
    Target target;
    MessageKind kind = MessageKind::send;
    base::Bytes payload;
    Options options;
    base::TraceContext context{};
};

// Why a submission was rejected. No Finished follows.
GRAPEVINE_NAMED_ENUM(SubmitRefusal, full, name_full, too_large, bad_name, bad_deadline, bad_options, leaving);

// A node that is not `good` is chosen only if there is no other.
enum class Fitness : std::uint8_t { good, over_budget, suspected };

struct Candidate {
    EndpointId id;
    Fitness standing = Fitness::good;
    friend bool operator==(const Candidate&, const Candidate&) = default;
};

enum class ResolveFailure : std::uint8_t { unknown_mesh, no_such_node, ambiguous, refused, busy, unreachable };
using Resolution = tl::expected<std::vector<Candidate>, ResolveFailure>;

// lost: the session was up, or may have been. unreachable: it could not be established. refused: the peer does not
// admit us. gone: the peer is known to have died or left.
enum class SessionEnd : std::uint8_t { lost, unreachable, refused, gone };

// How a message ended for its sender.
GRAPEVINE_NAMED_ENUM(Ending, acknowledged, unknown_mesh, no_such_node, ambiguous, unreachable,
                     refused,  // No instance handles the name, or admits us.
                     handler_failed, too_large, peer_busy, deadline,
                     in_doubt,  // The receiver restarted, died or forgot the message before reporting an outcome.
                     cancelled, count_);
inline constexpr std::size_t kEndings = static_cast<std::size_t>(Ending::count_);

// Whether a handler saw the message. Resubmitting after `maybe` can cause it to be handled twice.
GRAPEVINE_NAMED_ENUM(Handled, no, maybe, yes);

// --- Effects of the outbox.

struct QueryId {
    std::uint64_t value = 0;
    friend auto operator<=>(const QueryId&, const QueryId&) = default;
};
// Resolve `name` and call Outbox::on_resolved. A missing answer is treated like a late one.
struct Resolve {
    QueryId query;
    std::string name;
    friend bool operator==(const Resolve&, const Resolve&) = default;
};
// A session with the peer is needed until ReleaseSession. An existing session is kept, even if it was released.
// Otherwise, answer with on_session_up or on_session_down.
struct WantSession {
    EndpointId peer;
    friend bool operator==(const WantSession&, const WantSession&) = default;
};
struct ReleaseSession {
    EndpointId peer;
    friend bool operator==(const ReleaseSession&, const ReleaseSession&) = default;
};
// Write the frame on the peer's delivery stream. It counts as written even if it never arrives.
struct SendDeliver {
    EndpointId peer;
    wire::Deliver frame;
    friend bool operator==(const SendDeliver&, const SendDeliver&) = default;
};
// Open a dedicated stream on the peer's session, and write the frame followed by Outbox::payload.
struct SendLarge {
    EndpointId peer;
    wire::DeliverLarge frame;
    friend bool operator==(const SendLarge&, const SendLarge&) = default;
};
// Open a dedicated stream on the peer's session, and write the frame.
struct SendOpenStream {
    EndpointId peer;
    wire::OpenStream frame;
    friend bool operator==(const SendOpenStream&, const SendOpenStream&) = default;
};
// The final result of a message, reported exactly once.
struct Finished {
    MessageSequence message;
    Ending ending = Ending::acknowledged;
    Handled handled = Handled::no;
    std::optional<EndpointId> peer;  // The last peer it was sent to.
    std::uint32_t attempts = 0;      // How often it was written.
    base::Bytes payload;             // The reply, or the receiver's text.
    std::string name{};              // The target name; empty if acknowledged.
    friend bool operator==(const Finished&, const Finished&) = default;
};
// Follows a refusal with `full` or `name_full`, once a quarter of the limit is free. `name` is empty for `full`.
struct RoomAgain {
    std::string name;
    friend bool operator==(const RoomAgain&, const RoomAgain&) = default;
};
using OutboxEffect =
    std::variant<Resolve, WantSession, ReleaseSession, SendDeliver, SendLarge, SendOpenStream, Finished, RoomAgain>;
using OutboxEffects = std::vector<OutboxEffect>;

// The limits are our own choice. They fit one second of 10,000 small messages, 1,000 of the largest single-frame
// messages, or four payloads of the maximum size.
struct OutboxConfig {
    std::size_t messages_max = 16384;
    std::size_t bytes_max = std::size_t{68} << 20U;  // Names, payloads, and kDeliverOverhead each.
    // Per-name limits, so that one dead or slow receiver cannot fill the outbox.
    std::size_t name_messages_max = 4096;
    std::size_t name_bytes_max = std::size_t{34} << 20U;
    std::size_t large_above = wire::kDeliverPayloadMax;  // Larger payloads have a stream of their own.
    // Limits on queued and unanswered messages per peer. One name may queue only as much as it leaves free for others.
    // From here on, bytes are measured in window_cost.
    std::size_t peer_messages_max = 8192;
    std::size_t peer_bytes_max = std::size_t{16} << 20U;
    std::size_t candidates_max = 64;  // Per lookup result; the rest are ignored.
    std::size_t elsewhere_max = 3;    // Instances that are tried one after another without a pause.
    // Exponential backoff with "equal jitter" (Brooker 2015), starting at a continental round-trip time.
    base::Duration backoff_first = std::chrono::milliseconds(50);
    base::Duration backoff_max = std::chrono::seconds(2);
    std::size_t burst_bytes = std::size_t{128} << 10U;  // Most bytes written to a peer per on_writable.
    // Deficit round robin: the bytes a peer or a name may write per turn. A peer's quantum fits the largest message.
    std::size_t peer_quantum = std::size_t{64} << 10U;
    std::size_t name_quantum = std::size_t{4} << 10U;
};

struct OutboxCounters {
    GRAPEVINE_COUNTERS(written,
                       written_again);  // Messages resent to the same incarnation after a session was lost.
    std::array<std::uint64_t, kEndings> ended{};
    std::uint64_t submitted = 0;
    std::uint64_t refused_full = 0;
    std::uint64_t refused_name_full = 0;
    std::uint64_t refused_invalid = 0;  // Too large, bad name, bad deadline.
    std::uint64_t refused_leaving = 0;
    std::uint64_t written_large = 0;
    std::uint64_t retries_busy = 0;
    std::uint64_t retries_refused = 0;
    std::uint64_t retries_unreachable = 0;
    std::uint64_t retries_idempotent = 0;  // Retries of messages that may already have been handled.
    std::uint64_t peer_queue_full = 0;
    std::uint64_t unexpected_outcomes = 0;  // For messages not sent to that peer on that session.
    std::uint64_t late_outcomes = 0;        // For messages that had already finished here.
    [[nodiscard]] std::uint64_t operator[](Ending ending) const { return ended[static_cast<std::size_t>(ending)]; }
    friend bool operator==(const OutboxCounters&, const OutboxCounters&) = default;
};

// --- Effects of the inbox.

struct HandleId {
    std::uint64_t value = 0;
    friend auto operator<=>(const HandleId&, const HandleId&) = default;
};
// A message for the handler of its name. Answered by Inbox::answer; an answer after `time_left` comes too late.
struct Handle {
    HandleId handle;
    EndpointId from;
    std::string name;
    MessageKind kind = MessageKind::send;
    base::Bytes payload;
    base::Duration time_left{};
    base::TraceContext context{};
    MessageId message{};  // The id that the sender gave it.
    friend bool operator==(const Handle&, const Handle&) = default;
};
// Read the announced payload and pass it to Inbox::on_payload. Payload data that was not requested is discarded.
struct TakePayload {
    EndpointId peer;
    MessageSequence message;
    std::uint32_t size = 0;
    friend bool operator==(const TakePayload&, const TakePayload&) = default;
};
struct SendOutcome {
    EndpointId peer;
    wire::Outcome frame;
    friend bool operator==(const SendOutcome&, const SendOutcome&) = default;
};
struct SendWindow {
    EndpointId peer;
    wire::Window frame;
    friend bool operator==(const SendWindow&, const SendWindow&) = default;
};
// The message's deadline passed while its handler was running. The answer is no longer needed.
struct HandlerLate {
    HandleId handle;
    std::string name;
    friend bool operator==(const HandlerLate&, const HandlerLate&) = default;
};
using InboxEffect = std::variant<Handle, TakePayload, SendOutcome, SendWindow, HandlerLate>;
using InboxEffects = std::vector<InboxEffect>;

// A handler's result. `refused` means that it did not handle the message, so another instance may.
GRAPEVINE_NAMED_ENUM(Disposition, done, failed, refused);
struct Answer {
    Disposition verdict = Disposition::done;
    base::Bytes payload;  // The reply to a request, or a text.
    base::TraceContext context{};
    std::optional<wire::AnswerTimes> times{};
};
enum class Answered : std::uint8_t { taken, late };

inline constexpr std::string_view kNoHandler = "no handler";  // The inbox's own refusal text.

struct Service {
    std::size_t concurrency = 64;  // Messages that the handler works on at once.
    std::size_t queue_max = 1024;  // Messages that may wait for the handler.
    std::size_t payload_max = wire::kLargePayloadMax;
    std::size_t reply_max = wire::kDeliverPayloadMax;  // Reserved while a request is unanswered.
};

struct InboxConfig {
    // Limits on unanswered messages and their window_cost, in total and per sender.
    std::size_t open_messages_max = 16384;
    std::size_t open_bytes_max = std::size_t{64} << 20U;
    std::size_t sender_messages_max = 4096;
    std::size_t sender_bytes_max = std::size_t{16} << 20U;
    // The minimum window of a session, which must fit the largest message. Active sessions share the remaining
    // capacity.
    std::size_t idle_messages = 8;
    std::size_t idle_bytes = std::size_t{64} << 10U;
    base::Duration idle_after = std::chrono::seconds(10);
    std::size_t sessions_max = 512;
    // Limits on remembered ids, including unanswered ones. Enough for 10,000 messages a second with 10 s deadlines,
    // even if no sender reports `settled`.
    std::size_t ids_max = 131072;
    std::size_t sender_ids_max = 65536;
    // Limits on bytes stored or reserved for replies.
    std::size_t reply_bytes_max = std::size_t{64} << 20U;
    std::size_t sender_reply_bytes_max = std::size_t{32} << 20U;
    // Limit on the bytes of payloads with their own streams. Each counts from its announcement until its outcome.
    std::size_t large_bytes_max = std::size_t{128} << 20U;
    std::size_t sender_large_bytes_max = std::size_t{34} << 20U;
    std::size_t senders_max = 4096;  // Peer incarnations tracked.
    std::size_t services_max = 256;
    std::size_t incarnations_max = 16;  // Incarnations per peer, so that one restarting peer cannot fill the table.
    // How long a lane's last message is remembered after its deadline. Equals a session's idle timeout.
    base::Duration lane_retention = std::chrono::seconds(30);
    // How long the state of a sender with no session and no ids is kept. Covers the longest deadline plus a session's
    // idle timeout.
    base::Duration sender_retention = kDeadlineMax + std::chrono::seconds(30);
};

GRAPEVINE_NAMED_ENUM(BusyCause, no_session, senders, ids, open, queue, replies, order, leaving, payloads, count_);
inline constexpr std::size_t kBusyCauses = static_cast<std::size_t>(BusyCause::count_);

struct InboxCounters {
    GRAPEVINE_COUNTERS(accepted, handed_over, answered, no_handler);
    std::array<std::uint64_t, kBusyCauses> busy{};
    std::uint64_t too_large = 0;
    std::uint64_t repeated_answered = 0;  // Duplicates whose outcome was resent.
    std::uint64_t repeated_open = 0;      // Duplicates of unanswered messages.
    std::uint64_t repeated_settled = 0;   // Duplicates of messages that the sender had declared settled.
    std::uint64_t unsure = 0;             // Retransmissions whose original may have been forgotten.
    std::uint64_t out_of_order = 0;       // Older than the last message accepted in their lane.
    std::uint64_t late_waiting = 0;       // Messages that expired before a handler saw them.
    std::uint64_t late_running = 0;
    std::uint64_t late_answers = 0;
    std::uint64_t oversized_replies = 0;
    std::uint64_t sessions_refused = 0;
    [[nodiscard]] std::uint64_t operator[](BusyCause cause) const { return busy[static_cast<std::size_t>(cause)]; }
    friend bool operator==(const InboxCounters&, const InboxCounters&) = default;
};

}  // namespace grapevine::delivery
