#include "cli/node/fabric_view.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

base::Result<object> read_answer(const base::Result<std::string>& line) {
    auto reply = read_reply(line);
    return reply ? base::Result<object>(std::move(reply->value)) : tl::unexpected(reply.error());
}

// Ranks the rows about one node, lowest first: its own report, then the most recent.
std::pair<bool, std::uint64_t> distance_of(const object& row) {
    return {text_in(row, "known_via") != "self", number_in(row, "age_ms")};
}

void add_accusers(object& row, const object& other) {
    std::vector<std::string> all = texts_in(row, "suspected_by");
    for (std::string& id : texts_in(other, "suspected_by"))
        if (std::find(all.begin(), all.end(), id) == all.end()) all.push_back(std::move(id));
    row["suspected_by"] = cli::json_texts(all);
}

void add_row(std::map<std::string, object>& rows, const object& row) {
    auto [at, is_new] = rows.try_emplace(text_in(row, "id"), row);
    if (is_new) return;
    object next = distance_of(row) < distance_of(at->second) ? row : at->second;
    add_accusers(next, at->second);
    add_accusers(next, row);
    at->second = std::move(next);
}

std::set<std::string> known_by(const DirectoryAnswer& answer) {
    std::set<std::string> ids;
    for_each_row(*answer.directory, "nodes", [&ids](const object& row) { ids.insert(text_in(row, "id")); });
    return ids;
}

// A node that is joining or was refused already reports that in its own health.
bool is_healthy(const object& directory) {
    const object* health = object_in(directory, "health");
    return health != nullptr && text_in(*health, "state") == "healthy";
}

// Detects split meshes by comparing each healthy node with the first of its mesh.
boost::json::array apart(const std::vector<DirectoryAnswer>& answers) {
    std::map<std::string, std::pair<const host::NodeRecord*, std::set<std::string>>> first;
    std::map<std::string, object> parts;
    for (const DirectoryAnswer& answer : answers) {
        if (!answer.directory || !is_healthy(*answer.directory)) continue;
        const host::NodeRecord& node = answer.node;
        const auto [at, is_first] = first.try_emplace(node.mesh, &node, std::set<std::string>());
        if (is_first) {
            at->second.second = known_by(answer);
            continue;
        }
        const auto& [other, known] = at->second;
        if (!known.contains(node.id) && !known_by(answer).contains(other->id)) {
            parts.try_emplace(node.mesh, object{{"mesh", cli::json_text(node.mesh)},
                                                {"nodes", cli::json_texts({other->name, node.name})}});
        }
    }
    boost::json::array out;
    for (auto& [mesh, part] : parts)
        out.push_back(std::move(part));
    return out;
}

}  // namespace

DirectoryRound::DirectoryRound(io::Runtime& runtime, std::vector<host::NodeRecord> nodes, base::Duration timeout,
                               Done done)
    : runtime_(runtime), timeout_(timeout), done_(std::move(done)), open_(nodes.size()) {
    for (host::NodeRecord& node : nodes)
        answers_.push_back({std::move(node), tl::unexpected(base::Error{base::ErrorCode::busy, "does not answer"})});
    end_after(timeout_);
    for (std::size_t i = 0; i < answers_.size(); ++i)
        asks_.emplace_back(runtime).ask(answers_[i].node.data_dir, R"({"op":"ls"})", timeout_,
                                        [this, i](const auto& line) { take(i, read_answer(line)); });
}

void DirectoryRound::take(std::size_t at, base::Result<object> directory) {
    const bool first = directory.has_value() && !std::exchange(heard_, true);
    answers_[at].directory = std::move(directory);
    --open_;
    if (open_ == 0)
        end_after(base::Duration::zero());
    else if (first)
        end_after(std::min(timeout_, kPatience));
}

void DirectoryRound::end_after(base::Duration delay) {
    end_.after(runtime_, delay, {}, [this] { finish(); });
}

void DirectoryRound::finish() {
    asks_.clear();
    const Done done = std::move(done_);
    done(std::move(answers_));
}

object merge_directories(const std::vector<DirectoryAnswer>& answers) {
    if (answers.size() == 1 && answers.front().directory) return *answers.front().directory;
    std::map<std::string, object> rows;
    boost::json::array asked;
    boost::json::array silent;
    boost::json::array health;
    for (const DirectoryAnswer& answer : answers) {
        if (!answer.directory) {
            silent.push_back(object{{"name", cli::json_text(answer.node.name)},
                                    {"id", cli::json_text(answer.node.id)},
                                    {"pid", answer.node.pid},
                                    {"error", cli::json_text(answer.directory.error().message)}});
            continue;
        }
        asked.push_back(cli::json_text(answer.node.name));
        if (const object* said = object_in(*answer.directory, "health")) {
            object node = *said;
            node["name"] = cli::json_text(answer.node.name);
            health.push_back(std::move(node));
        }
        for_each_row(*answer.directory, "nodes", [&rows](const object& row) { add_row(rows, row); });
    }
    std::vector<object> sorted;
    for (auto& [id, row] : rows)
        sorted.push_back(std::move(row));
    std::stable_sort(sorted.begin(), sorted.end(),
                     [](const object& a, const object& b) { return text_in(a, "name") < text_in(b, "name"); });
    return {{"ok", true},
            {"asked", std::move(asked)},
            {"nodes", boost::json::array(sorted.begin(), sorted.end())},
            {"silent", std::move(silent)},
            {"health", std::move(health)},
            {"apart", apart(answers)}};
}

}  // namespace grapevine::apps
