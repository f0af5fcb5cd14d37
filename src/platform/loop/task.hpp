#pragma once

// Owns one piece of work that is scheduled on a Runtime, which outlives it. Scheduling again replaces the pending work,
// and the destructor cancels it. The work may schedule or destroy its own Task.

#include <utility>

#include "platform/loop/runtime.hpp"

namespace grapevine::io {

class Task {
public:
    using Work = Runtime::Work;

    Task() = default;
    ~Task() { cancel(); }
    Task(const Task&) = delete;
    Task& operator=(const Task&) = delete;

    // These work like the Runtime functions of the same names.
    void defer(Runtime& runtime, Work work) { id_ = runtime.defer(hold(runtime, std::move(work))); }
    void when_quiet(Runtime& runtime, Work work) { id_ = runtime.when_quiet(hold(runtime, std::move(work))); }
    void at(Runtime& runtime, base::TimePoint when, base::Duration slack, Work work) {
        id_ = runtime.at(when, slack, hold(runtime, std::move(work)));
    }
    void after(Runtime& runtime, base::Duration delay, base::Duration slack, Work work) {
        at(runtime, runtime.now() + delay, slack, std::move(work));
    }
    void cancel() {
        if (is_pending()) runtime_->cancel(id_);
        work_ = nullptr;
    }
    // False from the moment at which the work begins to run.
    [[nodiscard]] bool is_pending() const { return work_ != nullptr; }

private:
    Work hold(Runtime& runtime, Work work) {
        cancel();
        runtime_ = &runtime;
        work_ = std::move(work);
        return [this] { std::exchange(work_, nullptr)(); };
    }

    Runtime* runtime_ = nullptr;
    TaskId id_;
    Work work_;
};

}  // namespace grapevine::io
