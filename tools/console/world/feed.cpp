#include "tools/console/world/feed.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "base/json.hpp"
#include "host/files/data_dir.hpp"
#include "platform/files/files.hpp"
#include "platform/process/spawn_process.hpp"
#include "tools/console/world/node_replies.hpp"

namespace grapevine::console {
namespace {

bool is_issue(const boost::json::object& event) {
    const auto kind = base::string_member(event, "event");
    return kind == "issue_began" || kind == "issue_ended";
}

}  // namespace

Feed::Feed(io::Runtime& runtime, WorldInput& world, std::function<void()> changed)
    : runtime_(runtime), world_(world), changed_(std::move(changed)) {}

base::Status Feed::start() {
    auto directory = host::registry_dir();
    if (!directory) return tl::unexpected(directory.error());
    registry_ = std::move(*directory);
    auto changes = io::watch_folder("registry", registry_);
    if (!changes) return tl::unexpected(changes.error());
    registry_changes_ = std::move(*changes);
    auto watch = runtime_.watch(registry_changes_.get(), [this] {
        io::drain(registry_changes_.get(), [](std::string_view) {});
        scan_soon();
    });
    if (!watch) return tl::unexpected(watch.error());
    watch_ = std::move(*watch);
    starting_ = true;
    scan();
    refresh();
    return {};
}

void Feed::scan_soon() {
    if (!scan_.is_pending()) scan_.after(runtime_, kScanDelay, {}, [this] { scan(); });
}

// Rescans the registry. Nodes that have disappeared are treated as ended.
void Feed::scan() {
    std::map<Id, host::NodeRecord> present;
    for (host::NodeRecord& record : host::NodeRegistry(registry_).list())
        if (const auto id = Id::parse(record.id)) present.emplace(*id, std::move(record));
    // A node that answers is running, even if its registry entry was lost to a file cleaner or a full disk.
    for (const auto& [id, node] : nodes_)
        if (node.follower->is_open()) present.emplace(id, node.record);
    std::set<std::string> meshes;
    for (auto it = nodes_.begin(); it != nodes_.end();) {
        const auto still = present.find(it->first);
        if (still != present.end() && still->second.pid == it->second.record.pid) {
            ++it;
            continue;
        }
        meshes.insert(it->second.record.mesh);
        forget_unheard(it->second);
        const Id id = it->first;
        const bool tidy = !host::has_node_record(it->second.record.data_dir);  // A crash leaves the record behind.
        it = nodes_.erase(it);
        world_.on_viewer_lost(id, tidy ? WorldInput::Loss::left : WorldInput::Loss::ended, moment());
    }
    std::erase_if(meshes, [&](const std::string& mesh) {
        const bool gone =
            std::none_of(present.begin(), present.end(), [&](const auto& entry) { return entry.second.mesh == mesh; });
        if (gone)  // The source is gone. The world decides what that means for the mesh.
            world_.on_source_gone("mesh " + mesh, moment());
        return gone;
    });
    if (on_meshes_) {
        std::set<std::string> here;
        for (const auto& [id, record] : present)
            here.insert(record.mesh);
        on_meshes_(std::move(here));
    }
    left_out_ = 0;
    for (auto& [id, record] : present) {
        if (nodes_.contains(id)) continue;
        if (nodes_.size() >= kNodesMax) {
            ++left_out_;
            continue;
        }
        meshes.insert(record.mesh);
        follow(id, std::move(record));
    }
    for (const std::string& mesh : meshes)
        tell_source(mesh);
    tell_start();
    changed_();
}

void Feed::follow(const Id& id, host::NodeRecord record) {
    Node& node = nodes_[id];
    const std::filesystem::path directory = record.data_dir;
    node.record = std::move(record);
    node.follower = std::make_unique<host::NodeFollower>(
        runtime_, directory,
        host::NodeFollower::Handlers{
            [this, id] { on_opened(id); }, [this, id](const boost::json::object& event) { on_event(id, event); },
            [this, id](Query question, std::string_view line) { on_answer(id, question, line); },
            [this, id](const base::Error& error) { on_lost(id, error); }},
        kRetryMax);
}

void Feed::on_opened(const Id& id) {
    Node& node = nodes_.at(id);
    forget_unheard(node);
    world_.on_viewer(id, node.record.mesh, moment());
    node.follower->ask(Query::status);
    node.follower->ask(Query::directory);
    tell_source(node.record.mesh);
    tell_start();
    changed_();
}

void Feed::on_event(const Id& id, const boost::json::object& object) {
    Node& node = nodes_.at(id);
    const auto event = decode_event(object);
    const bool speaks = speaker(node.record.mesh) == id;
    if (!event) {
        if (is_issue(object))
            node.follower->ask(Query::status);
        else if (speaks)  // Mostly "updated" events.
            node.follower->ask_later(Query::directory, looked() ? kRowsEvery : kRowsIdle);
        return;
    }
    world_.on_event(id, *event, moment());
    if (node.follower->is_asking(Query::directory))
        node.follower->ask(Query::directory);  // The pending answer may predate this event.
    if (event->kind == MeshEvent::Kind::neighbor_up || event->kind == MeshEvent::Kind::neighbor_down)
        node.follower->ask(Query::status);
    if (speaks && event->kind == MeshEvent::Kind::joined) node.follower->ask_later(Query::directory, kRowsSoon);
    changed_();
}

void Feed::on_answer(const Id& id, Query question, std::string_view line) {
    if (question == Query::directory) {
        if (const auto rows = decode_directory(line, runtime_.now())) world_.on_directory(id, *rows, moment());
    } else if (const auto neighbors = decode_neighbors(line)) {
        world_.on_neighbors(id, *neighbors, moment());
        if (const auto load = decode_load(line)) world_.on_load(id, *load, moment());
        if (const auto issues = decode_issues(line)) world_.on_issues(id, *issues, moment());
    }
    changed_();
}

// Rescans the registry to find out whether the process has exited.
void Feed::on_lost(const Id& id, const base::Error&) {
    Node& node = nodes_.at(id);
    node.lost_at = node.lost_at.value_or(runtime_.now());
    tell_unheard(node);
    const std::string mesh = node.record.mesh;
    world_.on_viewer_lost(id, WorldInput::Loss::silent, moment());
    scan_soon();
    if (const auto next = speaker(mesh)) nodes_.at(*next).follower->ask(Query::directory);
    tell_source(mesh);
    tell_start();
    changed_();
}

// Reports startup progress until every node has answered or been reported as down.
void Feed::tell_start() {
    if (!starting_) return;
    const auto unheard = std::count_if(nodes_.begin(), nodes_.end(), [](const auto& entry) {
        return !entry.second.unheard && !entry.second.follower->is_open();
    });
    starting_ = unheard > 0;
    world_.on_unheard(static_cast<std::size_t>(unheard));
}

void Feed::tell_unheard(Node& node) {
    if (node.unheard || !node.lost_at || runtime_.now() - *node.lost_at < kUnheardAfter) return;
    node.unheard = true;
    world_.on_source("node " + node.record.name, SourceState::down,
                     "it runs on this machine and does not answer, so its state is unknown", moment());
}

void Feed::forget_unheard(Node& node) {
    node.lost_at.reset();
    if (std::exchange(node.unheard, false)) world_.on_source_gone("node " + node.record.name, moment());
}

std::optional<base::EndpointId> Feed::speaker(const std::string& mesh) const {
    std::optional<Id> best;
    for (const auto& [id, node] : nodes_) {
        if (node.record.mesh != mesh || !node.follower->is_open()) continue;
        if (id == self_) return id;
        const bool gateway = node.record.type == "gateway";
        if (!best || (gateway && nodes_.at(*best).record.type != "gateway")) best = id;
    }
    return best;
}

void Feed::tell_source(const std::string& mesh) {
    const auto open = std::count_if(nodes_.begin(), nodes_.end(), [&](const auto& entry) {
        return entry.second.record.mesh == mesh && entry.second.follower->is_open();
    });
    const auto present = std::count_if(nodes_.begin(), nodes_.end(),
                                       [&](const auto& entry) { return entry.second.record.mesh == mesh; });
    const std::string source = "mesh " + mesh;
    if (open == 0) {
        world_.on_source(source, SourceState::down, "none of its nodes on this machine answers", moment());
        return;
    }
    const bool own = nodes_.contains(self_) && nodes_.at(self_).record.mesh == mesh;
    world_.on_source(
        source, SourceState::up,
        std::string(own ? "by gossip, as a member; " : "") + "queried from " + std::to_string(open) + " of " +
            std::to_string(present) + " nodes on this machine" +
            (left_out_ > 0 ? "; " + std::to_string(left_out_) + " more exceed the limit and are left out" : ""),
        moment());
}

bool Feed::looked() const {
    return looked_ && runtime_.now() - *looked_ < kLooked;
}

void Feed::attend() {
    const bool before = looked();
    looked_ = runtime_.now();
    if (!before && refresh_.is_pending()) refresh();
}

void Feed::refresh() {
    std::set<std::string> asked;
    for (const auto& [id, node] : nodes_) {
        if (looked()) node.follower->ask(Query::status);
        if (asked.insert(node.record.mesh).second) {
            if (const auto speaks = speaker(node.record.mesh)) nodes_.at(*speaks).follower->ask(Query::directory);
        }
    }
    const base::Duration every = looked() ? kRefreshEvery : kRowsIdle;
    refresh_.after(runtime_, every, every / 4, [this] { refresh(); });
}

std::optional<std::filesystem::path> Feed::data_dir(const base::EndpointId& id) const {
    const auto it = nodes_.find(id);
    return it == nodes_.end() ? std::nullopt : std::optional<std::filesystem::path>(it->second.record.data_dir);
}

}  // namespace grapevine::console
