#include "tools/supervisor/experiments.hpp"

#include <algorithm>
#include <utility>

#include <boost/json/array.hpp>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

#include "api/toolkit/text.hpp"
#include "base/encoding.hpp"
#include "base/json.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/text.hpp"
#include "platform/files/places.hpp"
#include "services/common/operation.hpp"
#include "tools/supervisor/experiment_views.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

constexpr std::size_t kEventNameMax = 32;
constexpr std::size_t kLogKept = 4096;  // Bytes of the child's stderr that are kept.

// Maps the common exit codes to error codes.
base::ErrorCode error_code_of(int wait_status) {
    const auto is = [&](cli::Exit code) { return io::exit_code_of(wait_status) == cli::exit_code(code); };
    if (is(cli::Exit::usage)) return base::ErrorCode::invalid;
    if (is(cli::Exit::not_found)) return base::ErrorCode::not_found;
    return is(cli::Exit::denied) ? base::ErrorCode::denied : base::ErrorCode::failed;
}

}  // namespace

std::optional<object> decode_experiment_event(std::string_view line) {
    if (line.size() > Experiments::kLineMax) return std::nullopt;
    auto event = base::parse_json_object("event", line);
    if (!event) return std::nullopt;
    const std::string name = text_in(*event, "event");
    const bool is_name =
        !name.empty() && name.size() <= kEventNameMax &&
        std::all_of(name.begin(), name.end(), [](char c) { return (c >= 'a' && c <= 'z') || c == '_'; });
    if (!is_name || !base::unsigned_member(*event, "at")) return std::nullopt;
    return std::move(*event);
}

Experiments::Experiments(io::Runtime& runtime, Config config, Effects effects)
    : runtime_(runtime),
      config_(std::move(config)),
      effects_(std::move(effects)),
      tests_(runtime, config_.programs / io::program_file("grapevine"), config_.run_dir / "experiments.log") {}

base::Status Experiments::check_idle() const {
    if (!is_busy()) return {};
    return base::fail(base::ErrorCode::busy, runs_.back().command + " is running; wait for it to end, or stop it");
}

void Experiments::add_run(ExperimentKind kind, std::string command) {
    log_.clear();
    summary_.reset();
    ExperimentRun& run = runs_.emplace_back();
    run.id = ++last_id_;
    run.kind = kind;
    run.command = std::move(command);
    run.started_unix_ms = runtime_.wall_now().unix_ms;
}

void Experiments::end_run() {
    runs_.back().state = ExperimentRun::State::ended;
    runs_.back().ended_unix_ms = runtime_.wall_now().unix_ms;
    tell(nullptr);
}

base::Status Experiments::report(host::ClientId client, const ExperimentEventRequest& told) {
    if (reporter_ != client) {
        if (auto idle = check_idle(); !idle) return idle;
        const auto event = decode_experiment_event(told.event);
        if (!event || text_in(*event, "event") != "begun") return base::invalid("request: a run begins with 'begun'");
        add_run(told.kind, told.command);
        runs_.back().is_reported = true;
        reporter_ = client;
    }
    on_event(told.event);
    if (summary_) on_gone(client);
    return {};
}

void Experiments::on_gone(host::ClientId client) {
    if (reporter_ != client) return;
    reporter_.reset();
    if (!summary_) log_ = "the command has ended without reporting a result";
    const object* load = summary_ ? object_in(*summary_, "load") : nullptr;
    const bool has_lost = load != nullptr && number_in(*load, "lost") > 0;
    judge(runs_.back(), has_lost ? 1 : 0);
    end_run();
}

base::Status Experiments::start(host::ClientId client, const ExperimentRequest& wanted) {
    if (auto idle = check_idle(); !idle) return idle;
    if (wanted.needs_faults && !config_.allow_faults) {
        return base::fail(base::ErrorCode::denied,
                          "these nodes do not allow faults; start them with grapevine up --allow-faults");
    }
    std::vector<std::string> command{(config_.programs / io::program_file("grapevine")).string()};
    command.insert(command.end(), wanted.words.begin(), wanted.words.end());
    command.insert(command.end(), {"--events", "--up", config_.run_dir.string()});
    ChildProcess::Handlers handlers;
    handlers.on_output = [this](std::string_view text) { on_output(text); };
    handlers.on_log = [this](std::string_view text) { on_log(text); };
    handlers.on_exit = [this](int status) { on_exit(status); };
    lines_.emplace(kLineMax);
    auto process = ChildProcess::start(runtime_, command, config_.run_dir / "experiments.log", std::move(handlers));
    if (!process) return tl::unexpected(process.error());
    process_ = std::move(*process);
    add_run(wanted.kind, "grapevine " + joined(wanted.words, " "));
    starter_ = client;
    late_.after(runtime_, kBeginWithin, {}, [this] { on_late(); });
    return {};
}

void Experiments::refuse(host::ClientId client, const base::Error& error) {
    effects_.answer(client, services::encode_control_error(error));
}

void Experiments::on_late() {
    if (starter_)
        refuse(*std::exchange(starter_, std::nullopt), {base::ErrorCode::busy, "it has not begun after 30 s"});
    process_->terminate();
}

void Experiments::on_output(std::string_view text) {
    lines_->push(text, [this](std::string_view line) { on_event(line); }, [this] { ++runs_.back().left_out; });
}

void Experiments::on_log(std::string_view text) {
    log_ += text;
    if (log_.size() > kLogKept) log_.erase(0, log_.size() - kLogKept);
}

void Experiments::on_event(std::string_view line) {
    auto event = decode_experiment_event(line);
    if (!event) return;
    ExperimentRun& run = runs_.back();
    run.events.push_back(boost::json::serialize(*event));
    bound_events();
    const std::string name = text_in(*event, "event");
    if (name == "begun" && run.state == ExperimentRun::State::starting) {
        run.state = ExperimentRun::State::running;
        late_.cancel();
        if (starter_) effects_.answer(*std::exchange(starter_, std::nullopt), encode_run_answer(run));
        while (runs_.size() > kRunsMax)
            runs_.pop_front();
    }
    tell(&*event);
    if (name == "ended") summary_ = std::move(*event);
}

void Experiments::bound_events() {
    std::size_t all = 0;
    for (const ExperimentRun& run : runs_)
        all += run.events.size();
    for (; all > kEventsMax; --all) {
        const auto longest = std::max_element(
            runs_.begin(), runs_.end(), [](const auto& a, const auto& b) { return a.events.size() < b.events.size(); });
        longest->events.pop_front();
        ++longest->left_out;
    }
}

// The child's last line on stderr, ignoring the supervisor's own notes.
std::string Experiments::log_tail() const {
    std::string last;
    for (std::size_t begin = 0; begin < log_.size();) {
        const std::size_t end = std::min(log_.find('\n', begin), log_.size());
        const std::string_view line = std::string_view(log_).substr(begin, end - begin);
        if (!line.empty() && !line.starts_with("grapevine up: ")) last = line;
        begin = end + 1;
    }
    constexpr std::string_view kSpeaker = "grapevine: ";
    return base::printable(last.starts_with(kSpeaker) ? last.substr(kSpeaker.size()) : last, 400);
}

void Experiments::judge(ExperimentRun& run, int wait_status) const {
    const bool was_stopped = run.state == ExperimentRun::State::stopping;
    if (!summary_) {
        const std::string words = log_tail();
        run.outcome = was_stopped ? "stopped" : "broken";
        run.why = words.empty() ? "it ended too early, " + io::describe_wait_status(wait_status) : words;
    } else if (number_in(*summary_, "failed") > 0) {
        run.outcome = "failed";
    } else if (was_stopped) {
        run.outcome = "stopped";
    } else if (wait_status != 0 && number_in(*summary_, "passed") > 0) {
        run.outcome = "failed";  // No step failed, but messages were lost.
        run.why = log_tail();
    } else {
        run.outcome = number_in(*summary_, "passed") > 0 ? "passed" : "skipped";
    }
}

void Experiments::on_exit(int wait_status) {
    process_.reset();
    late_.cancel();
    ExperimentRun& run = runs_.back();
    if (run.state == ExperimentRun::State::starting) {
        const std::string words = log_tail();
        const base::Error error{error_code_of(wait_status),
                                words.empty() ? run.command + ": " + io::describe_wait_status(wait_status) : words};
        runs_.pop_back();
        if (starter_) refuse(*std::exchange(starter_, std::nullopt), error);
        return;
    }
    judge(run, wait_status);
    end_run();
    for (const host::ClientId client : std::exchange(stoppers_, {}))
        effects_.answer(client, encode_run_answer(run));
}

base::Status Experiments::stop(host::ClientId client) {
    if (!is_busy() || runs_.back().state == ExperimentRun::State::starting)
        return base::fail(base::ErrorCode::not_found, "no experiment is running");
    if (reporter_) return base::invalid(runs_.back().command + " was started in a terminal; end it there with Ctrl-C");
    stoppers_.push_back(client);
    if (std::exchange(runs_.back().state, ExperimentRun::State::stopping) != ExperimentRun::State::stopping) {
        process_->terminate(kStopGrace);
        tell(nullptr);
    }
    return {};
}

void Experiments::tell(const object* news) {
    effects_.publish(encode_experiment_news(runs_.back(), news, runtime_.wall_now()));
}

void Experiments::list(host::ClientId client) {
    tests_.ask([this, client](const TestCatalogue& tests) {
        effects_.answer(client, encode_experiments(runs_, tests, config_.allow_faults));
    });
}

}  // namespace grapevine::apps
