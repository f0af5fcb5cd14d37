// `grapevine top`: a live view of all meshes in the terminal.

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <boost/json/object.hpp>

#include "api/toolkit/json.hpp"
#include "cli/shared/terminal.hpp"
#include "host/control/supervisor_registry.hpp"
#include "platform/files/fd.hpp"
#include "platform/loop/task.hpp"
#include "platform/process/standard_streams.hpp"
#include "tools/commands/console/console_node.hpp"
#include "tools/console/supervisor_socket.hpp"
#include "tools/console/world/feed.hpp"
#include "tools/console/world/world.hpp"
#include "tools/console/world/world_json.hpp"
#include "tools/program.hpp"
#include "tools/top/draw.hpp"
#include "tools/top/screen.hpp"

namespace grapevine::apps {
namespace {

constexpr base::Duration kDrawEvery = std::chrono::milliseconds(200);   // Minimum redraw interval on changes.
constexpr base::Duration kAnswerEvery = std::chrono::milliseconds(40);  // Minimum redraw interval after a key press.
constexpr base::Duration kClock = std::chrono::seconds(1);
constexpr base::Duration kOnceWithin = std::chrono::seconds(6);
constexpr std::size_t kReportColumnsMin = 40;

enum class TopForm : std::uint8_t { screen, words, json };

struct TopOptions {
    TopForm form = TopForm::screen;
    std::string fabric;
    std::string supervisor;
    std::string filter;
    std::string node;
};

// Owns the world, the feeds that fill it, and the user interface.
class Top {
public:
    explicit Top(const TopOptions& options)
        : options_(options),
          world_(runtime_.wall_now().unix_ms, moment()),
          feed_(
              runtime_, world_, [this] { return local_seats(options_.node, options_.supervisor); },
              [this] { changed(); }),
          supervisor_(runtime_, options.supervisor),
          model_(options.fabric) {
        for (std::size_t at = 0; at < options.filter.size(); ++at)
            typed_.push_back({TopKey::Kind::text, options.filter.substr(at, 1)});
    }
    Top(const Top&) = delete;
    Top& operator=(const Top&) = delete;

    int run() {
        if (options_.form == TopForm::screen) {
            auto screen = TopScreen::open(runtime_, {[this](const auto& keys) { on_keys(keys); },
                                                     [this] { draw_within(kAnswerEvery); }, [this] { end(); }});
            if (!screen) return cli::fail_with(screen.error());
            screen_ = std::move(*screen);
        }
        filter();
        begin();
        runtime_.run();
        screen_.reset();
        return code_;
    }

private:
    void begin() {
        supervised_ = !options_.supervisor.empty() || host::only_supervisor();
        has_seat_ = !local_seats(options_.node, options_.supervisor).empty();
        io::raise_descriptor_limit();
        feed_.attend();
        supervisor_.start({&world_, [this] { return moment(); }, [this] { changed(); }});
        if (screen_) {
            runtime_.on_signal({io::Signal::interrupt, io::Signal::terminate, io::Signal::hangup, io::Signal::suspend,
                                io::Signal::resume, io::Signal::resize},
                               [this](io::Signal signal) { on_signal(signal); });
            tick();
        } else {
            deadline_.after(runtime_, kOnceWithin, {}, [this] { report(); });
        }
    }

    // Applies --filter as if it had been typed.
    void filter() {
        if (typed_.empty()) return;
        model_.on_key({TopKey::Kind::text, "/"}, moment());
        for (const TopKey& key : typed_)
            model_.on_key(key, moment());
        model_.on_key({TopKey::Kind::enter}, moment());
    }

    void changed() {
        arm();
        if (screen_)
            draw_within(kDrawEvery);
        else if (is_heard())
            report();
    }

    // Whether no answer is pending, and every process of the supervisor has been seen in its mesh.
    [[nodiscard]] bool is_heard() const {
        return (!has_seat_ || feed_.is_complete()) && (!supervised_ || supervisor_.present()) && !world_.has_unseen();
    }

    void report() {
        if (std::exchange(reported_, true)) return;
        model_.observe(world_, moment());
        code_ = print(options_.form == TopForm::json ? json_text() : words());
        end();
    }

    [[nodiscard]] std::string words() const {
        const Terminal terminal = inspect_terminal(io::kStdout);
        std::string out;
        for (const TopLine& line : report_of(model_, std::max(terminal.columns, kReportColumnsMin)))
            out += plain_text(line) + "\n";
        return out;
    }

    [[nodiscard]] std::string json_text() const {
        console::ConsoleFacts facts;
        facts.fabric = options_.fabric;
        facts.supervisor_present = supervisor_.present();
        facts.why_not = supervisor_.why_not();
        facts.read_only = true;
        boost::json::object out = console::world_json(world_, facts, moment());
        out["overall"] = boost::json::string_view(name(model_.picture().verdict().overall));
        out["events"] = console::timeline_json(world_.timeline().find({}))["events"];
        return cli::json_line(out);
    }

    void end() { runtime_.stop(); }

    void on_keys(const std::vector<TopKey>& keys) {
        for (const TopKey& key : keys) {
            if (key.kind == TopKey::Kind::redraw) screen_->forget();
            if (model_.on_key(key, moment()) == TopCommand::quit) {
                end();
                return;
            }
        }
        draw_within(kAnswerEvery);
    }

    void on_signal(io::Signal signal) {
        switch (signal) {
            case io::Signal::suspend: screen_->suspend(); break;
            case io::Signal::resume: screen_->resume(); break;
            case io::Signal::resize: break;
            default: end(); return;
        }
        draw_within(kAnswerEvery);
    }

    // Schedules a redraw as soon as possible, but no sooner than `every` after the last one.
    void draw_within(base::Duration every) {
        const base::TimePoint due = std::max(runtime_.now(), drawn_ + every);
        if (draw_.is_pending() && draw_due_ <= due) return;
        draw_due_ = due;
        draw_.at(runtime_, due, {}, [this] { draw(); });
    }

    void draw() {
        drawn_ = runtime_.now();
        model_.observe(world_, moment());
        screen_->show(screen_of(model_, screen_->size()));
    }

    // Redraws periodically to update the clock and the ages.
    void tick() {
        feed_.attend();
        draw_within(kDrawEvery);
        clock_.after(runtime_, kClock, kDrawEvery / 4, [this] { tick(); });
    }

    void arm() {
        const auto due = world_.next_deadline();
        if (due == armed_) return;
        pulse_.cancel();
        armed_ = due;
        if (due) {
            pulse_.at(runtime_, *due, kAnswerEvery, [this] {
                armed_.reset();
                world_.on_deadline(moment());
                changed();
            });
        }
    }

    [[nodiscard]] console::Moment moment() const { return {runtime_.now(), runtime_.wall_now()}; }

    io::Runtime runtime_;
    TopOptions options_;
    console::World world_;
    console::Feed feed_;
    console::SupervisorSocket supervisor_;
    TopModel model_;
    std::vector<TopKey> typed_;
    std::unique_ptr<TopScreen> screen_;
    io::Task pulse_, draw_, clock_, deadline_;
    std::optional<base::TimePoint> armed_;
    base::TimePoint draw_due_{};
    base::TimePoint drawn_{};
    bool supervised_ = false, has_seat_ = false;
    bool reported_ = false;
    int code_ = 0;
};

int run_top(const cli::Parsed& parsed) {
    TopOptions options;
    options.fabric = parsed.text("--fabric", "default");
    options.supervisor = parsed.text("--up");
    options.node = parsed.text("--node");
    options.filter = parsed.text("--filter");
    if (const auto filter = TopFilter::parse(options.filter); !filter)
        return cli::fail_with({base::ErrorCode::invalid, "--" + filter.error().message});
    if (parsed.has("--once"))
        options.form = parsed.has("--json") ? TopForm::json : TopForm::words;
    else if (parsed.has("--json"))
        return cli::fail_with({base::ErrorCode::invalid, "--json: needs --once"});
    return Top(options).run();
}

}  // namespace

Command top_command() {
    return {.name = "top",
            .details =
                "Asks all nodes through this host's node, as `grapevine console` does, and the supervisor of "
                "`grapevine up`. It changes nothing. "
                "From the top, the screen shows meshes, sources that are down, alerts, nodes (worst first) and recent "
                "events. A state that cannot be determined is shown as unknown. Press ? for the keys: / filters, s "
                "sorts, Enter shows one node, p pauses, q quits.\n\n"
                "--once prints everything once, when all nodes have answered or after 6 s.",
            .codes = "0 ended as asked, 1 failed, 2 usage, or no terminal",
            .flags = {{"--once", cli::Arity::none, "", "print one frame and end; needs no terminal"},
                      {"--json", cli::Arity::none, "",
                       "with --once: one JSON object, as the console's /api/world, and events"},
                      {"--filter", cli::Arity::one, "TEXT",
                       "show only matching nodes: mesh:NAME, type:NAME, state:trouble, a part of a name"},
                      {"--node", cli::Arity::one, "NAME",
                       "ask through this node of this machine (default: the host's own)"},
                      {"--fabric", cli::Arity::one, "FABRIC", "the fabric's name", "default"},
                      {"--up", cli::Arity::one, "DIR",
                       "the run directory of the `grapevine up` to ask (default: the only one)"}},
            .run = run_top};
}

}  // namespace grapevine::apps
