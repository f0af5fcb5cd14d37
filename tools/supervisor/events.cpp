// `grapevine lab events`: prints the events of the supervisor of `grapevine up`, and of its meshes.

#include <map>
#include <memory>
#include <string>
#include <utility>

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "base/json.hpp"
#include "cli/shared/event_text.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/numbers.hpp"
#include "cli/shared/query.hpp"
#include "host/control/node_follower.hpp"
#include "platform/loop/runtime.hpp"
#include "tools/program.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

enum class EventsForm : std::uint8_t { words, json };

// A node's state as last reported by the supervisor.
struct Known {
    std::string mesh;
    std::string name;
    std::string id;
    bool ready = false;
};

// Follows the supervisor and one ready node per mesh, switching nodes when that one is no longer ready.
class Events {
public:
    // The most nodes remembered. Those that have ended are kept, so that events can still name them.
    static constexpr std::size_t kKnownMax = 2048;

    explicit Events(EventsForm form) : form_(form) {}

    int run(const std::string& run_dir) {
        supervisor_.open(run_dir, {R"({"op":"watch"})", R"({"op":"list"})"}, [this](const auto& line) {
            if (!line) return end(fail_query(line.error()));
            if (const auto told = base::parse_json_object("supervisor", *line)) take(*told);
        });
        runtime_.run();
        return code_;
    }

private:
    struct Observer {
        std::string data_dir;
        std::unique_ptr<host::NodeFollower> follower;
    };

    void end(int code) {
        code_ = code;
        runtime_.stop();
    }

    void take(const object& told) {
        if (told.contains("event")) {
            show("supervisor", told, supervisor_event_text(told));
            learn(told, text_in(told, "event"));
        } else if (!is_ok(told)) {
            return end(fail_query(error_in(told)));
        } else if (told.contains("watching")) {
            show_watching("supervisor", "its nodes");
        }
        for_each_row(told, "nodes", [this](const object& node) { learn(node, text_in(node, "state")); });
        observe_all();
    }

    void learn(const object& node, const std::string& state) {
        const std::string data_dir = text_in(node, "data_dir");
        if (known_.size() >= kKnownMax && !known_.contains(data_dir))
            std::erase_if(known_, [](const auto& item) { return !item.second.ready; });
        known_[data_dir] = {text_in(node, "mesh"), text_in(node, "name"), text_in(node, "id"),
                            state == "ready" || state == "resumed"};
    }

    void observe_all() {
        std::erase_if(observers_, [this](const auto& item) {
            const auto node = known_.find(item.second.data_dir);
            return node == known_.end() || !node->second.ready;
        });
        for (const auto& [data_dir, node] : known_)
            if (node.ready && !observers_.contains(node.mesh)) observe(data_dir, node.mesh);
    }

    void observe(const std::string& data_dir, const std::string& mesh) {
        host::NodeFollower::Handlers handlers{
            [this, data_dir] { show_watching(known_[data_dir].name, known_[data_dir].mesh); },
            [this, data_dir](const object& event) { take_from_node(known_[data_dir].name, event); },
            [](host::NodeFollower::Query, std::string_view) {}, [](const base::Error&) {}};
        observers_.emplace(
            mesh, Observer{data_dir, std::make_unique<host::NodeFollower>(runtime_, data_dir, std::move(handlers))});
    }

    void take_from_node(const std::string& source, object event) {
        const std::string id = text_in(event, "id");
        if (text_in(event, "name").empty() && !id.empty())
            event["name"] = name_of(id);  // Events do not include the names of departed nodes.
        show(source, event, node_event_text(event, [this](const std::string& of) { return name_of(of); }));
    }

    // Announces that this source is now being followed.
    void show_watching(const std::string& source, const std::string& what) {
        show(source, {{"event", "watching"}, {"unix_ms", runtime_.wall_now().unix_ms}}, "tells of " + what);
    }

    [[nodiscard]] std::string name_of(const std::string& id) const {
        for (const auto& [data_dir, node] : known_)
            if (node.id == id) return node.name;
        return id.substr(0, 10);
    }

    void show(const std::string& source, const object& event, const std::string& words) {
        std::string line;
        if (form_ == EventsForm::json) {
            object out{{"source", cli::json_text(source)}};
            for (const auto& member : event)
                out[member.key()] = member.value();
            line = cli::json_line(out);
        } else if (!words.empty()) {
            line = clock_text(integer_in(event, "unix_ms") * 1000) + "  " + source + "  " + words + "\n";
        }
        if (!line.empty() && print(line) != 0) end(0);
    }

    io::Runtime runtime_;
    host::ControlStream supervisor_{runtime_, io::ControlPeer::supervisor};
    EventsForm form_;
    int code_ = 0;
    std::map<std::string, Known> known_;         // By data directory, which stays when a node is restarted.
    std::map<std::string, Observer> observers_;  // By mesh.
};

int run_events(const cli::Parsed& parsed) {
    const auto run_dir = supervisor_dir(parsed);
    if (!run_dir) return fail_query(run_dir.error());
    return Events(parsed.has("--json") ? EventsForm::json : EventsForm::words).run(*run_dir);
}

}  // namespace

Command events_command() {
    return {.name = "lab events",
            .details =
                "Prints the supervisor's actions, and the membership events that one running node of each mesh "
                "reports: joins, leaves, suspicions, and deaths with their accusers. Each line has its time and "
                "source. Runs until Ctrl-C.",
            .codes = kQueryCodes,
            .flags = joined_flags(
                {{"--json", cli::Arity::none, "", "one JSON object a line, with its source; includes more events"}},
                supervisor_flags()),
            .run = run_events};
}

}  // namespace grapevine::apps
