#include "tools/supervisor/supervisor.hpp"

#include <algorithm>
#include <utility>

#include "base/encoding.hpp"
#include "base/json.hpp"
#include "cli/node_types/presets.hpp"
#include "cli/shared/numbers.hpp"
#include "platform/files/files.hpp"
#include "platform/files/places.hpp"

namespace grapevine::apps {
std::string_view name(ChildState state) {
    static constexpr std::array<std::string_view, 6> kNames{"starting", "starting", "ready",
                                                            "wedged",   "stopping", "ended"};
    return kNames.at(static_cast<std::size_t>(state));
}

std::string_view name(Intent intent) {
    static constexpr std::array<std::string_view, 4> kNames{"", "stop", "kill", "restart"};
    return kNames.at(static_cast<std::size_t>(intent));
}

std::string label(const Child& child) {
    return child.name.empty() ? child.spec.mesh + "." + child.spec.data_dir.filename().string() : child.name;
}

std::string describe_end(const Child& child) {
    static constexpr std::array<std::string_view, 4> kAsked{"", "stopped on request, ", "killed on request, ",
                                                            "restarted on request, "};
    return std::string(kAsked.at(static_cast<std::size_t>(child.intent))) +
           (child.trouble.empty() ? io::describe_wait_status(child.wait_status) : child.trouble);
}

namespace {

bool fits(const Child& child, std::string_view name) {
    return label(child) == name || (!child.endpoint_id.empty() && child.endpoint_id == name) ||
           child.spec.mesh + '.' + child.spec.data_dir.filename().string() == name ||
           child.spec.mesh + '.' + child.spec.type == name;
}

std::string names_of(const std::vector<const Child*>& children) {
    constexpr std::size_t kShown = 8;
    std::string text;
    for (std::size_t i = 0; i < children.size() && i < kShown; ++i)
        text += (i == 0 ? "" : ", ") + label(*children[i]);
    return children.size() > kShown ? text + ", ..." : text;
}

std::string gone(const Child& child, base::TimePoint now) {
    return label(child) + ": ended " + duration_text(now - child.ended) + " ago, " + describe_end(child);
}

}  // namespace

base::Result<const Child*> find_child(const std::vector<const Child*>& children, std::string_view name, Among among,
                                      base::TimePoint now) {
    std::vector<const Child*> alive;
    std::vector<const Child*> ended;
    for (const Child* child : children)
        if (fits(*child, name)) (child->alive() ? alive : ended).push_back(child);
    const std::vector<const Child*>& chosen = alive.empty() ? ended : alive;
    if (chosen.empty())
        return base::fail(base::ErrorCode::not_found, "no node '" + base::printable(name) + "' of this supervisor");
    if (alive.empty() && among == Among::alive) {
        const auto last = std::max_element(ended.begin(), ended.end(),
                                           [](const Child* a, const Child* b) { return a->ended < b->ended; });
        return base::fail(base::ErrorCode::not_found, gone(**last, now));
    }
    if (chosen.size() > 1)
        return base::invalid("'" + base::printable(name) + "' matches several nodes: " + names_of(chosen));
    return chosen.front();
}

struct Supervisor::Entry {
    Child child;
    std::unique_ptr<ChildProcess> process;  // Kept after exit, so that late calls on it are harmless.
};

Supervisor::Supervisor(io::Runtime& runtime, std::filesystem::path programs, Listener listener)
    : runtime_(runtime),
      programs_(std::move(programs)),
      listener_(std::move(listener)),
      signals_(runtime, [this] { look_for_stopped(); }) {}

// Kills all children before waiting for any.
Supervisor::~Supervisor() {
    for (auto& [id, entry] : entries_)
        if (entry->process) entry->process->signal(io::Signal::kill);
}

std::vector<std::string> Supervisor::command_of(const NodeSpec& spec, const Seeds& seeds) const {
    std::vector<std::string> command{(programs_ / io::program_file("grapevine")).string(), "node", "--type", spec.type};
    const auto append = [&command](std::string flag, std::string value) {
        command.push_back(std::move(flag));
        command.push_back(std::move(value));
    };
    append("--mesh", spec.mesh);
    append("--bind", spec.bind);
    append("--data-dir", spec.data_dir.string());
    append("--config", "/dev/null");
    for (const std::string& seed : seeds.mesh)
        append("--seed", seed);
    for (const std::string& seed : seeds.fabric)
        append("--fabric-seed", seed);
    for (const std::string& relay : seeds.relays)
        append("--relay", relay);
    if (spec.serves_relay) command.emplace_back("--serve-relay");
    if (!spec.authority.empty()) {
        append("--authority", spec.authority);
        for (const std::filesystem::path& ticket : spec.tickets)
            append("--ticket", ticket.string());
    }
    if (!spec.keep.empty()) command.insert(command.end(), {"--keep", spec.keep});
    if (!spec.observer.empty()) append("--observers", spec.observer);
    if (spec.allow_faults) command.emplace_back("--allow-faults");
    const auto append_budget = [&append](const char* flag, std::uint32_t given, std::uint32_t of_type,
                                         const char* unit) {
        if (given != 0 || of_type != 0) append(flag, std::to_string(given != 0 ? given : of_type) + unit);
    };
    const NodePreset preset = preset_of(spec.type);
    append_budget("--cpu-budget", spec.budgets.cpu_millicores, preset.cpu_budget_millicores, "");
    append_budget("--memory-budget", spec.budgets.memory_kib, preset.memory_budget_kib, "KiB");
    return command;
}

Supervisor::Entry* Supervisor::entry(ChildId id) {
    const auto found = entries_.find(id);
    return found == entries_.end() ? nullptr : found->second.get();
}

std::size_t Supervisor::room() const {
    const auto alive =
        std::count_if(entries_.begin(), entries_.end(), [](const auto& item) { return item.second->child.alive(); });
    return kChildrenMax - std::min(kChildrenMax, static_cast<std::size_t>(alive));
}

base::Result<ChildId> Supervisor::add(NodeSpec spec) {
    if (room() == 0) {
        return base::fail(base::ErrorCode::exhausted,
                          "supervisor: " + std::to_string(kChildrenMax) + " nodes run, which is the limit");
    }
    auto made = std::make_unique<Entry>();
    made->child.id = {next_id_++};
    made->child.spec = std::move(spec);
    const ChildId id = made->child.id;
    entries_.emplace(id, std::move(made));
    return id;
}

void Supervisor::admit(ChildId id, std::string authority, std::vector<std::filesystem::path> tickets) {
    if (Entry* found = entry(id); found != nullptr && found->child.state == ChildState::waiting) {
        found->child.spec.authority = std::move(authority);
        found->child.spec.tickets = std::move(tickets);
    }
}

void Supervisor::start(ChildId id, const Seeds& seeds) {
    Entry* found = entry(id);
    if (found == nullptr || found->child.state != ChildState::waiting) return;
    if (const auto launched = launch(*found, seeds); !launched) {
        end_without_process(*found, launched.error().message);
        return;
    }
    listener_(found->child, Event::started);
}

// The handlers capture the id, so they are safe if the child has been removed.
base::Status Supervisor::launch(Entry& entry, const Seeds& seeds) {
    const NodeSpec& spec = entry.child.spec;
    if (auto made = io::make_private_dir("data directory", spec.data_dir); !made) return made;
    const ChildId id = entry.child.id;
    auto process = ChildProcess::start(runtime_, command_of(spec, seeds), spec.data_dir / "node.log",
                                       {[this, id](std::string_view line) { on_ready_line(id, line); },
                                        [this, id](int wait_status) { on_exit(id, wait_status); },
                                        [this, id](std::string_view text) {
                                            if (const Child* child = find(id); child != nullptr && log_listener_)
                                                log_listener_(*child, text);
                                        }});
    if (!process) return tl::unexpected(process.error());
    entry.process = std::move(*process);
    entry.child.pid = entry.process->pid();
    entry.child.state = ChildState::starting;
    entry.child.started = entry.process->started();
    return {};
}

// Defers the event, so that the caller that requested the start or stop finishes first.
void Supervisor::end_without_process(Entry& entry, std::string trouble) {
    entry.child.state = ChildState::ended;
    entry.child.ended = runtime_.now();
    entry.child.trouble = std::move(trouble);
    runtime_.post([this, id = entry.child.id] {
        if (const Child* child = find(id); child != nullptr && !child->alive()) {
            listener_(*child, Event::ended);
            forget_old();
            finish_if_all_ended();
        }
    });
}

void Supervisor::give_up(ChildId id, std::string trouble) {
    if (Entry* found = entry(id); found != nullptr && found->child.state == ChildState::waiting)
        end_without_process(*found, std::move(trouble));
}

void Supervisor::on_ready_line(ChildId id, std::string_view line) {
    Entry* found = entry(id);
    if (found == nullptr || found->child.state != ChildState::starting) return;
    const auto object = base::parse_json_object("ready line", line);
    if (!object || base::string_member(*object, "event") != "ready") {
        found->process->note("its first line on stdout is not the ready event");
        return;
    }
    found->child.name = base::text_in(*object, "name");
    found->child.endpoint_id = base::text_in(*object, "id");
    found->child.ticket = base::text_in(*object, "ticket");
    found->child.state = ChildState::ready;
    listener_(found->child, Event::ready);
}

void Supervisor::on_exit(ChildId id, int wait_status) {
    Entry* found = entry(id);
    if (found == nullptr) return;
    found->child.wait_status = wait_status;
    found->child.ended = runtime_.now();
    found->child.state = ChildState::ended;
    const bool again = found->child.intent == Intent::restart && !all_ended_;
    listener_(found->child, Event::ended);
    if (again) come_again(id);
    forget_old();
    finish_if_all_ended();
}

void Supervisor::come_again(ChildId id) {
    Entry* found = entry(id);
    if (found == nullptr || found->child.alive() || all_ended_) return;
    Child& child = found->child;
    if (room() == 0) {
        child.intent = Intent::none;
        child.trouble = std::to_string(kChildrenMax) + " nodes run, which is the limit";
        return;
    }
    child.state = ChildState::waiting;
    child.intent = Intent::none;
    child.trouble.clear();
    ++child.restarts;
    listener_(child, Event::waits);
}

void Supervisor::begin_end(Entry& entry, Intent intent) {
    Child& child = entry.child;
    child.intent = intent;
    if (child.state == ChildState::waiting) return end_without_process(entry, "before it was started");
    const bool first = std::exchange(child.state, ChildState::stopping) != ChildState::stopping;
    intent == Intent::kill ? entry.process->signal(io::Signal::kill) : entry.process->terminate();
    if (first) listener_(child, Event::stopping);
}

void Supervisor::stop(ChildId id) {
    if (Entry* found = entry(id); found != nullptr && found->child.alive()) begin_end(*found, Intent::stop);
}

void Supervisor::kill(ChildId id) {
    if (Entry* found = entry(id); found != nullptr && found->child.alive()) begin_end(*found, Intent::kill);
}

void Supervisor::restart(ChildId id) {
    Entry* found = entry(id);
    if (found == nullptr || found->child.state == ChildState::waiting) return;
    found->child.alive() ? begin_end(*found, Intent::restart) : come_again(id);
}

base::Status Supervisor::can_wedge(const Child& child) {
    if (child.state == ChildState::ready) return {};
    return base::fail(child.state < ChildState::ready ? base::ErrorCode::busy : base::ErrorCode::failed,
                      label(child) + ": is not ready, so cannot be wedged");
}

base::Status Supervisor::can_resume(const Child& child) {
    return child.state == ChildState::wedged ? base::Status() : base::fail(label(child) + ": is not wedged");
}

base::Status Supervisor::wedge(ChildId id) {
    Entry* found = entry(id);
    if (found == nullptr) return base::fail(base::ErrorCode::not_found, "node: is forgotten");
    if (auto possible = can_wedge(found->child); !possible) return possible;
    found->process->signal(io::Signal::stop);
    found->child.state = ChildState::wedged;
    listener_(found->child, Event::wedged);
    return {};
}

base::Status Supervisor::resume(ChildId id) {
    Entry* found = entry(id);
    if (found == nullptr) return base::fail(base::ErrorCode::not_found, "node: is forgotten");
    if (auto possible = can_resume(found->child); !possible) return possible;
    found->process->signal(io::Signal::resume);
    found->child.state = ChildState::ready;
    listener_(found->child, Event::resumed);
    return {};
}

// Detects children that were stopped or continued from outside. wedge() and resume() record their own changes.
void Supervisor::look_for_stopped() {
    std::vector<std::pair<ChildId, bool>> changed;
    for (const auto& [id, entry] : entries_) {
        const ChildState state = entry->child.state;
        if (state != ChildState::ready && state != ChildState::wedged) continue;
        if (const auto stopped = entry->process->stop_since(); stopped && *stopped == (state == ChildState::ready))
            changed.emplace_back(id, *stopped);
    }
    for (const auto& [id, stopped] : changed) {  // The listener may call back in.
        const ChildState before = stopped ? ChildState::ready : ChildState::wedged;
        if (Entry* found = entry(id); found != nullptr && found->child.state == before) {
            found->child.state = stopped ? ChildState::wedged : ChildState::ready;
            listener_(found->child, stopped ? Event::wedged : Event::resumed);
        }
    }
}

void Supervisor::stop_all(std::function<void()> done) {
    all_ended_ = std::move(done);
    for (const auto& [id, entry] : entries_)
        stop(id);
    finish_if_all_ended();
}

void Supervisor::finish_if_all_ended() {
    if (room() == kChildrenMax && all_ended_) runtime_.post(std::exchange(all_ended_, {}));
}

// Drops the oldest ended children beyond kEndedMax.
void Supervisor::forget_old() {
    std::vector<std::pair<base::TimePoint, ChildId>> ended;
    for (const auto& [id, entry] : entries_)
        if (!entry->child.alive()) ended.emplace_back(entry->child.ended, id);
    std::sort(ended.begin(), ended.end());
    for (std::size_t i = 0; i + kEndedMax < ended.size(); ++i)
        entries_.erase(ended[i].second);
}

const Child* Supervisor::find(ChildId id) const {
    const auto found = entries_.find(id);
    return found == entries_.end() ? nullptr : &found->second->child;
}

std::vector<const Child*> Supervisor::children() const {
    std::vector<const Child*> out;
    out.reserve(entries_.size());
    for (const auto& [id, entry] : entries_)
        out.push_back(&entry->child);
    return out;
}

}  // namespace grapevine::apps
