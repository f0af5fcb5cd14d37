#pragma once

// Runs occasional checks on wake-ups that the loop has anyway, such as whether a file still exists or a child needs
// reaping.

#include <functional>
#include <utility>

#include "platform/loop/task.hpp"

namespace grapevine::io {

class Upkeep {
public:
    // The actual interval is up to twice this.
    static constexpr base::Duration kEvery = base::Duration(std::chrono::seconds(5));

    // `runtime` must outlive this object. `look` is first called after kEvery.
    Upkeep(Runtime& runtime, std::function<void()> look) : runtime_(runtime), look_(std::move(look)) { wait(); }
    Upkeep(const Upkeep&) = delete;
    Upkeep& operator=(const Upkeep&) = delete;

private:
    void wait() {
        timer_.after(runtime_, kEvery, kEvery, [this] {
            wait();
            look_();
        });
    }

    Runtime& runtime_;
    std::function<void()> look_;
    Task timer_;
};

}  // namespace grapevine::io
