#pragma once

// The frames with which a *reader* (a subscriber or a keeper) reads logs from a *holder* (a publisher or a keeper), on
// one stream of ALPN grapevine/mesh/1. docs/design/0010-topics.md describes the protocol. The framing is that of
// frame_splitter.hpp, fields are written in the order in which they stand here, and bytes after them are ignored.
//
// The reader begins with OpenLogs. The holder answers with LogListed for each log that it has for the patterns, and
// with ListEnd; later it lists what changes. The reader then asks for the logs that it wants from this holder.

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/result.hpp"
#include "base/wire/frame_splitter.hpp"
#include "services/topics/wire/event_batch.hpp"

namespace grapevine::wire {

inline constexpr std::uint8_t kOpenLogsTag = 0x61;  // The others follow in the order of LogFrame.
inline constexpr std::uint8_t kWakeTag = 0x62;
inline constexpr std::size_t kListedSpansMax = 64;
inline constexpr std::size_t kSkippedSpansMax = 8;  // Small, because every LogKept repeats all of them.
inline constexpr std::size_t kAwayKeepersMax = 16;
inline constexpr std::size_t kDescribedMax = 64;  // Topics, and readers, in one frame.

enum class ReaderRole : std::uint8_t { subscriber, keeper, inspector };

// Where a reader starts in a log that it has never read. It skips leading batches for which both conditions hold; by
// default none. In a ReadLog, the age counts back from when the holder accepted the stream.
struct ReadStart {
    std::uint64_t published_before_ms = 0;  // A Unix time, by the publisher's clock.
    std::uint64_t older_than_ms = 0;        // By the holder's running clock, so a batch never seems older than it is.

    [[nodiscard]] static ReadStart at_time(std::uint64_t unix_ms) { return {unix_ms, 0}; }
    [[nodiscard]] static ReadStart ago(std::uint64_t ms) { return {~std::uint64_t{0}, ms}; }
    [[nodiscard]] bool is_by_age() const { return published_before_ms == ~std::uint64_t{0}; }
    friend bool operator==(const ReadStart&, const ReadStart&) = default;
};

// Frames that the reader sends.
struct OpenLogs {
    ReaderRole role = ReaderRole::subscriber;
    Patterns patterns;         // 1 to kPatternsMax.
    std::uint64_t survey = 0;  // As in Survey.
    friend bool operator==(const OpenLogs&, const OpenLogs&) = default;
};
// Replaces an earlier ReadLog of this log. With a start in place of a span, the answer is ReadBegin and nothing else.
struct ReadLog {
    std::uint64_t read = 0;  // Identifies this read in the holder's answers.
    LogId log;
    std::variant<Span, ReadStart> what;
    friend bool operator==(const ReadLog&, const ReadLog&) = default;
};
// Like a ReadLog with a start. But the holder first sends, in order, the newest batch of each topic that lies between
// `after` and that start, with only those topics. A keeper gets those that have outlived the retention instead.
struct ReadLast {
    std::uint64_t read = 0;
    LogId log;
    Position after;
    std::uint64_t older_than_ms = 0;  // As in ReadStart::ago().
    friend bool operator==(const ReadLast&, const ReadLast&) = default;
};
struct StopRead {
    std::uint64_t read = 0;
    friend bool operator==(const StopRead&, const StopRead&) = default;
};
// A reader asks the holder of logs to list, without delay, each log that has changed since it was last listed. The
// ListEnd of that list carries the same `survey`.
struct Survey {
    std::uint64_t survey = 0;
    friend bool operator==(const Survey&, const Survey&) = default;
};
// A keeper tells a publisher that it has on disk every event in this span that the publisher still has. Earlier events
// have expired at the keeper.
struct LogKept {
    std::string tenant;
    Span span;
    Denied denied{};              // Events excluded from the confirmation.
    std::vector<Span> skipped{};  // As in LogInventory.
    friend bool operator==(const LogKept&, const LogKept&) = default;
};
// The reader asks the holder to close the stream, and to wake the reader when a log changes.
struct Park {
    friend bool operator==(const Park&, const Park&) = default;
};
struct Woken {
    friend bool operator==(const Woken&, const Woken&) = default;
};
// The reader's answer to Leaving, sent once it has everything that the holder has listed.
struct HandedOver {
    bool has_all = true;  // False if a keeper lacks events, even ones that it confirmed earlier.
    friend bool operator==(const HandedOver&, const HandedOver&) = default;
};

// Frames that the holder sends, and their types.
enum class CopyState : std::uint8_t {
    idle,         // The holder's own log, or a copy whose keeper is not in touch with the publisher.
    catching_up,  // A keeper that reads from the publisher.
    current,      // Like catching_up, but it has reached the end.
};
// Describes the batches that a holder retains after they have expired, because they are the last of their topics.
struct Retained {
    Position end{};         // Of the newest one. Unset if there is none.
    std::uint64_t sum = 0;  // A hash of their topics and positions.
    Span lost{};            // These events expired unseen, or what was retained of them is gone.
    // If false, the loss matters only to readers of a retained batch that does not end after it.
    bool is_loss_recent = false;
    Position purged{};  // It retains nothing up to here, whatever the other keepers do.
    Span followed{};    // No event in this span is the successor of one of these batches. It may be empty.
    friend bool operator==(const Retained&, const Retained&) = default;
};
struct LogListed {
    LogId log;
    std::vector<Span> spans;  // Events held, ascending. The first span may have holes if there are kListedSpansMax.
    Position end;             // The log's known end, even if the holder no longer has any events.
    CopyState state = CopyState::idle;
    bool is_partial = false;     // It keeps only some of the topics that the reader wants.
    std::uint64_t revision = 0;  // Changes whenever the log does, except by growth or expiry.
    // The end of the last expired events that no later batch refers to, because a restore cut off their branch or only
    // an absent keeper had them.
    Position branch_end{};
    std::vector<Span> lost{};  // Events lost before expiry by the holder or an absent keeper. Bounded like `spans`.
    Retained retained{};       // Left out on the wire if there is none.
    std::uint64_t filter = 0;  // If it is partial: a hash of the patterns that it keeps of the tenant.
    friend bool operator==(const LogListed&, const LogListed&) = default;
};
struct ListEnd {
    std::uint64_t survey = 0;
    bool keeps_all = false;  // It will keep all of the reader's topics, also of publishers that appear later.
    std::vector<base::EndpointId> away{};  // Known keepers of the reader's tenants that are absent.
    friend bool operator==(const ListEnd&, const ListEnd&) = default;
};
// Tells the reader at which position its ReadStart lies. A keeper first proves the position by sending the batch that
// ends there, without its bodies, in a ReadBatch.
struct ReadBegin {
    std::uint64_t read = 0;
    Position position;
    friend bool operator==(const ReadBegin&, const ReadBegin&) = default;
};
struct ReadBatch {
    std::uint64_t read = 0;
    base::Bytes batch;  // Unexamined; all the rest of the frame.
    friend bool operator==(const ReadBatch&, const ReadBatch&) = default;
};
// From a keeper: the publisher's admission ticket under which it took the batches that follow. With
// kOwnTicket in place of a read: the holder's present ticket, before its first listing.
inline constexpr std::uint64_t kOwnTicket = 0;
struct ReadTicket {
    std::uint64_t read = 0;
    base::Bytes ticket;  // Unexamined; all the rest of the frame.
    friend bool operator==(const ReadTicket&, const ReadTicket&) = default;
};
// No event in this span matches the reader's patterns. Only the publisher may send this.
struct ReadSkip {
    std::uint64_t read = 0;
    Span span;
    friend bool operator==(const ReadSkip&, const ReadSkip&) = default;
};
// The holder has sent all it has of the span, and its log ends at this position. New batches follow as they arrive.
struct ReadEnd {
    std::uint64_t read = 0;
    Position position;
    friend bool operator==(const ReadEnd&, const ReadEnd&) = default;
};
struct Parked {
    bool will_wake = false;  // If false, the reader must reconnect on its own.
    friend bool operator==(const Parked&, const Parked&) = default;
};
// Wakes a parked reader, on a new stream. The reader answers with Woken.
struct Wake {
    friend bool operator==(const Wake&, const Wake&) = default;
};
// Tells a subscriber that the holder's own logs will not grow and that their ends have been listed. Tells a keeper the
// same about copies that the holder no longer keeps.
struct Leaving {
    friend bool operator==(const Leaving&, const Leaving&) = default;
};
struct LogsRefused {
    std::string text;
    friend bool operator==(const LogsRefused&, const LogsRefused&) = default;
};

// For an inspector, after LogListed. A log with many topics or readers takes several frames.
struct TopicUse {  // Since the holder's start.
    std::string topic;
    std::uint64_t events = 0, bytes = 0;
    std::uint64_t events_per_minute = 0;
    friend bool operator==(const TopicUse&, const TopicUse&) = default;
};
struct ReaderLag {
    base::EndpointId reader;
    ReaderRole role = ReaderRole::subscriber;
    std::uint64_t events = 0;  // Events of the log not yet sent to this reader.
    friend bool operator==(const ReaderLag&, const ReaderLag&) = default;
};
// Events of one log that are less safe than they should be.
struct Shortfall {
    std::uint64_t missing = 0;         // Events that a keeper has lost, or that fall in holes.
    std::uint64_t under_copied = 0;    // Events with fewer copies than the publisher wants.
    std::uint64_t uncopied = 0;        // The subset that no keeper has.
    std::uint64_t uncopied_age_s = 0;  // Age of the oldest uncopied event.
    friend bool operator==(const Shortfall&, const Shortfall&) = default;
};
struct LogDescribed {
    LogId log;
    std::uint64_t bytes = 0;
    std::vector<TopicUse> topics;
    std::vector<ReaderLag> readers;
    Shortfall shortfall{};
    friend bool operator==(const LogDescribed&, const LogDescribed&) = default;
};

// Refers the reader to a holder that its directory lacks: a leaf of the sender, or, if the reader is such a leaf, a
// full member. holder.hpp says to whom. It is sent before ListEnd, and later for each change.
struct HolderListed {
    base::EndpointId holder;
    std::uint64_t version = 0;               // Changes when the holder restarts.
    std::uint64_t publishes = 0, keeps = 0;  // The bits of two TenantSets. Both are 0 if the holder is gone.
    std::string type{};                      // Of a leaf. Readers in other meshes look it up by its name.
    friend bool operator==(const HolderListed&, const HolderListed&) = default;
};

// Frames of consumer groups (docs/design/0017-groups.md). A stream that begins with JoinGroup leads from a consumer to
// a keeper, one with ManageGroups from an operator, and one with ShareGroups from another keeper. For their
// fields, the order on the wire is that of fields_of() in the source file.
inline constexpr std::size_t kGroupStatePartMax = 24U << 10U;
inline constexpr std::size_t kGroupTextMax = 1024;
inline constexpr std::size_t kGroupMembersListedMax = 256;

struct JoinGroup {
    std::string name, pattern;
    ReadStart start{};  // Used only if the group is new.
    std::uint64_t ack_wait_ms = 0, attempts_max = 0;
    bool insists = false;          // The keeper that it was sent to cannot be reached.
    std::uint64_t created_ms = 0;  // From the answer that last admitted this consumer, if any.
    friend bool operator==(const JoinGroup&, const JoinGroup&) = default;
};
enum class GroupVerdict : std::uint8_t {
    accepted,
    elsewhere,  // `keeper` serves the group.
    not_kept,   // Another keeper may do it.
    denied,
    invalid,
    failed
};
struct GroupAnswer {
    GroupVerdict verdict = GroupVerdict::accepted;
    std::string text{};
    base::EndpointId keeper{};
    std::uint64_t created_ms = 0;  // That of the GroupRecord, in the answer that admits a consumer.
    friend bool operator==(const GroupAnswer&, const GroupAnswer&) = default;
};
// How many events the consumer's application can work on at once. Repeated as a sign of life while it has work.
struct GroupSlots {
    std::uint64_t count = 0;
    friend bool operator==(const GroupSlots&, const GroupSlots&) = default;
};
// The events of one lease have one publisher and topic. The consumer takes each after it has settled the one before.
struct GroupEvent {
    std::uint64_t lease = 0, attempt = 0;
    LogId log;
    Position position;
    std::uint64_t unix_ms = 0;
    std::string topic;
    EventHeaders headers;
    base::Bytes payload;
    friend bool operator==(const GroupEvent&, const GroupEvent&) = default;
};
enum class GroupOutcome : std::uint8_t {
    done,
    failed,
    returned  // The application was busy with other events, and has not seen this one.
};
// Reports on the first event of a lease. Unless that is done, the lease ends.
struct GroupAck {
    std::uint64_t lease = 0;
    GroupOutcome outcome = GroupOutcome::done;
    std::string text{};
    friend bool operator==(const GroupAck&, const GroupAck&) = default;
};
// No more events of this lease follow. After a timeout, the consumer gets none at all until it sends GroupSlots.
struct GroupRevoke {
    std::uint64_t lease = 0;
    bool is_late = false;
    friend bool operator==(const GroupRevoke&, const GroupRevoke&) = default;
};
struct GroupGap {
    LogId log;
    Span span;
    std::uint64_t reason = 0;  // A GapReason.
    friend bool operator==(const GroupGap&, const GroupGap&) = default;
};
// The group has settled every event that its keeper could get.
struct GroupCaughtUp {
    std::uint64_t unreachable = 0;
    friend bool operator==(const GroupCaughtUp&, const GroupCaughtUp&) = default;
};

enum class GroupAction : std::uint8_t { list, rewind, remove };
// Answered by GroupDescribed for each group that is listed, and then by GroupAnswer.
struct ManageGroups {
    GroupAction action = GroupAction::list;
    std::string pattern;  // Lists the groups that it overlaps. Other actions need the group's own.
    std::string name{};
    ReadStart start{};
    friend bool operator==(const ManageGroups&, const ManageGroups&) = default;
};
struct GroupDescribed {
    std::string name, pattern;
    std::uint64_t generation = 0;
    bool is_deleted = false;
    std::uint64_t lag = 0, unacknowledged = 0, dead_letters = 0;
    std::vector<base::EndpointId> members{};
    bool is_served = false;
    std::uint64_t unreachable = 0;  // Nodes and meshes whose events `lag` cannot count.
    friend bool operator==(const GroupDescribed&, const GroupDescribed&) = default;
};

struct ShareGroups {
    friend bool operator==(const ShareGroups&, const ShareGroups&) = default;
};
// Asks for the whole record of a group.
struct AskGroup {
    std::string name, pattern;
    // The sender is a former keeper. It gets the record only if the receiver keeps the pattern, once that is on disk.
    bool is_hand_over = false;
    friend bool operator==(const AskGroup&, const AskGroup&) = default;
};
// A part of a GroupUpdate (group_records.hpp).
struct GroupStatePart {
    bool is_last = false;
    base::Bytes bytes;
    friend bool operator==(const GroupStatePart&, const GroupStatePart&) = default;
};

using LogFrame =
    std::variant<OpenLogs, Wake, ReadLog, StopRead, Survey, LogKept, Park, Woken, LogListed, ListEnd, ReadBegin,
                 ReadBatch, ReadSkip, ReadEnd, Parked, LogsRefused, LogDescribed, ReadTicket, Leaving, HandedOver,
                 HolderListed, JoinGroup, ManageGroups, ShareGroups, GroupAnswer, GroupSlots, GroupEvent, GroupAck,
                 GroupRevoke, GroupGap, GroupCaughtUp, GroupDescribed, AskGroup, GroupStatePart, ReadLast>;
// Whether a stream may begin with this tag.
[[nodiscard]] bool opens_log_stream(std::uint8_t tag);
[[nodiscard]] bool opens_group_stream(const LogFrame& frame);

// The caller must respect the limits above and pass valid names.
void append_frame(base::Bytes& out, const LogFrame& frame);
// Encodes a ReadBatch frame without first copying the batch into one.
void append_batch_frame(base::Bytes& out, std::uint64_t read, base::ByteView batch);
base::Result<LogFrame> decode_log_frame(std::uint8_t tag, base::ByteView payload);

class LogFrameReader {
public:
    // Only a stream that this node has opened as a reader may carry batches, which are large.
    enum class Batches : std::uint8_t { allowed, refused };
    explicit LogFrameReader(Batches batches = Batches::allowed);
    void feed(base::ByteView data) { splitter_.feed(data); }
    base::Result<std::optional<LogFrame>> next() { return splitter_.next<LogFrame>(decode_log_frame); }

private:
    FrameSplitter splitter_;
};

}  // namespace grapevine::wire
