#include "platform/fork/forked_process.hpp"

namespace grapevine::io {

base::Result<std::unique_ptr<ForkedProcess>> ForkedProcess::start(const std::function<void()>&) {
    return base::fail(base::ErrorCode::invalid, "needs fork(), which Windows does not have");
}

void tell_parent(std::string_view) {}

void on_each_cpu_second(void (*)(int)) {}

}  // namespace grapevine::io
