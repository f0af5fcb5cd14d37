#include "tools/supervisor/supervisor_views.hpp"

#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>

#include "api/toolkit/json.hpp"
#include "base/json.hpp"
#include "base/units.hpp"
#include "services/common/operation.hpp"

namespace grapevine::apps {
namespace {

using boost::json::array;
using boost::json::object;

constexpr std::size_t kLastWords = 10;  // Log lines shown.

boost::json::value wish_value(Intent intent) {
    return intent == Intent::none ? boost::json::value(nullptr) : boost::json::value(name(intent));
}

bool has_process(const Child& child) {
    return child.alive() && child.state != ChildState::waiting;
}

object error_object(const base::Error& error) {
    return {{"code", services::name(error.code)}, {"message", cli::json_text(error.message)}};
}

object child_object(const Child& child, base::TimePoint now) {
    boost::json::value pid, started_ago_ms, ended_ago_ms;  // null
    if (has_process(child)) pid = child.pid;
    if (child.pid != 0) started_ago_ms = base::in_ms(now - child.started);
    if (!child.alive()) ended_ago_ms = base::in_ms(now - child.ended);
    return {{"name", cli::json_text(label(child))},
            {"mesh", child.spec.mesh},
            {"type", child.spec.type},
            {"id", text_or_null(child.endpoint_id)},
            {"pid", pid},
            {"state", name(child.state)},
            {"data_dir", cli::json_text(child.spec.data_dir.string())},
            {"started_ago_ms", started_ago_ms},
            {"ended_ago_ms", ended_ago_ms},
            {"how", text_or_null(child.alive() ? "" : describe_end(child))},
            {"asked", wish_value(child.intent)},
            {"restarts", child.restarts},
            {"cpu_millicores", child.spec.budgets.cpu_millicores},
            {"memory_kib", child.spec.budgets.memory_kib}};
}

array objects_of(const std::vector<const Child*>& children, base::TimePoint now) {
    return base::array_of(children, [now](const Child* child) { return child_object(*child, now); });
}

// Empty for an event of a whole cluster.
std::string_view word_of(Cluster::Event event, const Child& child) {
    static constexpr std::array<std::string_view, 9> kWords{"spawn", "ready", "stopping", "wedged", "resumed", "ended"};
    return event == Cluster::Event::started && child.restarts > 0 ? "restart"
                                                                  : kWords.at(static_cast<std::size_t>(event));
}

}  // namespace

boost::json::value text_or_null(const std::string& text) {
    return text.empty() ? boost::json::value(nullptr) : boost::json::value(cli::json_text(text));
}

std::string encode_list(const Cluster& cluster, const host::ControlServer& server, base::TimePoint now) {
    return boost::json::serialize(object{{"ok", true},
                                         {"run_dir", cli::json_text(cluster.spec().root.string())},
                                         {"converged", cluster.converged()},
                                         {"nodes_max", kChildrenMax},
                                         {"nodes", objects_of(cluster.nodes().children(), now)},
                                         {"control", host::control_object(server)}});
}

std::string encode_node(const Child& child, base::TimePoint now) {
    return boost::json::serialize(object{{"ok", true}, {"node", child_object(child, now)}});
}

std::string encode_nodes(const std::vector<const Child*>& nodes, const std::optional<base::Error>& error,
                         base::TimePoint now) {
    object out{{"ok", !error.has_value()}};
    if (error) out["error"] = error_object(*error);
    array list;
    for (const Child* child : nodes) {
        object row = child_object(*child, now);
        if (error && !child->alive()) row["log"] = cli::json_texts(log_tail(*child));
        list.emplace_back(std::move(row));
    }
    out["nodes"] = std::move(list);
    return boost::json::serialize(out);
}

std::string encode_bootstrap(const std::vector<const Child*>& started, const std::vector<const Child*>& present,
                             base::TimePoint now) {
    return boost::json::serialize(
        object{{"ok", true}, {"started", objects_of(started, now)}, {"present", objects_of(present, now)}});
}

std::string encode_logs(const Child& child, const LogTail& tail, base::TimePoint now) {
    return boost::json::serialize(
        object{{"ok", true}, {"node", child_object(child, now)}, {"lines", cli::json_texts(tail.lines)}});
}

std::string encode_log_line(const Child& child, const std::optional<std::string>& line) {
    const boost::json::value text = line ? boost::json::value(cli::json_text(*line)) : nullptr;
    return boost::json::serialize(object{{"event", "line"}, {"name", cli::json_text(label(child))}, {"text", text}});
}

std::optional<std::string> encode_event(Cluster::Event event, const Child* child, base::WallTime wall) {
    const std::string_view word = child != nullptr ? word_of(event, *child) : std::string_view{};
    if (word.empty()) return std::nullopt;
    object out{{"event", word},
               {"unix_ms", wall.unix_ms},
               {"name", cli::json_text(label(*child))},
               {"mesh", child->spec.mesh},
               {"type", child->spec.type},
               {"id", text_or_null(child->endpoint_id)},
               {"pid", child->pid},
               {"data_dir", cli::json_text(child->spec.data_dir.string())},
               {"restarts", child->restarts},
               {"asked", wish_value(child->intent)}};
    if (event == Cluster::Event::ended) out["how"] = cli::json_text(describe_end(*child));
    return boost::json::serialize(out);
}

std::vector<std::string> log_tail(const Child& child) {
    return read_log_tail(child.spec.data_dir / "node.log", kLastWords).lines;
}

}  // namespace grapevine::apps
