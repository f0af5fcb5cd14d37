#pragma once

// One subscription, turned from a callback into reads. A read takes many items at once, and the application may stop
// after any of them, so this also makes the cursor for a part of the last read.

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "capi/operation.hpp"
#include "wire/event_cursor.hpp"

namespace grapevine::capi {

// The cursor `before`, moved on in each log of `ends` to there, as far as the later cursor `after` has it done.
[[nodiscard]] wire::Cursor advance(wire::Cursor before, const wire::Cursor& after,
                                   const std::map<wire::LogId, wire::Position>& ends);

class EventReader {
public:
    // Throws what Node::subscribe() refuses.
    EventReader(Node& node, Reporter& reporter, std::string pattern, const SubscribeOptions& options);

    void read(OperationPtr operation);
    void on_node_gone() { read_.reset(); }
    [[nodiscard]] std::string cursor(std::uint64_t count) const;
    [[nodiscard]] std::vector<Item> waiting_for() const;

private:
    // Successive items of the last read. They are events of one log, or no events if `publisher` is empty.
    struct Run {
        std::string publisher, tenant;
        std::vector<Position> positions;
    };

    void complete_read();
    static void note(std::vector<Run>& runs, const Item& item);

    Reporter& reporter_;
    std::string pattern_;
    std::unique_ptr<Subscription> subscription_;
    OperationPtr read_;
    std::string cursor_before_, cursor_after_;  // The last read.
    std::uint64_t count_before_ = 0, count_after_ = 0;
    std::vector<Run> runs_;
};

}  // namespace grapevine::capi
