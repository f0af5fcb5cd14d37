#pragma once

// A queue that serves several flows in turn, by deficit round robin (Shreedhar, Varghese, "Efficient fair queueing
// using deficit round robin", SIGCOMM 1995). In each turn a flow may take a quantum of bytes. It saves what it cannot
// use for later turns, unless it runs empty. Each flow is FIFO.
//
// front() takes at most (cost of the message / quantum) rounds. The owner bounds the size.

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <vector>

#include "base/assert.hpp"
#include "services/delivery/wire/delivery.hpp"

namespace grapevine::delivery {

class FairQueue {
public:
    struct Flow {
        std::uint64_t number = 0;
        friend auto operator<=>(const Flow&, const Flow&) = default;
    };
    struct Item {
        Flow flow;
        wire::MessageSequence message;
        std::size_t cost = 0;
        friend bool operator==(const Item&, const Item&) = default;
    };

    explicit FairQueue(std::size_t quantum) : quantum_(quantum) {
        GRAPEVINE_ASSERT(quantum > 0, "the quantum must be positive");
    }

    void push(const Item& item);
    // Returns the next message without removing it. Flows whose first message fails `accept` are skipped, and keep
    // their position and deficit.
    template <typename Accept>
    [[nodiscard]] std::optional<Item> front(Accept accept) {
        std::size_t passed_over = 0;
        while (passed_over < ring_.size()) {
            Line& line = lines_.find(ring_.front())->second;
            if (accept(line.items.front())) {
                passed_over = 0;
                if (!granted_) line.deficit += quantum_;
                granted_ = true;
                if (line.items.front().cost <= line.deficit) return line.items.front();
            } else {
                ++passed_over;
            }
            ring_.splice(ring_.end(), ring_, ring_.begin());
            granted_ = false;
        }
        return std::nullopt;
    }
    [[nodiscard]] std::optional<Item> front() {
        return front([](const Item&) { return true; });
    }
    // Removes the message that front() just returned.
    void pop();
    // Returns false if the message is not queued.
    bool erase(Flow flow, wire::MessageSequence message);
    // Takes everything, flow by flow.
    std::vector<Item> drain();

    struct Load {
        std::size_t messages = 0;
        std::size_t bytes = 0;
        friend bool operator==(const Load&, const Load&) = default;
    };
    [[nodiscard]] Load load_of(Flow flow) const;
    [[nodiscard]] bool empty() const { return size_ == 0; }
    [[nodiscard]] std::size_t size() const { return size_; }
    [[nodiscard]] std::size_t bytes() const { return bytes_; }

private:
    struct Line {
        std::list<Item> items;  // Not a std::deque, which allocates twice even when empty.
        std::size_t bytes = 0;
        std::size_t deficit = 0;
    };
    void count_out(Line& line, const Item& item);
    void remove_if_empty(Flow flow);

    std::size_t quantum_;
    std::map<Flow, Line> lines_;
    std::list<Flow> ring_;  // Flows with messages; the first one has its turn.
    bool granted_ = false;  // The first flow has received this turn's quantum.
    std::size_t size_ = 0;
    std::size_t bytes_ = 0;
};

}  // namespace grapevine::delivery
