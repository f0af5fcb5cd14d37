#include "tools/supervisor/child_process.hpp"

#include <utility>

#include "platform/files/files.hpp"
#include "platform/process/process.hpp"

namespace grapevine::apps {

base::Result<std::unique_ptr<ChildProcess>> ChildProcess::start(io::Runtime& runtime,
                                                                const std::vector<std::string>& command,
                                                                const std::filesystem::path& log, Handlers handlers) {
    if (!io::is_executable(command[0]))
        return base::fail(base::ErrorCode::not_found, command[0] + ": is not an executable file");
    auto opened = ChildLog::open(log);
    if (!opened) return tl::unexpected(opened.error());
    auto process = io::spawn_process(command);
    if (!process) return tl::unexpected(process.error());
    std::unique_ptr<ChildProcess> child(
        new ChildProcess(runtime, std::move(*process), std::move(*opened), std::move(handlers)));
    child->watch();
    return child;
}

ChildProcess::ChildProcess(io::Runtime& runtime, io::SpawnedProcess process, ChildLog log, Handlers handlers)
    : runtime_(runtime),
      process_(std::move(process)),
      log_(std::move(log)),
      handlers_(std::move(handlers)),
      started_(runtime.now()) {}

ChildProcess::~ChildProcess() {
    if (running()) io::kill_and_reap(process_);
}

// Watching a new descriptor fails only if the kernel is out of memory. The child then never becomes ready, and is still
// killed at the end.
void ChildProcess::watch() {
    const auto watched = [this](int fd, io::Runtime::Work work) {
        return runtime_.watch(fd, std::move(work)).value_or(io::FdWatch());
    };
    out_watch_ = watched(process_.out.get(), [this] { on_output(); });
    err_watch_ = watched(process_.err.get(), [this] { on_errors(); });
    exit_watch_ = watched(process_.ended.get(), [this] { on_exit(); });
}

void ChildProcess::unwatch() {
    for (auto* watch : {&out_watch_, &err_watch_, &exit_watch_})
        watch->reset();
    kill_task_.cancel();
}

void ChildProcess::on_output() {
    io::Chunk chunk;
    const auto text = io::read_chunk(process_.out.get(), chunk);
    if (!text) return out_watch_.reset();  // The process itself has a watch of its own.
    take_output(*text);
    if (const auto line = first_line()) {
        const auto handler = std::exchange(handlers_.on_first_line, {});
        handler(*line);
    }
}

void ChildProcess::take_output(std::string_view text) {
    if (handlers_.on_output && !text.empty()) handlers_.on_output(text);
    keep_line(text);
}

void ChildProcess::keep_line(std::string_view text) {
    if (!handlers_.on_first_line) return;
    line_ += text;
    if (line_.size() > kFirstLineMax && line_.find('\n') > kFirstLineMax) {
        handlers_.on_first_line = {};
        line_ = {};
    }
}

std::optional<std::string> ChildProcess::first_line() const {
    const std::size_t end = handlers_.on_first_line ? line_.find('\n') : std::string::npos;
    return end != std::string::npos ? std::optional(line_.substr(0, end)) : std::nullopt;
}

void ChildProcess::on_errors() {
    io::Chunk chunk;
    const auto text = io::read_chunk(process_.err.get(), chunk);
    if (!text) return err_watch_.reset();
    keep_log(*text);
}

void ChildProcess::keep_log(std::string_view text) {
    log_.append(text);
    if (!running()) log_.close();  // Exited children are retained, and must not each hold a descriptor.
    if (handlers_.on_log && !text.empty()) handlers_.on_log(text);
}

void ChildProcess::on_exit() {
    if (!io::has_exited(process_)) return;
    const int status = io::reap(process_);
    io::drain(process_.out.get(), [this](std::string_view text) { take_output(text); });
    io::drain(process_.err.get(), [this](std::string_view text) { keep_log(text); });
    unwatch();
    process_ = {};
    note("ended, " + io::describe_wait_status(status));
    const auto line = first_line();
    const Handlers handlers = std::exchange(handlers_, {});
    // The handlers may destroy this object, so do not use it below.
    if (line) handlers.on_first_line(*line);
    handlers.on_exit(status);
}

void ChildProcess::signal(io::Signal signal) const {
    if (running()) io::send_signal(process_, signal);
}

std::optional<bool> ChildProcess::stop_since() const {
    return running() ? io::stop_since(process_) : std::nullopt;
}

void ChildProcess::terminate(base::Duration grace) {
    if (!running() || kill_task_.is_pending()) return;
    signal(io::Signal::terminate);
    signal(io::Signal::resume);  // A stopped process cannot handle SIGTERM.
    kill_task_.after(runtime_, grace, {}, [this] { signal(io::Signal::kill); });
}

}  // namespace grapevine::apps
