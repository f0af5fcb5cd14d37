#pragma once

// A *batch* is a run of consecutive events of one log, signed by their publisher. It is the unit that is stored and
// sent. Its events are grouped by topic into *sections*. A holder can omit the body of a section: the signature still
// holds, and a reader can see whether the section matched its pattern, but not its topic or its events.
//
//   batch       head · signature (64 bytes) · list of sections
//   head        epoch (8 bytes) · offset u64 · count u32 · epoch of the batch before (8 bytes; absent if it is the
//               same) · time u64
//   section     commitment (bytes) · body (bytes). Either may be empty: a short body stands for its commitment.
//   commitment  SipHash of each part of the topic after the tenant (8 bytes each) · BLAKE2b of the body (32 bytes)
//   body        topic · for each event: index in the batch u32, list of headers (name, value), payload (bytes) · count
//               (2 bytes) · salt (8 bytes)
//
// The signature is over "grapevine event batch 1" and the BLAKE2b of the log's id, the head and all commitments. The
// batch does not contain that id, because its folder or its read names the log.
//
// Numbers are postcard varints, except for those with a size, which are big-endian. The key of the SipHash is the epoch
// and the offset. The salt keeps a reader from guessing an omitted body.
//
// Each batch names the position at which the batch before it ended. So whoever reads signed batches notices one that is
// missing or out of order, as with a hash chain, but can verify each batch alone.
//
// A batch without sections is a *restore marker*. It takes one offset, and says that the epochs before it may be lower
// than some that the publisher had written before it was restored.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/ed25519.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/wire/postcard.hpp"
#include "kernel/wire/topic_names.hpp"
#include "services/topics/wire/event_runs.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kEventPayloadMax = 16U << 20U;
inline constexpr std::size_t kEventHeadersMax = 32;
inline constexpr std::size_t kEventHeaderBytesMax = 8U << 10U;  // All names and values of one event.
inline constexpr std::string_view kEventIdHeader = "event-id";  // A log stores each id only once.
inline constexpr std::size_t kEventIdBytesMax = 128;
inline constexpr std::size_t kBatchEventsMax = 4096;
inline constexpr std::size_t kBatchBytesMax = kEventPayloadMax + (16U << 10U);

// A publisher has one log for each tenant.
struct LogId {
    base::EndpointId publisher;
    std::string tenant;
    friend auto operator<=>(const LogId&, const LogId&) = default;
};

void write(Writer& out, const Position& position);
void write(Writer& out, const LogId& log);
Position read_position(Reader& in);
LogId read_log_id(Reader& in);

using EventHeaders = std::vector<std::pair<std::string, std::string>>;
// Checks sizes, and that header names are non-empty printable ASCII without spaces.
base::Status check_event(std::size_t payload_bytes, const EventHeaders& headers);

struct BatchHead {
    LogId log;
    Position first;
    std::uint32_t count = 0;
    std::uint64_t previous_epoch = 0;  // 0: the log begins here.
    std::uint64_t unix_ms = 0;         // When its first event was published, by the publisher's clock.

    [[nodiscard]] Position end() const { return {first.epoch, first.offset + count}; }
    [[nodiscard]] Position previous_end() const { return {previous_epoch, first.offset}; }
    [[nodiscard]] Run run() const { return {first, end(), previous_epoch}; }
};

// The views in the next three structs point into the parsed bytes.
struct BatchSection {
    base::ByteView commitment;
    base::ByteView body;  // If empty, the section is omitted and the fields below are unset.
    std::string_view topic;
    std::uint32_t count = 0;
    base::ByteView events;
};
struct Batch : BatchHead {
    base::ByteView bytes, head, signature;
    std::vector<BatchSection> sections;

    [[nodiscard]] bool is_restore_marker() const { return sections.empty(); }
};
struct BatchEvent {
    std::uint32_t index = 0;
    std::string_view topic;
    base::ByteView headers;  // For read_headers().
    base::ByteView payload;
};

// Validates the structure, except for the events. Do not trust the result before is_authentic(), unless it came
// directly from the publisher.
base::Result<Batch> read_batch(const LogId& log, base::ByteView bytes);
[[nodiscard]] bool is_authentic(const Batch& batch);
// Whether an omitted section has a topic that matches.
[[nodiscard]] bool omits(const Batch& batch, std::span<const std::string> patterns);
// Returns the batch without the bodies of non-matching sections.
[[nodiscard]] base::Bytes filtered(const Batch& batch, std::span<const std::string> patterns);
[[nodiscard]] base::Bytes filtered_by(const Batch& batch, const std::function<bool(std::string_view topic)>& is_wanted);
// The events that match, in the order in which they were published.
base::Result<std::vector<BatchEvent>> read_events(const Batch& batch, std::span<const std::string> patterns);
[[nodiscard]] EventHeaders read_headers(const BatchEvent& event);
void write(Writer& out, const EventHeaders& headers);
// The value of its kEventIdHeader; empty if it has none.
[[nodiscard]] std::string_view id_of(const BatchEvent& event);

class BatchBuilder {
public:
    // The event must have passed check_topic() and check_event(). The caller must keep the batch within kBatchEventsMax
    // and kBatchBytesMax.
    void add(std::string_view topic, const EventHeaders& headers, base::ByteView payload);
    [[nodiscard]] std::uint32_t count() const { return count_; }
    // An upper bound on the encoded size of the events and their sections.
    [[nodiscard]] std::size_t bytes() const { return bytes_; }
    // `head.count` must be count(), or 1 for a restore marker. The builder is empty afterwards.
    [[nodiscard]] base::Bytes seal(const base::SecretKey& key, const BatchHead& head);

private:
    struct Events {
        std::uint32_t count = 0;
        Writer bytes;
    };
    std::map<std::string, Events, std::less<>> topics_;
    std::uint32_t count_ = 0;
    std::size_t bytes_ = 0;
};

// The events of a log that a keeper has left out, because their publisher had no grant for them there.
struct Denied {
    Patterns topics{};  // At most kPatternsMax.
    Position until{};   // The end of the last denied event.
    friend bool operator==(const Denied&, const Denied&) = default;
};

}  // namespace grapevine::wire
