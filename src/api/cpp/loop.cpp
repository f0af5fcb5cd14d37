#include <source_location>
#include <utility>

#include <grapevine/loop.hpp>

#include "api/cpp/convert.hpp"
#include "api/cpp/user_code.hpp"
#include "platform/loop/runtime.hpp"

namespace grapevine {

Loop::Loop() : runtime_(std::make_unique<io::Runtime>()) {}
Loop::~Loop() = default;

void Loop::run() {
    runtime_->run();
}
Result<int> Loop::descriptor() {
    runtime_->check_thread(std::source_location::current());
    return runtime_->descriptor();
}
bool Loop::run_ready() {
    return runtime_->run_ready();
}
void Loop::stop() {
    runtime_->stop();
}
void Loop::post(std::function<void()> work) {
    runtime_->post([runtime = runtime_.get(), work = std::move(work)] { run_user_code(*runtime, "Loop::post", work); });
}

void Loop::after(std::chrono::nanoseconds delay, std::function<void()> work) {
    runtime_->check_thread(std::source_location::current());
    const auto guarded = [this, work = std::move(work)] { run_user_code(*runtime_, "Loop::after", work); };
    runtime_->at(runtime_->now() + delay, base::Duration(0), guarded, telemetry::Kind::app_timer);
}

void Loop::on_terminate(std::function<void(int)> handler) {
    runtime_->check_thread(std::source_location::current());
    runtime_->on_signal({io::Signal::interrupt, io::Signal::terminate},
                        [this, handler = std::move(handler)](io::Signal signal) {
                            run_user_code(*runtime_, "Loop::on_terminate", [&] { handler(io::number_of(signal)); });
                        });
}

io::Runtime& Loop::runtime() {
    return *runtime_;
}

}  // namespace grapevine
