// `grapevine sync`: one waking of a device that sleeps. The node runs on a second thread, while this one runs `pub` and
// `sub` through its control socket.

#include <functional>
#include <future>
#include <thread>
#include <utility>

#include <algorithm>
#include <grapevine/node.hpp>
#include <sstream>

#include "api/cpp/node_main.hpp"
#include "api/cpp/node_main_settings.hpp"
#include "api/cpp/node_reload.hpp"
#include "api/cpp/node_start.hpp"
#include "base/encoding.hpp"
#include "base/hashes.hpp"
#include "cli/command.hpp"
#include "cli/shared/query.hpp"
#include "host/stack/services.hpp"
#include "platform/files/files.hpp"
#include "platform/process/process.hpp"

namespace grapevine::apps {
namespace {

using SteadyClock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kSettledCheckEvery{5};
// A ticket is due long before it expires, so an issuer that is away must not keep the device awake.
constexpr std::chrono::seconds kRenewalWaitMax{5};
constexpr const char* kTopicsFile = "sync.topics";
constexpr std::size_t kTopicsMax = 256;  // Then the oldest is forgotten.
constexpr std::size_t kTopicsFileMax = kTopicsMax * (wire::kTopicBytesMax + 1);

class AwakeNode {
public:
    AwakeNode() = default;
    ~AwakeNode() {
        if (!thread_.joinable()) return;
        loop_.post([this] { node_->shutdown([this] { loop_.stop(); }); });
        thread_.join();
    }
    AwakeNode(const AwakeNode&) = delete;
    AwakeNode& operator=(const AwakeNode&) = delete;

    base::Status start(const cli::Settings& settings, NodeOptions options) {
        std::promise<base::Status> started;
        auto status = started.get_future();
        thread_ = std::thread([&, started = std::move(started)]() mutable {
            configure_log(loop_.runtime().log(), settings);
            auto node = Node::start(loop_, options);
            if (!node) return started.set_value(tl::unexpected(node.error()));
            node_ = std::move(*node);
            started.set_value({});
            loop_.run();
            node_.reset();
        });
        const base::Status result = status.get();
        if (!result) thread_.join();
        return result;
    }

    // The node may have been granted this while it slept. Its issuer then sends a new ticket once they are connected.
    void await_grant(wire::TopicRight right, const std::string& pattern, base::Duration timeout) {
        await([&](base::Duration waited) {
            return services().topics.is_granted(right, pattern) ||
                   waited >= std::min<base::Duration>(timeout, kRenewalWaitMax);
        });
    }

    // Waits until a keeper has all events, also those of `topics`, and a due ticket is renewed. `timeout` counts
    // from the last progress. Returns what no keeper has confirmed, or an empty string. Only the unconfirmed topics
    // stay in `topics`. One that has lost its grant is among them, because a keeper leaves out its events.
    std::string settle(std::vector<std::string>& topics, base::Duration timeout) {
        std::string uncopied = "events that this node cannot read";
        std::uint64_t before = 0;
        base::Duration moved_at{};
        await([&](base::Duration waited) {
            services::Topics& service = services().topics;
            if (!service.engine().store().loaded()) return waited >= timeout;
            const auto& hand_over = service.engine().hand_over();
            const std::uint64_t events = hand_over.uncopied();
            if (events < std::exchange(before, events)) moved_at = waited;
            std::erase_if(topics, [&](const std::string& topic) {
                return hand_over.is_copied(topic) && service.is_granted(wire::TopicRight::publish, topic);
            });
            uncopied = events > 0 ? std::to_string(events) + " events" : "";
            if (uncopied.empty() && !topics.empty()) uncopied = "the events of " + base::printable(topics.front());
            const bool waits = !uncopied.empty() || (services().renewal.is_due() && waited < kRenewalWaitMax);
            return !waits || waited - moved_at >= timeout;
        });
        return uncopied;
    }

    [[nodiscard]] services::topics::Counters counters() {
        std::promise<services::topics::Counters> answer;
        loop_.post([&] { answer.set_value(services().topics.engine().counters()); });
        return answer.get_future().get();
    }

    [[nodiscard]] bool is_shut_out() {
        std::promise<bool> answer;
        loop_.post([&] { answer.set_value(!NodeStart::host_of(*node_).view().why_shut_out().empty()); });
        return answer.get_future().get();
    }

private:
    [[nodiscard]] stack::Services& services() { return *NodeStart::host_of(*node_).stack().services(); }

    // Returns when the condition holds. It is evaluated on the node's thread.
    void await(std::function<bool(base::Duration waited)> condition) {
        condition_ = std::move(condition);
        const auto holds = has_held_.get_future();
        loop_.post([this] { check(SteadyClock::now()); });
        holds.wait();
    }

    void check(SteadyClock::time_point began) {
        if (condition_(SteadyClock::now() - began)) return std::exchange(has_held_, {}).set_value();
        loop_.after(kSettledCheckEvery, [this, began] { check(began); });
    }

    Loop loop_;
    std::unique_ptr<Node> node_;
    std::function<bool(base::Duration)> condition_;
    std::promise<void> has_held_;
    std::thread thread_;
};

base::Result<cli::Settings> kept_settings(const cli::Parsed& parsed) {
    cli::Parsed flags;
    if (parsed.has("--data-dir")) flags.values["--data-dir"] = parsed.list("--data-dir");
    flags.values["--log"] = {parsed.text("--log", "error")};
    auto settings = cli::Settings::load(flags, io::variable, {});
    if (!settings || (!settings->at("mesh").items.empty() && !settings->at("data_dir").items.empty())) return settings;
    return base::fail(base::ErrorCode::not_found, "there is no node to wake; 'grapevine join TOKEN --leaf' makes one");
}

// Each pattern has a cursor of its own.
std::string cursor_file(const std::filesystem::path& data_dir, const std::string& pattern) {
    return (data_dir / ("sync-" + std::to_string(base::siphash({}, base::as_bytes(pattern))) + ".cursor")).string();
}

base::Status save_topics(const std::filesystem::path& data_dir, const std::vector<std::string>& topics) {
    const std::string text = topics.empty() ? "" : base::joined(topics, "\n") + '\n';
    return io::write_file_atomically("state file", data_dir / kTopicsFile, text, 0600, io::Durability::synced);
}

// Returns the topics that `sync` has published to and no keeper has confirmed. They are kept in a file, because a node
// does not know the topics of the events from before its start.
base::Result<std::vector<std::string>> load_topics(const std::filesystem::path& data_dir) {
    auto text = io::read_file("state file", data_dir / kTopicsFile, kTopicsFileMax, io::Privacy::anyone);
    if (!text && text.error().code != base::ErrorCode::not_found) return tl::unexpected(text.error());
    std::istringstream lines(text.value_or(""));
    std::vector<std::string> topics;
    for (std::string line; std::getline(lines, line);)
        topics.push_back(line);
    return topics;
}

// Adds `topic` if that is valid.
base::Result<std::vector<std::string>> note_topic(const std::filesystem::path& data_dir,
                                                  std::vector<std::string> topics, const std::string& topic) {
    if (!wire::check_topic(topic) || std::ranges::count(topics, topic) > 0) return topics;
    if (topics.size() == kTopicsMax) topics.erase(topics.begin());
    topics.push_back(topic);
    const auto written = save_topics(data_dir, topics);
    return written ? base::Result<std::vector<std::string>>(std::move(topics)) : tl::unexpected(written.error());
}

// Returns the exit code.
int hand_over(AwakeNode& node, std::vector<std::string>& topics, base::Duration timeout) {
    int code = 0;
    if (const std::string uncopied = node.settle(topics, timeout); !uncopied.empty())
        code = fail_query({base::ErrorCode::busy,
                           "no keeper has confirmed " + uncopied + "; they stay on this disk until the next time"});
    if (const std::uint64_t dropped = node.counters().dropped_uncopied; dropped > 0)
        code = fail_query({base::ErrorCode::failed,
                           std::to_string(dropped) +
                               " events were dropped for room before a keeper had them; raise --retention-size"});
    return code;
}

int run_sync(const cli::Parsed& parsed) {
    const auto timeout = query_timeout(parsed);
    if (!timeout) return cli::fail_with(timeout.error());
    if (parsed.has("--last") && !parsed.has("--sub")) return cli::fail_usage("sync: --last needs --sub");
    const auto settings = kept_settings(parsed);
    const auto options = settings ? settings->node_options() : tl::unexpected(settings.error());
    if (!options) return cli::fail_with(options.error());
    cli::act_as_service_user(options->data_dir);
    io::ignore_write_signals();
    AwakeNode node;
    if (const auto started = node.start(*settings, *options); !started) return cli::fail_with(started.error());
    const auto earlier = load_topics(options->data_dir);
    const auto topics = earlier ? note_topic(options->data_dir, *earlier, parsed.text("--pub")) : earlier;
    if (!topics) return cli::fail_with(topics.error());

    const auto run = [&](const Command& command, const std::string& argument, decltype(cli::Parsed::values) flags) {
        flags["--data-dir"] = {options->data_dir.string()};
        flags["--timeout"] = {parsed.text("--timeout", "10s")};
        return command.run({command.name, std::move(flags), {argument}});
    };
    const auto unless_shut_out = [&](int code) {
        return node.is_shut_out() ? cli::exit_code(cli::Exit::denied) : code;
    };
    if (const std::string topic = parsed.text("--pub"); wire::check_topic(topic))
        node.await_grant(wire::TopicRight::publish, topic, *timeout);
    if (const std::string pattern = parsed.text("--sub"); wire::check_pattern(pattern))
        node.await_grant(wire::TopicRight::subscribe, pattern, *timeout);
    // All lines go to the disk first. Waiting for a keeper that is away would leave the rest of them unread.
    const int stored = parsed.has("--pub") ? run(pub_command(), parsed.text("--pub"), {}) : 0;
    std::vector<std::string> unconfirmed = node.counters().published > 0 ? *topics : *earlier;
    int code = stored != 0 ? stored : hand_over(node, unconfirmed, *timeout);
    if (unconfirmed != *topics) (void)save_topics(options->data_dir, unconfirmed);  // Else they are checked again.
    const std::string pattern = parsed.text("--sub");
    if (stored != 0 || !parsed.has("--sub") || std::ranges::count(unconfirmed, parsed.text("--pub")) > 0)
        return unless_shut_out(code);

    decltype(cli::Parsed::values) flags{{"--from", {parsed.has("--last") ? "last" : "start"}},
                                        {"--until-caught-up", {}}};
    if (!parsed.has("--last")) flags["--cursor"] = {cursor_file(options->data_dir, pattern)};
    if (parsed.has("--json")) flags["--json"];
    if (const int read = run(sub_command(), pattern, std::move(flags)); read != 0) {
        if (parsed.has("--pub")) cli::complain("a keeper has the events of --pub, so do not publish them again");
        if (code != cli::exit_code(cli::Exit::failed)) code = read;  // A gap is told only once, unlike a timeout.
    }
    return unless_shut_out(code);
}

}  // namespace

Command sync_command() {
    return {.name = "sync",
            .summary = "wake this host's node, exchange its events, and stop it again",
            .details =
                "For devices that sleep. Starts the node that 'grapevine join' has made, which must not be running. "
                "Hands over all its events to a keeper, also those of earlier times that failed, renews its ticket if "
                "that is due, and ends. With --pub, each line of stdin is published first. With --sub, the events "
                "that have come since the last time with that pattern are printed.",
            .codes =
                "0 a keeper has everything, 1 failed or events were dropped for room, 2 usage, 3 --sub may have missed "
                "events, 4 there is no node, "
                "5 not granted or not admitted, 124 no keeper has confirmed all events, which stay on this disk",
            .flags = {{"--pub", cli::Arity::one, "TOPIC", "publish each line of stdin to this topic"},
                      {"--sub", cli::Arity::one, "PATTERN", "print the new events of these topics"},
                      {"--last", cli::Arity::none, "", "print the newest event of each topic and publisher instead"},
                      {"--json", cli::Arity::none, "", "print events as 'grapevine sub --json' does"},
                      {"--data-dir", cli::Arity::one, "DIR", "the node's data directory"},
                      {"--timeout", cli::Arity::one, "TIME", "the longest wait without progress", "10s"},
                      {"--log", cli::Arity::one, "FILTER", "what the node logs on stderr", "error"}},
            .run = run_sync};
}

}  // namespace grapevine::apps
