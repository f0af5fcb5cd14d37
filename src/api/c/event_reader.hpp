#pragma once

// Adapts a subscription's callback to reads. A read returns many items, and the application may stop after any of them,
// so this class also computes cursors within the last read.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/c/operation.hpp"
#include "services/topics/wire/event_cursor.hpp"

namespace grapevine::capi {

// The first event of a log that the application has not consumed. Without a position, it denotes a gap.
struct Untaken {
    wire::LogId log;
    std::optional<wire::Position> first;
};
// Returns the cursor `after`, moved back so that the `untaken` events will be read again, along with the later events
// of their logs that were read since the cursor `before`.
[[nodiscard]] wire::Cursor rewind(wire::Cursor after, const wire::Cursor& before, const std::vector<Untaken>& untaken);

struct ReadOptions : SubscribeOptions {
    bool is_packed = false;
};

class EventReader {
public:
    // These throw if Node::subscribe() or Node::consume() fails.
    EventReader(Node& node, Reporter& reporter, std::string pattern, const ReadOptions& options);
    EventReader(Node& node, Reporter& reporter, std::string pattern, const std::string& group,
                const GroupOptions& options);

    void settle(std::uint64_t receipt, const std::optional<std::string>& failure);
    void read(OperationPtr operation);
    void on_node_gone() { read_.reset(); }
    [[nodiscard]] std::string cursor(std::uint64_t count) const;
    [[nodiscard]] std::vector<Item> waiting_for() const;

private:
    // Consecutive items of the last read: either ascending events of one log, or a gap. If `publisher` is empty, the
    // items are neither events nor a gap.
    struct Run {
        std::string publisher, tenant;
        std::vector<Position> positions;
        bool is_gap = false;
    };

    void complete_read();
    static void note(std::vector<Run>& runs, const Item& item);
    // Appends the event to `item`. Returns false if the event needs a separate item.
    [[nodiscard]] static bool pack_into(Item& item, const Event& event);

    Reporter& reporter_;
    std::string pattern_;
    bool is_packed_;
    std::unique_ptr<Subscription> subscription_;
    OperationPtr read_;
    std::string cursor_before_, cursor_after_;  // The cursors before and after the last read.
    std::uint64_t count_before_ = 0, count_after_ = 0;
    std::vector<Run> runs_;
};

}  // namespace grapevine::capi
