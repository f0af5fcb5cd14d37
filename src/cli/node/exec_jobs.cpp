#include "cli/node/exec_jobs.hpp"

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>

#include "cli/shared/numbers.hpp"
#include "platform/loop/task.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/process/spawn_process.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

constexpr std::size_t kComplaintsMax = 4096;  // Only the last bytes of stderr are kept.

Answer failure(std::string_view text) {
    return {Answer::Disposition::failed, {text.begin(), text.end()}};
}

std::string last_line(std::string_view text) {
    while (!text.empty() && (text.back() == '\n' || text.back() == '\r' || text.back() == ' '))
        text.remove_suffix(1);
    const std::size_t newline = text.rfind('\n');
    return std::string(newline == std::string_view::npos ? text : text.substr(newline + 1));
}

}  // namespace

class ExecJobs::Job {
public:
    using Done = std::function<void(Answer)>;  // Destroys the job.

    Job(io::Runtime& runtime, const ExecOptions& options, io::SpawnedProcess process, std::vector<std::uint8_t> payload,
        Done done)
        : runtime_(runtime),
          options_(options),
          process_(std::move(process)),
          payload_(std::move(payload)),
          done_(std::move(done)) {}

    ~Job() {
        unwatch();
        if (process_.pid != 0) io::kill_and_reap(process_);
    }
    Job(const Job&) = delete;
    Job& operator=(const Job&) = delete;

    // Returns false if the job's descriptors cannot be watched.
    bool start(base::Duration time_left) {
        const base::Duration limit = std::min(options_.time_max, time_left);
        timer_.after(runtime_, limit, {},
                     [this, limit] { fail("no answer within " + duration_text(limit) + ": killed"); });
        const bool watched = watch(in_watch_, process_.in, [this] { close_input(); }) &&
                             watch(out_watch_, process_.out, [this] { on_output(); }) &&
                             watch(err_watch_, process_.err, [this] { on_errors(); }) &&
                             watch(exit_watch_, process_.ended, [this] { on_exit(); });
        if (watched) feed();
        return watched;
    }

private:
    bool watch(io::FdWatch& slot, const io::Fd& fd, io::Runtime::Work work) {
        slot = runtime_.watch(fd.get(), std::move(work)).value_or(io::FdWatch());
        return static_cast<bool>(slot);
    }

    void unwatch() {
        for (auto* slot : {&in_watch_, &out_watch_, &err_watch_, &exit_watch_})
            slot->reset();
        timer_.cancel();
    }

    void feed() {
        while (in_watch_ && fed_ < payload_.size()) {
            const io::Transfer put = io::write_some(process_.in.get(), base::as_text(payload_).substr(fed_));
            if (put.bytes > 0)
                fed_ += put.bytes;
            else if (put.would_block)
                return in_watch_.when_writable([this] { feed(); });
            else
                break;  // The child closed its stdin; discard the remaining input.
        }
        close_input();
    }

    void close_input() {
        in_watch_.reset();
        process_.in.reset();
    }

    void on_output() {
        io::Chunk chunk;
        const auto text = io::read_chunk(process_.out.get(), chunk);
        if (!text) return out_watch_.reset();
        reply_.insert(reply_.end(), text->begin(), text->end());
        if (reply_.size() > options_.output_max)
            fail("more than " + std::to_string(options_.output_max) + " bytes of output: killed");
    }

    void on_errors() {
        io::Chunk chunk;
        const auto text = io::read_chunk(process_.err.get(), chunk);
        if (!text) return err_watch_.reset();
        keep_complaint(*text);
    }

    void keep_complaint(std::string_view text) {
        if (options_.shows_errors) (void)io::write_fully(io::kStderr, text);
        complaints_ += text;
        if (complaints_.size() > kComplaintsMax) complaints_.erase(0, complaints_.size() - kComplaintsMax);
    }

    void on_exit() {
        if (!io::has_exited(process_)) return;
        const int status = io::kill_and_reap(process_);
        io::drain(process_.out.get(),
                  [this](std::string_view text) { reply_.insert(reply_.end(), text.begin(), text.end()); });
        io::drain(process_.err.get(), [this](std::string_view text) { keep_complaint(text); });
        if (status != 0) {
            const std::string line = last_line(complaints_);
            return fail(line.empty() ? io::describe_wait_status(status) : line);
        }
        if (reply_.size() > options_.output_max)
            return fail("more than " + std::to_string(options_.output_max) + " bytes of output");
        finish({Answer::Disposition::done, std::move(reply_)});
    }

    void fail(const std::string& text) { finish(failure(text)); }

    // Destroys this object.
    void finish(Answer answer) {
        const Done done = std::exchange(done_, {});
        done(std::move(answer));
    }

    io::Runtime& runtime_;
    const ExecOptions& options_;
    io::SpawnedProcess process_;
    std::vector<std::uint8_t> payload_;
    Done done_;
    std::size_t fed_ = 0;
    std::vector<std::uint8_t> reply_;
    std::string complaints_;
    io::FdWatch in_watch_, out_watch_, err_watch_, exit_watch_;
    io::Task timer_;
};

ExecJobs::ExecJobs(io::Runtime& runtime, ExecOptions options) : runtime_(runtime), options_(std::move(options)) {}
ExecJobs::~ExecJobs() = default;

void ExecJobs::run(const Incoming& incoming, Answerer answer) {
    run(incoming.payload,
        {"GRAPEVINE_FROM=" + incoming.from_id, "GRAPEVINE_NAME=" + incoming.name,
         std::string("GRAPEVINE_KIND=") + (incoming.is_request ? "request" : "send")},
        incoming.time_left, std::move(answer));
}

void ExecJobs::run(std::vector<std::uint8_t> input, const std::vector<std::string>& environment,
                   base::Duration time_left, Answerer answer) {
    const base::TimePoint now = runtime_.now();
    waiting_.push_back({std::move(input), environment, time_left, now, std::move(answer)});
    start_waiting(now);
}

void ExecJobs::start_waiting(base::TimePoint now) {
    while (!waiting_.empty() && jobs_.size() < options_.jobs_max) {
        Waiting next = std::move(waiting_.front());
        waiting_.pop_front();
        start(std::move(next), now);
    }
}

void ExecJobs::start(Waiting next, base::TimePoint now) {
    const base::Duration waited = now - next.since;
    if (waited >= next.time_left) return next.answer(failure("its deadline passed before the command could start"));
    auto process = io::spawn_process(io::shell_command(options_.command), io::ChildInput::pipe, next.environment);
    if (!process) return next.answer(failure(process.error().message));
    const std::uint64_t id = ++last_id_;
    const auto done = [this, id, answer = std::move(next.answer)](Answer given) {
        jobs_.erase(id);
        answer(std::move(given));
        start_waiting(runtime_.now());
    };
    const auto job =
        jobs_.emplace(id, std::make_unique<Job>(runtime_, options_, std::move(*process), std::move(next.input), done));
    if (!job.first->second->start(next.time_left - waited)) done(failure("the process cannot be watched"));
}

}  // namespace grapevine::apps
