// `grapevine up`: boots meshes of real node processes and shows them.

#include <algorithm>
#include <chrono>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/encoding.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "cli/send/load_view.hpp"
#include "cli/shared/programs.hpp"
#include "cli/shared/stdio.hpp"
#include "cli/shared/terminal.hpp"
#include "host/files/admission_files.hpp"
#include "platform/files/fd.hpp"
#include "platform/process/standard_streams.hpp"
#include "tools/program.hpp"
#include "tools/supervisor/cluster.hpp"
#include "tools/supervisor/console_child.hpp"
#include "tools/supervisor/run_dir.hpp"
#include "tools/supervisor/service_flow.hpp"
#include "tools/supervisor/supervisor_control.hpp"
#include "tools/supervisor/supervisor_views.hpp"
#include "tools/supervisor/up_in_process.hpp"
#include "tools/supervisor/up_options.hpp"
#include "tools/supervisor/up_view.hpp"

namespace grapevine::apps {
namespace {

constexpr base::Duration kProgressPeriod = std::chrono::milliseconds(100);
constexpr base::Duration kTablePeriod = std::chrono::seconds(1);
constexpr base::Duration kTableSlack = std::chrono::milliseconds(50);
constexpr int kPssEvery = 5;  // Sample PSS, which is expensive, only every this many tables.

// The last log line of a node that never became ready.
std::string why_never(const Child& child) {
    const std::vector<std::string> words =
        child.name.empty() && !child.asked_to_end() ? log_tail(child) : std::vector<std::string>();
    const auto last = std::find_if(words.rbegin(), words.rend(),
                                   [](const std::string& line) { return !line.starts_with("grapevine up: "); });
    return last == words.rend() ? "" : ": " + base::printable(*last, 400);
}

// Runs and displays a cluster for the requested time, then ends all its processes.
class Up {
public:
    Up(io::Runtime& runtime, const UpOptions& options)
        : runtime_(runtime),
          options_(options),
          screen_(runtime, io::kStdout),
          started_(runtime.now()),
          cluster_(runtime, options.cluster,
                   [this](Cluster::Event event, const Child* child) { on_event(event, child); }) {}

    int run() {
        runtime_.on_signal(io::kEndSignals, [this](io::Signal) { on_signal(); });
        if (options_.console) {
            console_.emplace(runtime_, console_config(), [this](const std::string& line) { say(line); });
            console_->start([this] { boot(); });
        } else {
            boot();
        }
        if (!options_.json) {
            tick();
        } else if (!options_.duration) {
            states_.emplace(runtime_, io::kStdout);
            states_->on_progress([this] { on_read(); });
        }
        runtime_.run();
        if (states_) states_->finish();
        return exit_code_;
    }

    // If true, the reported error refers to a log file.
    [[nodiscard]] bool boot_failed() const { return boot_failed_; }

private:
    [[nodiscard]] ConsoleChild::Config console_config() {
        const ClusterSpec& cluster = options_.cluster;
        ConsoleChild::Config config{
            cluster.programs,
            cluster.root / "collector",
            cluster.root,
            Cluster::mesh_name(0),
            {},
            options_.console_listen ? std::optional(options_.console_listen->text()) : std::nullopt,
            options_.console_more};
        if (cluster.admission == Admission::closed) {
            if (auto entry = ConsoleChild::admit(cluster.root, cluster.meshes, config.directory)) {
                config.entry = std::move(*entry);
            } else {
                say("console: " + entry.error().message + "; it does not join a mesh");
                config.mesh.clear();
            }
        }
        return config;
    }

    void boot() {
        if (stopping_) return;
        if (console_ && console_->running() && !options_.json) screen_.say("console  " + console_->link());
        auto control = SupervisorControl::start(runtime_, cluster_);
        if (!control) {
            stop(cli::fail_with(control.error()));
            return;
        }
        control_ = std::move(*control);
        if (const auto booted = cluster_.boot(); !booted) {
            stop(cli::fail_with(booted.error()));
            return;
        }
        if (options_.duration)
            runtime_.at(runtime_.now() + *options_.duration, base::Duration::zero(), [this] { on_time_over(); });
    }

    void say(const std::string& line) { options_.json ? remark(line) : screen_.say(line); }

    [[nodiscard]] ConsoleView console_view() const {
        return console_ ? ConsoleView{console_->url(), console_->link(), console_->running()} : ConsoleView{};
    }

    void draw(const Terminal& terminal, io::Detail detail) {
        screen_.draw(
            cluster_lines(terminal, cluster_, cluster_.sample(detail), console_view(), load_shown(), events_shown()));
    }

    // Starts a load from a gateway of the first mesh to the brokers of the second, or of the first if there is no
    // second. It begins once that gateway has heard of the second mesh, and resumes if it restarts.
    void start_load() {
        const Child* gateway = options_.produce > 0 ? cluster_.find_ready("mesh1", "gateway") : nullptr;
        if (gateway == nullptr || load_) return;
        if (options_.cluster.meshes > 1 && !knows_second_mesh_)
            return load_probe_.ask(gateway->spec.data_dir, R"({"op":"cache"})", std::chrono::seconds(5),
                                   [this](const base::Result<std::string>& line) {
                                       knows_second_mesh_ = line && line->find(R"("mesh":"mesh2")") != line->npos;
                                       load_due_.after(runtime_, std::chrono::milliseconds(50), {},
                                                       [this] { start_load(); });
                                   });
        shown_.from = gateway->name;
        shown_.name = options_.cluster.meshes > 1 ? "mesh2.broker" : "mesh1.broker";
        shown_.rate = options_.produce;
        load_.emplace(runtime_, gateway->spec.data_dir,
                      R"({"op":"produce","name":")" + shown_.name + R"(","rate":)" + std::to_string(shown_.rate) + "}");
    }

    void start_events() {
        const Child* from = cluster_.find_ready("mesh1", "broker");
        const Child* to = cluster_.find_ready(options_.cluster.meshes > 1 ? "mesh2" : "mesh1", "gateway");
        if (options_.events == 0 || events_ || from == nullptr || to == nullptr) return;
        events_.emplace(runtime_, EventsShown{.from = from->name, .to = to->name}, from->spec.data_dir,
                        to->spec.data_dir, options_.events);
    }

    void start_service() {
        const Child* server = cluster_.find_ready("mesh1", "gateway");
        const Child* client = cluster_.find_ready("mesh1", "broker");
        if (!options_.has_service || service_ || server == nullptr || client == nullptr) return;
        service_.emplace(runtime_, ServiceFlow::End{server->name, server->spec.data_dir},
                         ServiceFlow::End{client->name, client->spec.data_dir});
    }

    [[nodiscard]] const EventsShown* events_shown() const { return events_ ? &events_->shown() : nullptr; }

    [[nodiscard]] std::optional<LoadShown> load_shown() const {
        if (!load_) return std::nullopt;
        LoadShown out = shown_;
        out.view = load_->view();
        out.trouble = load_->trouble();
        return out;
    }

    // Gateways and the console start with tickets for the meshes that exist. This gives them one for a later mesh.
    void admit_visitors(const std::string& mesh) {
        const ClusterSpec& spec = options_.cluster;
        if (spec.admission != Admission::closed || cluster_.meshes() > Cluster::kVisitsMax + 1) return;
        const auto give = [&](const std::filesystem::path& data_dir, wire::Control control) {
            if (std::error_code ignored; std::filesystem::exists(data_dir / ("visit-" + mesh), ignored)) return;
            const auto admitted = admit_to(spec.root, mesh, data_dir, wire::AdmissionUse::visitor, control);
            const auto ticket = admitted ? host::read_ticket_file(admitted->ticket) : tl::unexpected(admitted.error());
            if (!ticket) return say("cannot admit a visitor to " + mesh + ": " + ticket.error().message);
            const auto request = admissions_.emplace(admissions_.end(), runtime_);
            request->ask(data_dir, R"({"op":"admit","ticket":")" + wire::admission_text(*ticket) + R"("})",
                         ConsoleChild::kReadyWithin, [](const auto&) {});
        };
        admissions_.remove_if([](const host::ControlStream& request) { return !request.is_open(); });
        for (const Child* other : cluster_.nodes().children())
            if (other->state == ChildState::ready && other->spec.type == "gateway" && other->spec.mesh != mesh)
                give(other->spec.data_dir, wire::Control::none);
        if (console_ && mesh != Cluster::mesh_name(0)) give(spec.root / "collector" / "node", wire::Control::observe);
    }

    void on_event(Cluster::Event event, const Child* child) {
        if (control_) control_->on_event(event, child);
        if (child != nullptr && child->state == ChildState::ready) admit_visitors(child->spec.mesh);
        if (event == Cluster::Event::ended) say(label(*child) + ": ended, " + describe_end(*child) + why_never(*child));
        if (event == Cluster::Event::converged) on_converged();
        if (event != Cluster::Event::boot_failed) return;
        boot_failed_ = true;
        stop(cli::exit_code(cli::Exit::failed));
    }

    // Rates are measured from the first convergence, so that booting does not count towards an idle node's cost.
    void on_converged() {
        if (!std::exchange(ever_converged_, true)) cluster_.mark();
        start_load();
        start_events();
        start_service();
        if (states_)
            print_state();
        else if (!options_.json && !inspect_terminal(io::kStdout).live)
            draw(inspect_terminal(io::kStdout), io::Detail::with_pss);
    }

    [[nodiscard]] std::string state() {
        return cluster_json(cluster_, cluster_.sample(io::Detail::with_pss), console_view(), load_shown(),
                            events_shown());
    }

    // Never blocks. A slow reader skips to the newest state.
    void print_state() {
        outdated_ = states_->pending() > 0;
        if (!outdated_) states_->write(state());
        stop_if_nobody_reads();
    }

    void on_read() {
        if (outdated_ && states_->pending() == 0 && cluster_.converged()) print_state();
        stop_if_nobody_reads();
    }

    void stop_if_nobody_reads() {
        if (states_->broken()) stop(cli::exit_code(cli::Exit::failed));
    }

    // On a live terminal, draws a progress line while booting, and afterwards the table with the last second's rates.
    void tick() {
        const Terminal terminal = inspect_terminal(io::kStdout);
        if (stopping_ || !terminal.live) return;
        const bool booting = !ever_converged_ && cluster_.ready() < cluster_.planned();
        if (booting) {
            screen_.draw({progress_line(cluster_, runtime_.now() - started_)});
        } else {
            const io::Detail detail = tables_++ % kPssEvery == 0 ? io::Detail::with_pss : io::Detail::cheap;
            draw(terminal, detail);
            cluster_.mark();
        }
        runtime_.at(runtime_.now() + (booting ? kProgressPeriod : kTablePeriod), kTableSlack, [this] { tick(); });
    }

    void on_time_over() {
        if (stopping_) return;
        if (options_.json) {
            states_.emplace(runtime_, io::kStdout);
            states_->write(state());
            stop_if_nobody_reads();
        } else if (!inspect_terminal(io::kStdout).live) {
            draw(inspect_terminal(io::kStdout), io::Detail::with_pss);
        }
        stop(cluster_.converged() && cluster_.is_whole() ? 0 : cli::exit_code(cli::Exit::not_ready));
    }

    void on_signal() {
        const bool failed_attempts = options_.duration.has_value() && !cluster_.converged();
        stop(failed_attempts ? cli::exit_code(cli::Exit::not_ready) : 0);
    }

    // Always finishes, because children are killed after the grace period. Nodes stop before the console, so that
    // its timeline has their end.
    void stop(int exit_code) {
        if (std::exchange(stopping_, true)) return;
        exit_code_ = exit_code;
        load_.reset();
        events_.reset();
        service_.reset();
        load_probe_.close();
        load_due_.cancel();
        // Deferred, because control_ may be handling the request that caused this stop.
        runtime_.post([this] { control_.reset(); });
        cluster_.stop([this] {
            if (console_)
                console_->stop([this] { runtime_.stop(); });
            else
                runtime_.stop();
        });
    }

    io::Runtime& runtime_;
    const UpOptions& options_;
    Screen screen_;
    base::TimePoint started_;
    int tables_ = 0;
    bool ever_converged_ = false;
    bool stopping_ = false;
    bool boot_failed_ = false;
    int exit_code_ = 0;
    std::optional<Output> states_;  // The --json output. With --for, it is opened only at the end.
    bool outdated_ = false;
    std::optional<ConsoleChild> console_;
    std::optional<LoadFollower> load_;
    LoadShown shown_;
    std::optional<EventFlow> events_;
    std::optional<ServiceFlow> service_;
    std::list<host::ControlStream> admissions_;
    host::ControlStream load_probe_{runtime_};
    io::Task load_due_;
    bool knows_second_mesh_ = false;
    Cluster cluster_;  // Its callbacks use the members above.
    std::unique_ptr<SupervisorControl> control_;
};

// In closed meshes the console's tickets let it observe. Without a console, `grapevine top` asks through the first
// node.
base::Status name_observer(UpOptions& options) {
    ClusterSpec& cluster = options.cluster;
    if (options.console ? cluster.admission == Admission::closed : options.in_process.has_value()) return {};
    const auto id =
        id_in(options.console ? cluster.root / "collector" / "node"
                              : cluster.root / Cluster::mesh_name(0) / (cluster.per_mesh.front().type + "-1"));
    if (!id) return tl::unexpected(id.error());
    cluster.observer = *id;
    return {};
}

int run_up(const cli::Parsed& parsed) {
    auto options = parse_up_options(parsed);
    if (!options) return cli::fail_with(options.error());
    const auto command = find_program(kCommandProgram);
    if (!command) return cli::fail_with(command.error());
    auto directory = RunDir::open(options->data_dir);
    if (!directory) return cli::fail_with(directory.error());
    options->cluster.programs = command->parent_path();
    options->cluster.root = directory->path();
    io::raise_descriptor_limit();
    if (const auto named = name_observer(*options); !named) return cli::fail_with(named.error());
    if (options->in_process) return run_in_process(*options);
    io::Runtime runtime;
    Up up(runtime, *options);
    const int code = up.run();
    if (up.boot_failed()) directory->leave();
    return code;
}

}  // namespace

Command up_command() {
    return {
        .name = "up",
        .details =
            "Each mesh is seeded by its first node; all listen on 127.0.0.1. The nodes end with this command, however "
            "it ends. It has converged when every running node's directory holds exactly its mesh's running nodes, "
            "and it has a neighbour unless it is alone; converged_ms counts from the last start of a node (later: "
            "from the last end of one). Their telemetry goes to a console that ends with them, for its pages and "
            "`grapevine telemetry`.",
        .codes = "0 ended as asked, 1 failed, 2 usage, 3 not converged when --for was over",
        .flags = up_flags(),
        .run = run_up};
}

}  // namespace grapevine::apps
