#include "tools/supervisor/up_in_process.hpp"

#include <optional>
#include <string>

#include <boost/json/serialize.hpp>

#include "base/json.hpp"
#include "base/units.hpp"
#include "cli/shared/stdio.hpp"
#include "cli/shared/terminal.hpp"
#include "platform/process/load_sampler.hpp"
#include "platform/process/process.hpp"
#include "platform/process/standard_streams.hpp"
#include "tools/supervisor/console_child.hpp"
#include "tools/supervisor/in_process_cluster.hpp"

namespace grapevine::apps {

namespace {

constexpr base::Duration kLookWhileBroken = std::chrono::milliseconds(100);
constexpr base::Duration kLookWhileWhole = std::chrono::seconds(1);
constexpr base::Duration kIdleAfter = std::chrono::seconds(30);

class UpInProcess {
public:
    explicit UpInProcess(const UpOptions& options) : options_(options), plan_(*options.in_process) {}

    int run() {
        runtime_.on_signal(io::kEndSignals,
                           [this](io::Signal) { stop(options_.duration ? verdict() : cli::Exit::done); });
        if (options_.json) states_.emplace(runtime_, io::kStdout);
        cluster_.emplace(plan_, options_.cluster.root, io::usable_cores(), options_.cluster.observer);
        if (const auto seconds = cluster_->probe_interval().count(); seconds > 1)
            say("to limit the CPU load, these nodes probe their neighbours every " + std::to_string(seconds) +
                " s, not every second");
        if (options_.duration) runtime_.at(began_ + *options_.duration, {}, [this] { on_time_over(); });
        look();
        runtime_.run();
        if (states_) states_->finish();
        return cli::exit_code(exit_);
    }

private:
    void start_console() {
        const ClusterSpec& spec = options_.cluster;
        const auto listen = options_.console_listen ? std::optional(options_.console_listen->text()) : std::nullopt;
        ConsoleChild::Config config{spec.programs, spec.root / "collector", {}, Cluster::mesh_name(0), {},
                                    listen,        options_.console_more};
        config.more.insert(config.more.end(), {"--seed", status_.seed});
        console_.emplace(runtime_, std::move(config), [this](const std::string& line) { say(line); });
        console_->start([this] {
            if (console_->running()) say("console  " + console_->link());
        });
    }

    void say(const std::string& line) { options_.json ? remark(line) : screen_.say(line); }
    [[nodiscard]] bool is_whole() const { return status_.whole == plan_.nodes; }
    [[nodiscard]] cli::Exit verdict() const { return is_whole() ? cli::Exit::done : cli::Exit::not_ready; }

    void look() {
        if (stopping_) return;
        const bool was_whole = is_whole();
        const bool was_overloaded = status_.overloaded > 0;
        status_ = cluster_->status();
        if (options_.console && !console_ && !status_.seed.empty()) start_console();
        if (!status_.error.empty()) {
            remark("--in-process: " + std::to_string(status_.started) +
                   " nodes have started, and the next one has not: " + status_.error);
            return stop(cli::Exit::failed);
        }
        if (runtime_.now() - sampled_ >= kLookWhileWhole || is_whole() != was_whole) sample();
        if (is_whole() && !was_whole) {
            converged_after_ = runtime_.now() - broken_since_;
            settled_at_ = runtime_.now() + kIdleAfter;
        }
        if (was_whole && !is_whole()) broken_since_ = runtime_.now();
        if (is_whole() != was_whole && !(options_.json && options_.duration)) report();
        if (!options_.json && inspect_terminal(io::kStdout).live)
            screen_.draw({line()});
        else if (!options_.json && was_whole && is_whole() && status_.overloaded == 0 &&
                 (was_overloaded || has_settled()))
            report();
        runtime_.at(runtime_.now() + (is_whole() ? kLookWhileWhole : kLookWhileBroken), {}, [this] { look(); });
    }

    // Returns true once, a while after each convergence, when the rates no longer include the cost of booting.
    bool has_settled() {
        if (runtime_.now() < settled_at_) return false;
        settled_at_ = base::TimePoint::max();
        return true;
    }

    void sample() {
        sampled_ = runtime_.now();
        load_ = sampler_.sample(sampled_);
    }

    [[nodiscard]] std::string line() const {
        std::string text = std::to_string(status_.started) + " of " + std::to_string(plan_.nodes) + " nodes run in " +
                           std::to_string(plan_.meshes()) + (plan_.meshes() == 1 ? " mesh; " : " meshes; ");
        const std::string converged = broken_since_ > began_ ? "whole again after " : "converged in ";
        text += is_whole() ? converged + std::to_string(base::in_ms(converged_after_)) + " ms"
                           : std::to_string(status_.whole) + " know their whole mesh";
        if (status_.overloaded > 0) text += "; overloaded: " + std::to_string(status_.overloaded);
        return text + "; " + std::to_string(load_.cpu_millicores / 10) + " % of a core, " +
               std::to_string(load_.memory_kib / 1024) + " MiB";
    }

    void report() {
        if (!states_) return screen_.say(line());
        if (states_->pending() > Screen::kPendingMax) return;
        boost::json::object state{
            {"nodes", plan_.nodes},        {"meshes", plan_.meshes()}, {"loops", cluster_->loops()},
            {"started", status_.started},  {"whole", status_.whole},   {"overloaded", status_.overloaded},
            {"converged", is_whole()},     {"converged_ms", nullptr},  {"cpu_millicores", load_.cpu_millicores},
            {"rss_kib", load_.memory_kib}, {"pid", io::process_id()},  {"data_dir", options_.cluster.root.string()},
            {"console", nullptr}};
        if (is_whole()) state["converged_ms"] = base::in_ms(converged_after_);
        if (console_ && console_->running()) state["console"] = console_->link();
        states_->write(boost::json::serialize(state) + '\n');
        if (states_->broken()) stop(cli::Exit::failed);
    }

    void on_time_over() {
        if (stopping_) return;
        report();
        stop(verdict());
    }

    void stop(cli::Exit exit) {
        if (std::exchange(stopping_, true)) return;
        exit_ = exit;
        if (console_)
            console_->stop([this] { runtime_.stop(); });
        else
            runtime_.stop();
    }

    const UpOptions& options_;
    const InProcessPlan& plan_;
    io::Runtime runtime_;
    Screen screen_{runtime_, io::kStdout};
    std::optional<Output> states_;  // With --json.
    const base::TimePoint began_ = runtime_.now();
    base::TimePoint broken_since_ = began_;
    base::Duration converged_after_{};
    base::TimePoint settled_at_ = base::TimePoint::max();
    io::LoadSampler sampler_{began_};
    base::TimePoint sampled_ = began_;
    io::ProcessLoad load_;
    InProcessStatus status_;
    std::optional<InProcessCluster> cluster_;
    std::optional<ConsoleChild> console_;
    bool stopping_ = false;
    cli::Exit exit_ = cli::Exit::done;
};

}  // namespace

int run_in_process(const UpOptions& options) {
    if (const auto fits = check_room(*options.in_process, machine_room()); !fits) return cli::fail_with(fits.error());
    return UpInProcess(options).run();
}

}  // namespace grapevine::apps
