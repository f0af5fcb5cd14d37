#include "tools/commands/console/console_node.hpp"

#include <algorithm>
#include <csignal>
#include <future>
#include <thread>
#include <utility>

#include "cli/shared/node_view.hpp"
#include "host/control/node_registry.hpp"
#include "platform/loop/process_ledger.hpp"
#include "tools/console/world/mesh_watcher.hpp"

namespace grapevine::apps {
namespace {

constexpr const char* kSource = "own node";

bool is_below(const std::filesystem::path& path, const std::filesystem::path& directory) {
    return directory.empty() ||
           std::mismatch(directory.begin(), directory.end(), path.begin(), path.end()).first == directory.end();
}

// Returns local nodes of the mesh as seeds.
std::vector<std::string> seeds_here(const std::string& mesh, const std::filesystem::path& run_dir) {
    std::vector<std::string> seeds;
    const auto registry = host::registry_dir();
    if (!registry) return seeds;
    for (const host::NodeRecord& record : host::NodeRegistry(*registry).list()) {
        if (record.mesh == mesh && record.type != kObserverType && is_below(record.data_dir, run_dir) &&
            seeds.size() < ConsoleNode::kSeedsMax) {
            seeds.push_back(record.ticket);
        }
    }
    return seeds;
}

tl::unexpected<base::Error> failed(const Error& error) {
    return base::fail(base::ErrorCode::failed, error.message);
}

using WatchKind = WatchEvent::Kind;
using Said = console::MeshEvent::Kind;

std::vector<base::EndpointId> ids_of(const std::vector<std::string>& texts) {
    std::vector<base::EndpointId> ids;
    for (const std::string& text : texts)
        if (const auto id = base::EndpointId::parse(text)) ids.push_back(*id);
    return ids;
}

// Returns nullopt for kinds that have no console event.
std::optional<Said> kind_of(WatchKind kind) {
    switch (kind) {
        case WatchKind::joined: return Said::joined;
        case WatchKind::left: return Said::left;
        case WatchKind::died: return Said::died;
        case WatchKind::stale: return Said::stale;
        case WatchKind::unlisted: return Said::unlisted;
        case WatchKind::suspected: return Said::suspected;
        case WatchKind::refuted: return Said::refuted;
        default: return std::nullopt;
    }
}

console::DirectoryRow to_row(const DirectoryEntry& entry, const base::EndpointId& id, base::TimePoint now) {
    console::DirectoryRow row;
    row.id = id;
    row.suspected_by = ids_of(entry.suspected_by);
    console::Digest& digest = row.digest;
    digest.name = entry.name;
    digest.mesh = entry.mesh;
    digest.type = entry.type;
    digest.addrs = entry.addresses;
    digest.neighbors = ids_of(entry.neighbors);
    digest.load = {entry.cpu_millicores, entry.cpu_budget_millicores, entry.memory_kib, entry.memory_budget_kib};
    digest.sequence = entry.sequence;
    digest.started_unix_ms = entry.started_unix_ms;
    digest.messages_sent = entry.messages_sent;
    digest.messages_received = entry.messages_received;
    digest.heard = now - entry.age;
    digest.via = console::KnownVia::watch;
    return row;
}

}  // namespace

// Runs the node on its own thread and watches other meshes for the console (tools/console/world/mesh_watcher.hpp).
class ConsoleNode::Watcher final : public console::MeshWatcher {
public:
    explicit Watcher(Loop& console) : console_(console) {}
    ~Watcher() override;
    Watcher(const Watcher&) = delete;
    Watcher& operator=(const Watcher&) = delete;

    // Call once, before any other method. Returns the node's id.
    base::Result<base::EndpointId> start(const NodeOptions& options);
    // `done` runs on the console's loop.
    void leave(std::function<void()> done);

    void listen(Listener listener) override { *listener_ = std::move(listener); }
    [[nodiscard]] std::vector<std::string> meshes() const override {
        return ask([](Node& node) { return node.meshes(); });
    }
    base::Status watch(const std::string& mesh) override;
    void unwatch(const std::string& mesh) override {
        ask([&](Node& node) { node.unwatch_mesh(mesh); });
    }
    [[nodiscard]] std::optional<Source> source(const std::string& mesh) const override;
    [[nodiscard]] std::vector<console::DirectoryRow> rows(const std::string& mesh, base::TimePoint now) const override;

private:
    // Runs `question` on the node's thread, and waits for it.
    template <typename Question>
    std::invoke_result_t<Question, Node&> ask(Question question) const {
        // Owned by both threads: either may be the last to touch it.
        const auto task = std::make_shared<std::packaged_task<std::invoke_result_t<Question, Node&>(Node&)>>(question);
        auto answer = task->get_future();
        loop_.post([this, task] { (*task)(*node_); });
        return answer.get();
    }

    static void tell(const Listener& to, const WatchEvent& event);

    Loop& console_;
    // Owned by this object and by an event during its dispatch. Events still queued at destruction are dropped.
    std::shared_ptr<Listener> listener_ = std::make_shared<Listener>();
    mutable Loop loop_;
    std::unique_ptr<Node> node_;
    io::ProcessLedgerEntry thread_entry_{telemetry::Kind::thread};
    std::thread thread_;
};

ConsoleNode::Watcher::~Watcher() {
    loop_.stop();
    if (thread_.joinable()) thread_.join();
}

base::Result<base::EndpointId> ConsoleNode::Watcher::start(const NodeOptions& options) {
    auto started = Node::start(loop_, options);
    if (!started) return failed(started.error());
    node_ = std::move(*started);
    node_->on_watch([this, weak = std::weak_ptr(listener_)](const WatchEvent& event) {
        console_.post([weak, event] {
            if (const auto listener = weak.lock()) tell(*listener, event);
        });
    });
    if (const auto watching = node_->watch_meshes(); !watching) return failed(watching.error());
    auto self = base::EndpointId::parse(node_->id());
    thread_ = std::thread([this] {
        sigset_t all;  // Signals are handled by the console's thread.
        ::sigfillset(&all);
        ::pthread_sigmask(SIG_BLOCK, &all, nullptr);
        loop_.run();
    });
    return self;
}

void ConsoleNode::Watcher::leave(std::function<void()> done) {
    ask([&](Node& node) { node.shutdown([this, done] { console_.post(done); }); });
}

base::Status ConsoleNode::Watcher::watch(const std::string& mesh) {
    const auto status = ask([&](Node& node) { return node.watch_mesh(mesh); });
    return status ? base::Status{} : base::fail(base::ErrorCode::failed, status.error().message);
}

std::optional<console::MeshWatcher::Source> ConsoleNode::Watcher::source(const std::string& mesh) const {
    for (const MeshSource& known : ask([](Node& node) { return node.mesh_sources(); })) {
        if (known.mesh != mesh) continue;
        Source source;
        source.state = static_cast<State>(known.state);
        source.text = known.text;
        if (const auto id = base::EndpointId::parse(known.gateway_id)) source.gateway = *id;
        return source;
    }
    return std::nullopt;
}

std::vector<console::DirectoryRow> ConsoleNode::Watcher::rows(const std::string& mesh, base::TimePoint now) const {
    std::vector<console::DirectoryRow> rows;
    for (const DirectoryEntry& entry : ask([&](Node& node) { return node.watched(mesh); }))
        if (const auto id = base::EndpointId::parse(entry.id)) rows.push_back(to_row(entry, *id, now));
    return rows;
}

void ConsoleNode::Watcher::tell(const Listener& to, const WatchEvent& event) {
    if (event.kind == WatchKind::mesh_appeared || event.kind == WatchKind::mesh_gone)
        return to.meshes ? to.meshes() : void();
    if (event.kind == WatchKind::source) return to.source ? to.source(event.mesh) : void();
    const auto kind = kind_of(event.kind);
    if (!kind) return to.rows ? to.rows(event.mesh) : void();
    const auto id = base::EndpointId::parse(event.id);
    if (id && to.event) to.event(event.mesh, {*kind, *id, event.name, ids_of(event.accusers), event.detail});
}

ConsoleNode::ConsoleNode(Loop& loop, console::Console& console, NodeOptions options, std::filesystem::path run_dir)
    : loop_(loop), console_(console), options_(std::move(options)), run_dir_(std::move(run_dir)) {}

ConsoleNode::~ConsoleNode() {
    if (watcher_) console_.lose_own();
}

base::Status ConsoleNode::begin() {
    if (!options_.seeds.empty() || !options_.token.empty()) return join(options_.seeds);
    if (!joining_.is_pending())
        tell(console::SourceState::down, "waits for a node of " + options_.mesh + " on this machine, or for --seed");
    return {};
}

// Defers the join, because the caller is reading the registry.
void ConsoleNode::on_meshes(const std::set<std::string>& meshes) {
    if (watcher_ || joining_.is_pending() || !options_.seeds.empty() || !meshes.contains(options_.mesh)) return;
    joining_.defer(loop_.runtime(), [this] {
        std::vector<std::string> seeds = seeds_here(options_.mesh, run_dir_);
        if (seeds.empty()) return;
        if (const auto joined = join(std::move(seeds)); !joined)
            tell(console::SourceState::down, joined.error().message);
    });
}

base::Status ConsoleNode::join(std::vector<std::string> seeds) {
    NodeOptions options = options_;
    options.seeds = std::move(seeds);
    auto watcher = std::make_unique<Watcher>(loop_);
    const auto self = watcher->start(options);
    if (!self) return tl::unexpected(self.error());
    watcher_ = std::move(watcher);
    console_.set_own(*self, *watcher_);
    tell(console::SourceState::up, "a member of " + options_.mesh);
    return {};
}

void ConsoleNode::leave(std::function<void()> done) {
    if (watcher_)
        watcher_->leave(std::move(done));
    else
        done();
}

void ConsoleNode::tell(console::SourceState state, const std::string& text) {
    console_.input().on_source(kSource, state, text, console_.moment());
    console_.changed();
}

}  // namespace grapevine::apps
