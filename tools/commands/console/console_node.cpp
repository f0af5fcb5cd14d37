#include "tools/commands/console/console_node.hpp"

#include <algorithm>
#include <utility>

#include "cli/shared/node_view.hpp"
#include "cli/shared/remote_nodes.hpp"
#include "platform/process/process.hpp"

namespace grapevine::apps {
namespace {

constexpr const char* kSource = "own node";

bool is_below(const std::filesystem::path& path, const std::filesystem::path& directory) {
    return directory.empty() ||
           std::mismatch(directory.begin(), directory.end(), path.begin(), path.end()).first == directory.end();
}

}  // namespace

std::vector<host::NodeRecord> local_seats(const std::string& selector, const std::filesystem::path& run_dir) {
    auto running = running_nodes();
    if (running && !selector.empty()) running = nodes_named(std::move(*running), selector);
    std::vector<host::NodeRecord> seats = running.value_or(std::vector<host::NodeRecord>());
    std::error_code ignored;
    const std::filesystem::path root = run_dir.empty() ? run_dir : std::filesystem::absolute(run_dir, ignored);
    std::erase_if(seats, [&](const host::NodeRecord& node) { return !is_below(node.data_dir, root); });
    return seats_among(std::move(seats));
}

ConsoleNode::ConsoleNode(Loop& loop, console::Console& console, NodeOptions options, std::filesystem::path run_dir)
    : loop_(loop), console_(console), options_(std::move(options)), run_dir_(std::move(run_dir)) {}

ConsoleNode::~ConsoleNode() {
    node_loop_.stop();
    if (thread_.joinable()) thread_.join();
}

base::Status ConsoleNode::begin() {
    if (!options_.seeds.empty() || !options_.token.empty()) return join(options_.seeds);
    tell(console::SourceState::down, "waits for a node of " + options_.mesh + " on this machine, or for --seed");
    return {};
}

std::vector<host::NodeRecord> ConsoleNode::as_seat() {
    std::vector<std::string> seeds;
    for (const host::NodeRecord& node : node_ ? std::vector<host::NodeRecord>() : local_seats("", run_dir_))
        if (node.mesh == options_.mesh && node.type != kObserverType && seeds.size() < kSeedsMax)
            seeds.push_back(node.ticket);
    if (const auto joined = seeds.empty() ? base::Status() : join(std::move(seeds)); !joined)
        tell(console::SourceState::down, joined.error().message);
    return node_ ? std::vector{record_} : std::vector<host::NodeRecord>();
}

base::Status ConsoleNode::join(std::vector<std::string> seeds) {
    NodeOptions options = options_;
    options.seeds = std::move(seeds);
    auto started = Node::start(node_loop_, options);
    if (!started) return base::fail(started.error().message);
    node_ = std::move(*started);
    record_.name = node_->name();
    record_.id = node_->id();
    record_.mesh = options_.mesh;
    record_.data_dir = options_.data_dir.string();
    io::with_signals_blocked([this] { thread_ = std::thread([this] { node_loop_.run(); }); });
    console_.set_own(*base::EndpointId::parse(record_.id));
    tell(console::SourceState::up, "a member of " + options_.mesh);
    return {};
}

void ConsoleNode::leave(std::function<void()> done) {
    if (!node_) return done();
    node_loop_.post([this, done] { node_->shutdown([this, done] { loop_.post(done); }); });
}

void ConsoleNode::tell(console::SourceState state, const std::string& text) {
    console_.input().on_source(kSource, state, text, console_.moment());
    console_.changed();
}

}  // namespace grapevine::apps
