#include "platform/process/child_signals.hpp"

#include "platform/loop/task.hpp"
#include "platform/process/signals_windows.hpp"

namespace grapevine::io {

struct ChildSignals::Impl {
    Task report;
};

ChildSignals::ChildSignals(Runtime& runtime, std::function<void()> changed) : impl_(std::make_unique<Impl>()) {
    set_stop_listener([this, &runtime, changed = std::move(changed)] { impl_->report.defer(runtime, changed); });
}

ChildSignals::~ChildSignals() {
    set_stop_listener(nullptr);
}

}  // namespace grapevine::io
