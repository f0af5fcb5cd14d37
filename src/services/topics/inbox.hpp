#pragma once

// Queues the items that a subscriber has not consumed yet. Its subscription pauses while kInboxBytes are queued.

#include <cstddef>
#include <deque>
#include <optional>
#include <variant>
#include <vector>

#include "services/topics/subscription.hpp"

namespace grapevine::services::topics {

inline constexpr std::size_t kInboxBytes = 512U << 10U;

// Its views are valid until the next call of Inbox::next().
struct Event {
    const wire::LogId* log = nullptr;
    wire::Position position;
    std::uint64_t unix_ms = 0;
    wire::BatchEvent content;
    std::uint64_t receipt = 0, attempt = 0;  // Set only in a consumer group.
};
using Item = std::variant<Event, Gap, CaughtUp, Complaint, Description>;

class Inbox final : public Sink {
public:
    // Arguments passed by reference must outlive this object.
    Inbox(SubscriptionId id, wire::Patterns patterns, Port& port, Counters& counters)
        : id_(id), patterns_(std::move(patterns)), port_(port), counters_(counters) {}

    // After this returns nullopt, Readable is reported when more items arrive.
    [[nodiscard]] std::optional<Item> next();
    // Removes from `cursor` the items that next() has not yet returned.
    void rewind(wire::Cursor& cursor) const;
    [[nodiscard]] std::uint64_t events() const { return events_; }

    [[nodiscard]] bool is_full() const override { return bytes_ >= kInboxBytes; }

private:
    struct Events {
        wire::BatchHead head;
        base::Bytes bytes;
        std::vector<wire::BatchEvent> events;
        std::size_t taken = 0;
    };
    struct Entry {
        std::variant<Events, Item> content;
        std::optional<wire::LogCursor> before;  // For events and gaps: the log's cursor before this entry.
        std::size_t bytes = 0;
    };

    [[nodiscard]] bool take(const wire::Batch& batch, base::Bytes&& bytes, base::ByteView ticket,
                            const wire::LogCursor& before) override;
    void take(const Gap& gap, const wire::LogCursor& before) override { add({Item(gap), before}); }
    void take(const Complaint& complaint) override { add({Item(complaint), {}}); }
    void take(const CaughtUp& caught_up) override { add({Item(caught_up), {}}); }
    void take(Description&& description) override { add({Item(std::move(description)), {}, 16U << 10U}); }
    void add(Entry entry);
    void pop();

    SubscriptionId id_;
    wire::Patterns patterns_;
    Port& port_;
    Counters& counters_;
    std::deque<Entry> entries_;
    std::size_t bytes_ = 0;
    std::uint64_t events_ = 0;
    bool owes_readable_ = true;
};

}  // namespace grapevine::services::topics
