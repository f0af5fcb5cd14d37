#include "tools/supervisor/console_child.hpp"

#include <algorithm>
#include <utility>

#include "base/json.hpp"
#include "cli/mesh/mesh_options.hpp"
#include "platform/files/files.hpp"
#include "platform/files/key_file.hpp"
#include "platform/files/places.hpp"
#include "tools/supervisor/cluster.hpp"

namespace grapevine::apps {

base::Result<ConsoleChild::Entry> ConsoleChild::admit(const std::filesystem::path& run_dir, std::size_t meshes,
                                                      const std::filesystem::path& directory) {
    Entry entry;
    for (std::size_t i = 0; i < std::min(meshes, Cluster::kVisitsMax + 1); ++i) {
        const auto use = i == 0 ? wire::AdmissionUse::member : wire::AdmissionUse::visitor;
        auto admitted = admit_to(run_dir, Cluster::mesh_name(i), directory / "node", use, wire::Control::observe);
        if (!admitted) return tl::unexpected(admitted.error());
        entry.tickets.push_back(std::move(admitted->ticket));
        if (i == 0) entry.authority = std::move(admitted->authority);
    }
    return entry;
}

base::Result<std::string> id_in(const std::filesystem::path& data_dir) {
    if (const auto made = io::make_private_dir("data directory", data_dir); !made) return tl::unexpected(made.error());
    const auto key = io::load_or_mint_key(data_dir / "key");
    return key ? base::Result<std::string>(key->id().hex()) : tl::unexpected(key.error());
}

void ConsoleChild::start(std::function<void()> decided) {
    decided_ = std::move(decided);
    begin();
}

void ConsoleChild::begin() {
    if (const auto launched = launch(); !launched) {
        say_("console: " + launched.error().message + "; going on without");
        decide();
        return;
    }
    timer_.after(runtime_, kReadyWithin, {}, [this] {
        choice_ = Choice::made;
        say_("console: was not ready in time; continuing without it");
        process_->signal(io::Signal::kill);
        decide();
    });
}

base::Status ConsoleChild::launch() {
    if (auto made = io::make_private_dir("console directory", config_.directory); !made) return made;
    std::vector<std::string> command{(config_.programs / io::program_file("grapevine")).string(),
                                     "console",
                                     "--json",
                                     "--listen",
                                     listen_,
                                     "--store",
                                     config_.directory.string()};
    if (!config_.run_dir.empty()) command.insert(command.end(), {"--up", config_.run_dir.string()});
    if (!config_.mesh.empty()) command.insert(command.end(), {"--mesh", config_.mesh, "--bind", "127.0.0.1:0"});
    if (!config_.entry.authority.empty()) command.insert(command.end(), {"--authority", config_.entry.authority});
    for (const std::filesystem::path& ticket : config_.entry.tickets)
        command.insert(command.end(), {"--ticket", ticket.string()});
    command.insert(command.end(), config_.more.begin(), config_.more.end());
    auto process = ChildProcess::start(
        runtime_, command, config_.directory / "console.log",
        {[this](std::string_view line) { on_ready_line(line); }, [this](int wait_status) { on_exit(wait_status); }});
    if (!process) return tl::unexpected(process.error());
    process_ = std::move(*process);
    state_ = State::starting;
    return {};
}

void ConsoleChild::on_ready_line(std::string_view line) {
    const auto object = base::parse_json_object("console", line);
    const auto url = object ? base::string_member(*object, "url") : std::nullopt;
    constexpr std::string_view kScheme = "http://";
    const auto link = object ? base::string_member(*object, "link") : std::nullopt;
    if (state_ != State::starting || !link || !url || !url->starts_with(kScheme)) {
        process_->note("its first line on stdout is not the ready event");
        return;
    }
    url_ = *url;
    link_ = *link;
    listen_ = url->substr(kScheme.size());
    choice_ = Choice::made;
    state_ = State::ready;
    cancel_timer();
    decide();
}

void ConsoleChild::on_exit(int wait_status) {
    cancel_timer();
    const State before = std::exchange(state_, State::absent);
    if (before == State::stopping) {
        runtime_.post(std::exchange(done_, {}));
        return;
    }
    if (before == State::starting && choice_ == Choice::usual) {
        try_any_port();
        return;
    }
    const bool again = !url_.empty();
    say_("console: ended, " + io::describe_wait_status(wait_status) +
         (again ? "; starting it again"
                : "; continuing without it, see " + (config_.directory / "console.log").string()));
    if (again) {
        again_ = runtime_.now() - process_->started() > kStable ? kAgainFirst : again_;
        start_again();
    }
    decide();
}

// Called when the usual port is taken, most likely by another console.
void ConsoleChild::try_any_port() {
    choice_ = Choice::made;
    listen_ = kAnyPort;
    say_("console: " + std::string(kUsual) + " is not available; trying another port");
    timer_.at(runtime_, runtime_.now(), {}, [this] { begin(); });
}

void ConsoleChild::start_again() {
    timer_.after(runtime_, again_, {}, [this] {
        if (!launch()) start_again();
    });
    again_ = std::min(again_ * 2, kAgainMost);
}

void ConsoleChild::cancel_timer() {
    timer_.cancel();
}

void ConsoleChild::decide() {
    if (decided_) runtime_.post(std::exchange(decided_, {}));
}

void ConsoleChild::stop(std::function<void()> done) {
    cancel_timer();
    decided_ = {};
    if (!process_ || !process_->running()) {
        state_ = State::absent;
        runtime_.post(std::move(done));
        return;
    }
    done_ = std::move(done);
    state_ = State::stopping;
    process_->terminate();
}

}  // namespace grapevine::apps
