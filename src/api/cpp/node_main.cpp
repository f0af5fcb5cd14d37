#include "api/cpp/node_main.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <climits>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <boost/json/object.hpp>
#include <grapevine/node.hpp>

#include "api/cpp/joining.hpp"
#include "api/cpp/node_main_settings.hpp"
#include "api/cpp/node_reload.hpp"
#include "api/cpp/node_start.hpp"
#include "api/cpp/service_report.hpp"
#include "api/toolkit/flags.hpp"
#include "api/toolkit/json.hpp"
#include "api/toolkit/version.hpp"
#include "base/parsing.hpp"
#include "host/control/registry.hpp"
#include "host/files/data_dir.hpp"
#include "net/paths/likelihood.hpp"
#include "net/wire/addr.hpp"
#include "platform/files/fd.hpp"
#include "platform/files/files.hpp"
#include "platform/files/places.hpp"
#include "platform/log/output.hpp"
#include "platform/loop/orphans.hpp"
#include "platform/loop/runtime.hpp"
#include "platform/process/process.hpp"
#include "platform/process/standard_streams.hpp"
#include "services/admission/wire/join_token.hpp"
#include "services/topics/hand_over.hpp"

namespace grapevine {
namespace {

using cli::Exit;

constexpr int kDataDirsMax = 64;  // Default data directories tried for one mesh and type.
// The timeout for leaving: the hand-over, plus the 2 s that shutdown() promises.
constexpr base::Duration kLeaveLimit = services::topics::kHandOverMax + std::chrono::milliseconds(1900);
constexpr std::chrono::seconds kTrimFirst{10}, kTrimEvery{60};
// First wait for a better ticket: about the time to join and find a relay.
constexpr base::Duration kTicketFirst = std::chrono::milliseconds(250);
constexpr base::Duration kTicketLast = std::chrono::seconds(8);  // The pause doubles up to this.

std::string line_of(std::string_view event, const Node& node) {
    boost::json::object line;
    line["event"] = event;
    line["name"] = cli::json_text(node.name());
    line["id"] = node.id();
    line["ticket"] = node.ticket();
    line["addrs"] = cli::json_texts(node.addresses());
    return cli::json_line(line);
}

// From where a ticket's addresses are reachable. `open`: from outside, if the router allows inbound traffic.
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
    const std::filesystem::path state = io::state_dir(io::variable);
    if (state.empty())
        return tl::unexpected(Error{Error::Code::invalid, "--data-dir: is required where HOME is not set"});
    const std::filesystem::path folder = state / io::portable_name(options.mesh);
    for (int number = 1; number <= kDataDirsMax; ++number) {
        options.data_dir = folder / io::portable_name(options.type + (number == 1 ? "" : "-" + std::to_string(number)));
        if (host::data_dir_holder(options.data_dir)) continue;
        auto node = NodeStart(loop, options, before).run(announce);
        if (node || !host::data_dir_holder(options.data_dir)) return node;
    }
    return tl::unexpected(Error{Error::Code::busy, "--data-dir: all " + std::to_string(kDataDirsMax) + " under '" +
                                                       folder.string() + "' are in use"});
}

// Runs one node, from printing the ready line until it has left the mesh.
class Service {
public:
    // Signals are deferred until run(), so that one sent right after the ready line still causes a graceful leave.
    explicit Service(Loop& loop)
        : loop_(loop),
          report_(loop.runtime(), io::variable),
          orphans_(loop.runtime()),
          has_terminal_(io::has_controlling_terminal()) {
        for (const char* name : {"NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"})
            io::unset_variable(name);  // Child processes must not inherit these.
        loop_.runtime().on_signal(io::kEndSignals, [this](io::Signal signal) {
            signal == io::Signal::hangup && !has_terminal_ ? reload() : on_terminate();
        });
    }

    // Prints the ready line. A slow reader still gets all of it. A closed standard output is not an error.
    bool announce(const Node& node) {
        ready_.emplace(loop_.runtime(), io::kStdout);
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
    // Behind a NAT, a node's first ticket works only on the local network. Waits for a relay, and falls back to the
    // external address if the mesh has none.
    void tell_ticket_later(base::Duration pause) {
        loop_.after(pause, [this, pause] {
            if (leaving_) return;
            const Reach reach = reach_of(node_->ticket());
            const bool is_last = pause >= kTicketLast;
            if (reach != Reach::anywhere && !is_last) return tell_ticket_later(pause * 2);
            if (reach < Reach::open) return;
            if (!ready_) ready_.emplace(loop_.runtime(), io::kStdout);
            ready_->write(line_of("ticket", *node_));
            if (ready_->pending() == 0) ready_.reset();
        });
    }

    // Without trimming, the heap stays at its peak size. This is done here because the library does not own the
    // process.
    void trim_heap_after(base::Duration pause) {
        loop_.after(pause, [this] {
            io::trim_heap();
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
        if (std::exchange(leaving_, true)) std::_Exit(cli::exit_code(Exit::failed));
        report_.stopping();
        node_->shutdown([this] { loop_.stop(); });
        loop_.after(NodeStart::host_of(*node_).drain() * 9 / 8 + kLeaveLimit, [this] { loop_.stop(); });
    }

    Loop& loop_;
    ServiceReport report_;
    io::OrphanReaper orphans_;
    bool has_terminal_;
    std::optional<io::Output> ready_;  // Buffers output that has not been read yet.
    std::unique_ptr<Node> node_;
    std::optional<NodeReload> reload_;
    bool leaving_ = false;
};

int run_settings(const cli::Settings& settings, const NodePreset& preset, NodeStart::Instant began,
                 const NodeReload::Load& load, const std::function<void()>& on_started = {}) {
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
    if (!node) return cli::fail_with(node.error());
    if (const auto status = preset.on_start ? preset.on_start(**node) : Status{}; !status)
        return cli::fail_with(status.error());
    if (on_started) on_started();
    const bool alone = options->seeds.empty();
    return service.run(std::move(*node), alone ? ServiceReport::Expects::nobody : ServiceReport::Expects::peers,
                       NodeReload(settings, *options, load));
}

int exit_code_of(const JoinError& failure) {
    const int code = cli::fail_with(failure.error);
    switch (failure.fault) {
        case JoinFault::cut_short: return 10;
        case JoinFault::mistyped: return 11;
        case JoinFault::used_up: return 12;
        case JoinFault::expired: return 13;
        case JoinFault::withdrawn: return 14;
        case JoinFault::no_answer: return cli::exit_code(Exit::timed_out);
        case JoinFault::other: break;
    }
    return code;
}

// A data directory for an ephemeral node, which needs one for its control socket. make() also removes the directories
// of dead processes.
class TemporaryDataDir {
public:
    base::Result<std::filesystem::path> make() {
        auto parent = host::registry_dir("ephemeral");
        if (!parent) return parent;
        std::error_code ignored;
        for (const auto& other : std::filesystem::directory_iterator(*parent, ignored)) {
            const auto pid = static_cast<std::int64_t>(
                base::parse_number("", other.path().filename().string(), 1, INT_MAX).value_or(1));
            const bool is_over = pid == io::process_id() || !io::process_exists(pid);
            if (is_over && !host::data_dir_holder(other.path())) std::filesystem::remove_all(other.path(), ignored);
        }
        return path_ = *parent / std::to_string(io::process_id());
    }
    ~TemporaryDataDir() {
        if (std::error_code ignored; !path_.empty()) std::filesystem::remove_all(path_, ignored);
    }

private:
    std::filesystem::path path_;
};

int run_plain(const NodePreset& preset, const cli::Parsed& parsed) {
    const NodeStart::Instant began = std::chrono::steady_clock::now();
    const auto load = [&] { return cli::Settings::load(parsed, io::variable, preset); };
    const auto settings = load();
    return settings ? run_settings(*settings, preset, began, load) : cli::fail_with(settings.error());
}

bool has_kept_settings(const std::filesystem::path& data_dir) {
    std::error_code ignored;
    return std::filesystem::exists(data_dir / cli::kKeptSettingsFile, ignored);
}

// `join` was typed for the sake of its token. `node` may only have one left over in its settings.
enum class Command : std::uint8_t { node, join };

// A hub serves a relay and keeps events, as the node of `init` does.
void add_what_token_gave(const Joined& joined, const cli::Settings& settings, cli::Parsed& parsed) {
    const auto is_default = [&](std::string_view key) { return settings.at(key).origin == "default"; };
    parsed.values["--mesh"] = {joined.options.mesh};
    parsed.values["--type"] = {joined.options.type};
    parsed.values["--authority"] = {joined.options.authority};
    if (!joined.options.second_authority.empty())
        parsed.values["--authority"].push_back(joined.options.second_authority);
    parsed.values["--seed"] = joined.options.seeds;
    if (joined.is_issuer && is_default("relays") && is_default("serve_relay")) parsed.values["--serve-relay"];
    if (joined.is_issuer && is_default("keep")) parsed.values["--keep"] = {"**"};
}

int join_and_run(const NodePreset& preset, cli::Parsed parsed, const cli::Settings& settings, Command command,
                 cli::Launcher* launcher) {
    auto options = settings.node_options();
    if (!options) return cli::fail_with(options.error());
    TemporaryDataDir temporary;
    const auto data_dir = !options->data_dir.empty()    ? options->data_dir
                          : settings.is_on("ephemeral") ? temporary.make()
                                                        : cli::default_node_dir(io::variable);
    if (!data_dir) return cli::fail_with(data_dir.error());
    if (data_dir->empty()) return cli::fail_usage("--data-dir: is required where HOME is not set");
    const auto token = settings.token();
    io::unset_variable("MESH_TOKEN");  // Neither other users nor child processes may see it.
    parsed.values.erase("--token");
    parsed.values["--data-dir"] = {data_dir->string()};
    const bool may_do_without = command == Command::node && has_kept_settings(*data_dir);
    if (!token && !(may_do_without && token.error().code == base::ErrorCode::not_found))
        return cli::fail_with(token.error());
    const auto stopped = launcher != nullptr && wire::parse_token(*token) ? launcher->stop() : base::Status();
    if (!stopped) return cli::fail_with(stopped.error());
    cli::act_as_service_user(*data_dir);
    if (!token) return run_plain(preset, parsed);  // The token's file may have been deleted after the first join.
    options->data_dir = *data_dir;
    options->token = *token;
    const auto joined = join_mesh(*options);
    if (!joined && (!may_do_without || joined.error().error.code == base::ErrorCode::busy))
        return exit_code_of(joined.error());
    if (!joined) cli::complain("warning: " + joined.error().error.message + "; the node starts as it was");
    if (!joined || (may_do_without && !joined->is_new)) return run_plain(preset, parsed);
    add_what_token_gave(*joined, settings, parsed);
    const bool keeps_no_key = settings.is_on("ephemeral") && settings.at("data_dir").items.empty();
    if (keeps_no_key && !options->leaf.has_value() && !joined->is_issuer && can_be_leaf(joined->options))
        parsed.values["--leaf"];
    return cli::run_and_keep(preset, parsed, launcher);
}

int run_any(const NodePreset& preset, const cli::Parsed& parsed, Command command, cli::Launcher* launcher) {
    const NodeStart::Instant began = std::chrono::steady_clock::now();
    io::ignore_write_signals();
    const auto load = [&] { return cli::Settings::load(parsed, io::variable, preset); };
    const auto settings = load();
    if (!settings) return cli::fail_with(settings.error());
    for (const std::string& name : cli::unknown_variables(io::environment_entries()))
        cli::complain("warning: " + name + ": no such setting, ignored");
    if (!settings->at("token").items.empty()) return join_and_run(preset, parsed, *settings, command, launcher);
    if (command == Command::join)
        return cli::fail_usage("TOKEN: is required (or MESH_TOKEN); 'grapevine invite' prints one");
    cli::act_as_service_user(settings->at("data_dir").text());
    return run_settings(*settings, preset, began, load);
}

}  // namespace

cli::CommandLine cli::node_command_line(const NodePreset& preset, std::string name) {
    CommandLine line;
    line.name = std::move(name);
    line.arguments = preset.type.empty() ? "--mesh NAME --type NAME" : "--mesh NAME";
    line.summary = preset.type.empty() ? "run one node of a mesh" : "run one " + preset.type + " of a mesh";
    line.details =
        "Prints one JSON line on stdout when it listens. Behind a NAT, a second line has a ticket that works from "
        "other networks. On SIGTERM or SIGINT the node lets open connections finish (--drain), and leaves the mesh; a "
        "second signal ends it at once. On "
        "SIGHUP it leaves if it has a terminal, and otherwise reloads its settings. After `grapevine init` or `join` "
        "it needs no option.";
    line.closing =
        "Order of precedence: flags, the environment [in brackets], the file, the defaults.\n\n"
        "Exit codes: 0 stopped on request, 1 failed, 2 usage; with a token also " +
        std::string(kTokenCodes);
    line.flags = node_flags(preset.type);
    return line;
}

int cli::run_node(const NodePreset& preset, const Parsed& parsed) {
    return run_any(preset, parsed, Command::node, nullptr);
}

int cli::run_join(const NodePreset& preset, const Parsed& parsed, Launcher* launcher) {
    return run_any(preset, parsed, Command::join, launcher);
}

void cli::act_as_service_user(const std::filesystem::path& data_dir) {
    if (data_dir == io::host_node_dir() && io::act_as_owner_of(data_dir))
        io::unset_variable("XDG_RUNTIME_DIR");  // That is root's.
}

// The settings are saved before the node starts, so that a crash cannot lose them.
int cli::run_and_keep(const NodePreset& preset, const Parsed& parsed, Launcher* launcher) {
    const NodeStart::Instant began = std::chrono::steady_clock::now();
    const auto load = [&] { return Settings::load(parsed, io::variable, preset); };
    const auto settings = load();
    if (!settings) return fail_with(settings.error());
    const std::filesystem::path data_dir = parsed.text("--data-dir");
    bool stays = has_kept_settings(data_dir);
    const auto written = io::write_file_atomically("settings", data_dir / kKeptSettingsFile, settings->kept_text(),
                                                   0600, io::Durability::synced);
    if (!written) return fail_with(written.error());
    if (launcher != nullptr) return launcher->start();
    const int code = run_settings(*settings, preset, began, load, [&] { stays = true; });
    if (std::error_code ignored; !stays) std::filesystem::remove(data_dir / kKeptSettingsFile, ignored);
    return code;
}

void cli::hide_tokens(int argc, char** argv) {
    for (int i = 1; i < argc; ++i) {
        const std::string_view word = argv[i];
        const std::size_t at = word.find(wire::kJoinTokenPrefix);
        if (at != word.npos) std::fill(argv[i] + at + wire::kJoinTokenPrefix.size(), argv[i] + word.size(), 'x');
    }
}

int node_main(const NodePreset& preset, int argc, char** argv) {
    io::occupy_standard_streams();
    if (const auto enough = io::ensure_descriptors(); !enough) return cli::fail_with(enough.error());
    const std::string program = argc > 0 ? std::filesystem::path(argv[0]).filename().string() : preset.type;
    std::vector<std::string> words;
    if (argc > 1) words.assign(argv + 1, argv + argc);
    cli::hide_tokens(argc, argv);
    cli::CommandLine line = cli::node_command_line(preset, program);
    line.version = cli::version_text();
    const auto outcome = cli::parse_words(line, words, cli::help_columns());
    if (!outcome) return cli::fail_with(outcome.error());
    if (const auto* answer = std::get_if<cli::Answer>(&*outcome))
        return cli::write_all(io::kStdout, answer->text) ? 0 : cli::exit_code(Exit::failed);
    return cli::closing_code(cli::run_node(preset, std::get<cli::Parsed>(*outcome)));
}

}  // namespace grapevine
