#include "grapevine/node_main.hpp"

#include <fcntl.h>
#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <boost/json/object.hpp>
#include <grapevine/node.hpp>

#include "cli/flags.hpp"
#include "cli/json.hpp"
#include "cli/version.hpp"
#include "grapevine/node_main_settings.hpp"
#include "grapevine/node_reload.hpp"
#include "grapevine/node_start.hpp"
#include "grapevine/service_report.hpp"
#include "io/files/data_dir.hpp"
#include "io/files/fd.hpp"
#include "io/log/output.hpp"
#include "io/loop/orphans.hpp"
#include "io/loop/runtime.hpp"
#include "paths/likelihood.hpp"
#include "wire/addr.hpp"

namespace grapevine {
namespace {

using cli::Exit;

constexpr int kDataDirsMax = 64;                        // Default data directories tried for one mesh and type.
constexpr std::chrono::milliseconds kLeaveLimit{1900};  // A leave that takes longer is cut off: 2 s are promised.
constexpr std::chrono::seconds kTrimFirst{10}, kTrimEvery{60};
constexpr base::Duration kTicketFirst = std::chrono::milliseconds(250);  // Joining and finding a relay take as long.
constexpr base::Duration kTicketLast = std::chrono::seconds(8);          // Pauses double until then.

const char* environment_of(const char* name) {
    return std::getenv(name);
}

int fail_with(const Error& error) {
    return cli::fail_with({static_cast<base::ErrorCode>(error.code), error.message});
}

std::string line_of(std::string_view event, const Node& node) {
    boost::json::object line;
    line["event"] = event;
    line["name"] = cli::json_text(node.name());
    line["id"] = node.id();
    line["ticket"] = node.ticket();
    line["addrs"] = cli::json_texts(node.addresses());
    return cli::json_line(line);
}

// From where a ticket leads to its node. open: from outside, if the router lets everybody in.
enum class Reach : std::uint8_t { machine, network, open, anywhere };

Reach reach_of(const std::string& ticket) {
    Reach reach = Reach::machine;
    const auto told = wire::parse_ticket(ticket);
    for (const wire::TransportAddr& addr : told ? told->addrs : std::vector<wire::TransportAddr>()) {
        const auto* direct = std::get_if<base::SocketAddr>(&addr);
        const Reach by_this = direct == nullptr            ? Reach::anywhere
                              : direct->is_loopback()      ? Reach::machine
                              : paths::is_private(*direct) ? Reach::network
                                                           : Reach::open;
        reach = std::max(reach, by_this);
    }
    return reach;
}

// Without --data-dir: the first directory that no other node uses, so that the n-th node of a type on a machine keeps
// its identity over restarts.
Result<std::unique_ptr<Node>> start_in_free_dir(Loop& loop, NodeOptions options, const NodeStart::Before& before,
                                                const NodeStart::Announce& announce) {
    const std::filesystem::path state = cli::default_state_dir(environment_of);
    if (state.empty())
        return tl::unexpected(Error{Error::Code::invalid, "--data-dir: is required where HOME is not set"});
    for (int number = 1; number <= kDataDirsMax; ++number) {
        options.data_dir = state / options.mesh / (options.type + (number == 1 ? "" : "-" + std::to_string(number)));
        if (io::data_dir_holder(options.data_dir)) continue;
        auto node = NodeStart(loop, options, before).run(announce);
        if (node || !io::data_dir_holder(options.data_dir)) return node;
    }
    return tl::unexpected(Error{Error::Code::busy, "--data-dir: all " + std::to_string(kDataDirsMax) + " under '" +
                                                       (state / options.mesh).string() + "' are in use"});
}

// Whether a hangup means that this program's terminal was closed. A service has none.
bool has_terminal() {
    return io::Fd(::open("/dev/tty", O_RDONLY | O_NOCTTY | O_NONBLOCK | O_CLOEXEC)).valid();
}

// Runs one node from `ready` to the end of its leave.
class Service {
public:
    // From here on a signal waits for run(), so that one that comes with the ready line is a leave, too.
    explicit Service(Loop& loop)
        : loop_(loop),
          report_(loop.runtime(), environment_of),
          orphans_(loop.runtime()),
          has_terminal_(has_terminal()) {
        for (const char* name : {"NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"})
            ::unsetenv(name);  // They are not for the processes that this one starts.
        loop_.runtime().on_signal({SIGINT, SIGTERM, SIGHUP}, [this](int signal) {
            signal == SIGHUP && !has_terminal_ ? reload() : on_terminate();
        });
    }

    // A reader that reads late still gets the whole line. Where standard output is closed, nobody wants it.
    bool announce(const Node& node) {
        ready_.emplace(loop_.runtime(), STDOUT_FILENO);
        ready_->write(line_of("ready", node));
        return !ready_->broken() || ready_->error() == EBADF;
    }

    int run(std::unique_ptr<Node> node, ServiceReport::Expects expects, NodeReload reload) {
        node_ = std::move(node);
        reload_.emplace(std::move(reload));
        report_.begin(NodeStart::host_of(*node_), expects);
        if (reach_of(node_->ticket()) == Reach::network) tell_ticket_later(kTicketFirst);
        if (ready_ && ready_->pending() == 0) ready_.reset();
        trim_heap_after(kTrimFirst);
        loop_.run();
        if (ready_) ready_->finish();
        return 0;
    }

private:
    // The first ticket of a node behind a router leads there from its own network only. A moment later it has a relay;
    // or its mesh has none, and the outer address has to do.
    void tell_ticket_later(base::Duration pause) {
        loop_.after(pause, [this, pause] {
            if (leaving_) return;
            const Reach reach = reach_of(node_->ticket());
            const bool is_last = pause >= kTicketLast;
            if (reach != Reach::anywhere && !is_last) return tell_ticket_later(pause * 2);
            if (reach < Reach::open) return;
            if (!ready_) ready_.emplace(loop_.runtime(), STDOUT_FILENO);
            ready_->write(line_of("ticket", *node_));
            if (ready_->pending() == 0) ready_.reset();
        });
    }

    // Else the heap would keep the size of the busiest moment. This program owns its process; the library does not.
    void trim_heap_after(base::Duration pause) {
        loop_.after(pause, [this] {
            ::malloc_trim(0);
            trim_heap_after(kTrimEvery);
        });
    }

    void reload() {
        if (!leaving_ && reload_) {
            report_.reloading();
            reload_->run(*node_, loop_.runtime().log());
            report_.reloaded();
        }
    }

    void on_terminate() {
        if (std::exchange(leaving_, true)) ::_exit(cli::exit_code(Exit::failed));
        report_.stopping();
        node_->shutdown([this] { loop_.stop(); });
        loop_.after(kLeaveLimit, [this] { loop_.stop(); });
    }

    Loop& loop_;
    ServiceReport report_;
    io::OrphanReaper orphans_;
    bool has_terminal_;
    std::optional<io::Output> ready_;  // While some of a line waits for its reader.
    std::unique_ptr<Node> node_;
    std::optional<NodeReload> reload_;
    bool leaving_ = false;
};

int run_settings(const cli::Settings& settings, const NodePreset& preset, NodeStart::Instant began,
                 const NodeReload::Load& load) {
    const auto options = settings.node_options();
    if (!options) return cli::fail_with(options.error());
    io::raise_descriptor_limit();  // For the clients of a relay, and for forwarded connections.
    Loop loop;
    configure_log(loop.runtime().log(), settings);
    Service service(loop);
    const NodeStart::Before before{began, std::chrono::steady_clock::now()};
    const auto announce = [&service](const Node& node) { return service.announce(node); };
    auto node = options->data_dir.empty() ? start_in_free_dir(loop, *options, before, announce)
                                          : NodeStart(loop, *options, before).run(announce);
    if (!node) return fail_with(node.error());
    if (const auto status = preset.on_start ? preset.on_start(**node) : Status{}; !status)
        return fail_with(status.error());
    const bool alone = options->seeds.empty();
    return service.run(std::move(*node), alone ? ServiceReport::Expects::nobody : ServiceReport::Expects::peers,
                       NodeReload(settings, *options, load));
}

}  // namespace

cli::CommandLine cli::node_command_line(const NodePreset& preset, std::string name) {
    CommandLine line;
    line.name = std::move(name);
    line.arguments = preset.type.empty() ? "--mesh NAME --type NAME" : "--mesh NAME";
    line.summary = preset.type.empty() ? "run one node of a mesh" : "run one " + preset.type + " of a mesh";
    line.details =
        "Prints one JSON line on stdout when it listens, and behind a router another one with the ticket that leads "
        "there "
        "from outside. SIGTERM or SIGINT leaves the mesh within 2 s; a "
        "second one ends at once. SIGHUP leaves when the terminal is closed; without a terminal it reads the settings "
        "again.";
    line.closing =
        "A flag wins over the environment [in brackets], that over the file, that over the default.\n\n"
        "Exit codes: 0 left as asked, 1 failed, 2 usage";
    line.flags = node_flags(preset.type);
    return line;
}

int cli::run_node(const NodePreset& preset, const Parsed& parsed) {
    const NodeStart::Instant began = std::chrono::steady_clock::now();
    std::signal(SIGPIPE, SIG_IGN);
    const auto settings = Settings::load(parsed, environment_of, preset);
    if (!settings) return fail_with(settings.error());
    for (const std::string& name : unknown_variables(environ))
        complain("warning: " + name + ": no such setting, ignored");
    return run_settings(*settings, preset, began, [&] { return Settings::load(parsed, environment_of, preset); });
}

int node_main(const NodePreset& preset, int argc, char** argv) {
    io::occupy_standard_streams();
    if (const auto enough = io::ensure_descriptors(); !enough) return cli::fail_with(enough.error());
    const std::string program = argc > 0 ? std::filesystem::path(argv[0]).filename().string() : preset.type;
    std::vector<std::string> words;
    if (argc > 1) words.assign(argv + 1, argv + argc);
    cli::CommandLine line = cli::node_command_line(preset, program);
    line.version = cli::version_text();
    const auto outcome = cli::parse_words(line, words, cli::help_columns());
    if (!outcome) return cli::fail_with(outcome.error());
    if (const auto* answer = std::get_if<cli::Answer>(&*outcome))
        return cli::write_all(STDOUT_FILENO, answer->text) ? 0 : cli::exit_code(Exit::failed);
    return cli::closing_code(cli::run_node(preset, std::get<cli::Parsed>(*outcome)));
}

}  // namespace grapevine
