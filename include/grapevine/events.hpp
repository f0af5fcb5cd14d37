#pragma once

/// Event streams (docs/concepts/topics.md). A publisher writes to its own log, also while it is offline. A subscriber
/// gets every event once and in its publisher's order, or is told of a gap. An event whose only copy turns up after
/// later ones were delivered comes late, with a lower position than they had.
///
/// A topic is "acme/orders/eu": up to 16 parts and 255 characters. The first part is the tenant
/// ([a-z0-9][a-z0-9-]{0,62}); the others have letters, digits and "-_.:@=+". In a pattern, "*" stands for one part, and
/// a last "**" for the rest, which may be nothing.

#include <chrono>
#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <grapevine/result.hpp>

namespace grapevine {

/// What a node stores. Logs are in the folder "events" of its data directory, or in memory if it has none.
struct EventLogOptions {
    /// Makes the node a keeper: it copies the events of other nodes that match, and serves them. At most 16 patterns.
    /// It needs a data directory.
    std::vector<std::string> keep{};
    /// The last event of each matching topic and publisher is retained after it has expired, for
    /// SubscribeOptions::From::last. At most 16 patterns. It needs a data directory. Other keepers copy these events.
    std::vector<std::string> keep_last{};
    /// Retention limits per tenant. Beyond this size or age, the oldest events expire, a sixteenth at a time. Age
    /// counts only the node's running time, and the node's own events do not age while a keeper waits for them. A size
    /// of 0 means 1 GiB on disk or 64 MiB in memory.
    std::uint64_t retention_bytes = 0;
    std::chrono::seconds retention_age = std::chrono::days(7);
    /// Byte quotas by tenant, overriding `retention_bytes`. New events are refused while a tenant is at its quota.
    std::map<std::string, std::uint64_t> quotas{};
};

/// A position in one publisher's log for one tenant. Publisher, tenant and position uniquely identify an event.
struct Position {
    std::uint64_t epoch = 0;   ///< Increases with each start of the publisher.
    std::uint64_t offset = 0;  ///< Counts events, also across epochs; it goes back only if the log has lost its end.
    friend auto operator<=>(const Position&, const Position&) = default;
};

/// Names and values. At most 32, and 8 KiB in all; a name is printable ASCII without spaces. "traceparent" carries a
/// W3C trace context. "event-id", of 1 to 128 bytes, makes publishing idempotent: a log accepts an id only once within
/// an hour of its node's running time and its last 65,536 ids, also across restarts. A repeated event gets the position
/// of the first.
using Headers = std::vector<std::pair<std::string, std::string>>;

struct PublishOptions {
    Headers headers{};
    std::uint32_t copies = 0;  ///< Keepers that must also sync the event before it counts as stored; 0 to 16.
};

/// The views in an event are valid until the next call of Subscription::next(), or until the subscription ends.
struct Event {
    std::string_view topic;
    std::span<const std::uint8_t> payload;
    std::string_view publisher_id;
    Position position;
    std::chrono::sys_time<std::chrono::milliseconds> time;  ///< By the publisher's clock.
    Headers headers;
    std::uint64_t receipt = 0;  ///< In a group: counts the events of this subscription, from 1.
    std::uint32_t attempt = 0;  ///< In a group: 1, and one more for each failure that the group's keeper has seen.
};

/// Events that no holder has at present. They may include some of topics that the pattern does not match.
struct Gap {
    enum class Reason {
        expired,  ///< They are older than what any reachable holder has.
        missing,  ///< They are damaged, were never copied, or are withheld.
        denied    ///< No authority known to this node allowed the publisher to use their topic.
    };
    std::string publisher_id;
    std::string tenant;
    Position from, to;  ///< `to` is exclusive.
    Reason reason = Reason::expired;
};
/// "expired", "missing", "denied".
[[nodiscard]] std::string_view to_text(Gap::Reason reason);

/// All events of the reachable holders have been delivered. Reported once, and again after a holder appears with more.
struct CaughtUp {
    /// The number of offline keepers and unresponsive holders. Subscription::waiting_for() names them.
    std::size_t unreachable = 0;
};

/// A status message about one holder (a publisher or a keeper).
struct HolderNote {
    std::string holder_id;  ///< Empty: the node is still looking for holders.
    std::string text;       ///< Human-readable.
    /// In a group: the subscription has ended. invalid (the group has another pattern, is full, or was deleted),
    /// denied, or not_found (no keeper).
    std::optional<Error::Code> fatal{};
};

/// A HolderNote says that a holder has refused the subscription, or has broken a rule. It is tried again later.
using Notification = std::variant<Event, Gap, CaughtUp, HolderNote>;

struct SubscribeOptions {
    enum class From {
        now,    ///< Events that reach a holder from now on, and possibly those of the last round trip.
        start,  ///< From the oldest event that is kept.
        time,   ///< From the first event that was published at `time` or later, by its publisher's clock.
        last    ///< The newest event of each topic and publisher, and then as `now`. Not for a group.
    };
    From from = From::now;
    std::chrono::sys_time<std::chrono::nanoseconds> time{};
    std::string cursor{};  ///< Resumes a subscription to the same pattern, made on any node. Overrides `from`.
};

/// For Node::consume(). docs/concepts/groups.md says what a consumer group promises.
struct GroupOptions {
    /// Where the group begins if it is new.
    SubscribeOptions::From from = SubscribeOptions::From::start;
    std::chrono::sys_time<std::chrono::nanoseconds> time{};
    /// How many events next() returns that are not settled yet; 1 to 1024. Never two of one publisher and topic.
    std::uint32_t concurrency = 1;
    /// An event fails unless it is settled in this time; 100 ms to 24 h. The default is JetStream's.
    std::chrono::milliseconds ack_wait = std::chrono::seconds(30);
    /// After this many failures an event goes to the topic TENANT/dead-letters/GROUP; 1 to 1000.
    std::uint32_t attempts = 5;
};

/// Use only on the thread of the node's loop. Destroying it unsubscribes. It is empty once the node is destroyed.
class Subscription {
public:
    ~Subscription();
    Subscription(const Subscription&) = delete;
    Subscription& operator=(const Subscription&) = delete;

    /// Returns nullopt if nothing is ready; the callback of Node::subscribe() fires when there is more. Only a few MiB
    /// of unread events are buffered. The rest stay with their holders.
    [[nodiscard]] std::optional<Notification> next();
    /// In a group, each event must be *settled* by one of these. One that is rejected is tried again after a pause, and
    /// so are those that are unsettled when the subscription ends. They do nothing for an unknown receipt.
    void acknowledge(std::uint64_t receipt);
    void reject(std::uint64_t receipt, std::string_view why);
    /// Returns the position after everything next() has returned, as one line of about 80 characters per publisher.
    /// Store it together with your results to process each event exactly once. After the node is destroyed, this
    /// returns the same cursor as the last call. In a group it is empty.
    [[nodiscard]] std::string cursor() const;
    /// The holders that have not answered, or have events that are still to come.
    [[nodiscard]] std::vector<HolderNote> waiting_for() const;
    /// The number of known but unread events, across all topics of the tenants. It may be a few seconds out of date.
    /// In a group it is 0; the operation "groups" has the group's.
    [[nodiscard]] std::uint64_t lag() const;

private:
    friend class Node;
    struct Impl;
    Subscription();
    std::unique_ptr<Impl> impl_;
};

}  // namespace grapevine
