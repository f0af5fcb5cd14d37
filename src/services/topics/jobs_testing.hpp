#pragma once

// A keeper, a subscriber that stays, and each minute a job with a new key that publishes one event and leaves.

#include "services/topics/world_testing.hpp"

namespace grapevine::services::topics {

class Jobs {
public:
    struct Costs {
        std::size_t files = 0, disk_bytes = 0, logs = 0, cursor_bytes = 0;
    };
    explicit Jobs(base::Duration retention);

    void run(std::size_t jobs);
    // Returns when it has opened its logs.
    void restart_keeper();
    // It goes on from the text of its cursor.
    void restart_subscriber();

    [[nodiscard]] Costs costs() const;
    // Jobs that could not hand over, and events that did not come exactly once.
    [[nodiscard]] std::size_t failures() const { return failures_; }
    [[nodiscard]] std::uint64_t bytes_sent() const { return world_.bytes; }

private:
    void run_job();

    World world_{1};
    World::Node &keeper_, &subscriber_, &job_;
    SubscriptionId subscription_;
    std::size_t failures_ = 0;
};

}  // namespace grapevine::services::topics
