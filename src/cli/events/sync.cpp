// `grapevine sync`: one waking of a device that sleeps. The node runs on a second thread, while this one runs `pub` and
// `sub` through its control socket.

#include <algorithm>
#include <functional>
#include <future>
#include <thread>
#include <utility>

#include <grapevine/node.hpp>

#include "api/cpp/node_main.hpp"
#include "api/cpp/node_main_settings.hpp"
#include "api/cpp/node_reload.hpp"
#include "api/cpp/node_start.hpp"
#include "base/encoding.hpp"
#include "base/hashes.hpp"
#include "cli/command.hpp"
#include "cli/events/sync_topics.hpp"
#include "cli/shared/query.hpp"
#include "host/stack/services.hpp"
#include "platform/process/process.hpp"

namespace grapevine::apps {
namespace {

using SteadyClock = std::chrono::steady_clock;

constexpr std::chrono::milliseconds kSettledCheckEvery{5};
// A ticket is due long before it expires, so an issuer that is away must not keep the device awake.
constexpr std::chrono::seconds kRenewalWaitMax{5};

std::string why_unsettled(const services::topics::HandOver& hand_over, const std::string& topic) {
    const std::uint64_t events = hand_over.never_copied();
    if (events == 0 && topic.empty())
        return hand_over.uncopied() > 0 ? "no keeper confirms that it still has the events; none of them is new" : "";
    const std::string what = events > 0 ? std::to_string(events) + " events" : "the events of " + topic;
    return "no keeper has confirmed " + what + "; they stay on this disk until the next time";
}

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
    // from the last progress. Returns why it has given up, or an empty string. A keeper leaves out the events of a
    // topic that has lost its grant, so that stays unconfirmed.
    std::string settle(const SyncTopics& topics, base::Duration timeout) {
        std::string failure = "this node cannot read its events";
        std::uint64_t before = 0;
        base::Duration moved_at{};
        await([&](base::Duration waited) {
            services::Topics& service = services().topics;
            service.skip_hand_over();
            if (!service.engine().store().loaded()) return waited >= timeout;
            const auto& hand_over = service.engine().hand_over();
            const std::uint64_t events = hand_over.uncopied();
            if (events < std::exchange(before, events)) moved_at = waited;
            const auto open = std::ranges::find_if(topics, [&](const auto& one) { return !hand_over.is_copied(one); });
            failure = why_unsettled(hand_over, open != topics.end() ? open->topic : "");
            const bool waits = !failure.empty() || (services().renewal.is_due() && waited < kRenewalWaitMax);
            if (const std::string why = view().why_isolated(); !failure.empty())
                failure += "; " + (why.empty() ? "a keeper's health may say why" : why);
            return !waits || waited - moved_at >= timeout;
        });
        return failure;
    }

    // Leaves only the unconfirmed events in `topics`. Returns one of which some are lost, or an empty string.
    std::string review(SyncTopics& topics) {
        return ask([&] {
            const auto& engine = services().topics.engine();
            std::string lost;
            if (!engine.store().loaded()) return lost;
            for (auto& one : topics)
                if (!engine.hand_over().review(one)) lost = one.topic;
            std::erase_if(topics, [](const auto& one) { return one.span.to <= one.span.from; });
            return lost;
        });
    }

    // Returns why the node has not found its mesh within `timeout`, or an empty string.
    std::string await_mesh(base::Duration timeout) {
        std::string why;
        await([&](base::Duration waited) {
            why = view().why_isolated();
            return why.empty() || waited >= timeout;
        });
        return why;
    }

    // Ends the spans that an interrupted run has left open, so that they do not cover later events.
    void close_spans(SyncTopics& topics) {
        await([&](base::Duration) {
            const auto& engine = services().topics.engine();
            if (engine.store().loaded())
                for (auto& one : topics)
                    one.span.to = std::min(one.span.to, engine.hand_over().end_of(one.topic));
            return true;
        });
    }

    [[nodiscard]] wire::Position end_of(const std::string& topic) {
        return ask([&] { return services().topics.engine().hand_over().end_of(topic); });
    }
    [[nodiscard]] services::topics::Counters counters() {
        return ask([this] { return services().topics.engine().counters(); });
    }
    [[nodiscard]] std::uint64_t expired_unconfirmed() {
        return ask([this] { return services().topics.engine().hand_over().expired_unconfirmed(); });
    }
    [[nodiscard]] bool is_shut_out() {
        return ask([this] { return !view().why_shut_out().empty(); });
    }

private:
    [[nodiscard]] const services::NodeView& view() { return NodeStart::host_of(*node_).view(); }
    [[nodiscard]] stack::Services& services() { return *NodeStart::host_of(*node_).stack().services(); }

    // Returns the result of `question`, which runs on the node's thread.
    template <typename Question>
    std::invoke_result_t<Question> ask(Question question) {
        std::promise<std::invoke_result_t<Question>> answer;
        loop_.post([&] { answer.set_value(question()); });
        return answer.get_future().get();
    }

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

// Returns the exit code.
int hand_over(AwakeNode& node, SyncTopics& topics, base::Duration timeout) {
    const std::string failure = node.settle(topics, timeout), lost = node.review(topics);
    int code = failure.empty() ? 0 : fail_query({base::ErrorCode::busy, failure});
    const auto fail = [&](const std::string& text) { code = fail_query({base::ErrorCode::failed, text}); };
    if (const std::uint64_t expired = node.expired_unconfirmed(); expired > 0)
        fail(std::to_string(expired) +
             " events had expired on the keeper, or were purged there, before they were known to be safe; see its "
             "--retention-size");
    if (const std::uint64_t dropped = node.counters().dropped_uncopied; dropped > 0)
        fail(std::to_string(dropped) +
             " events were dropped for room before a keeper had them; raise --retention-size");
    else if (!lost.empty())
        fail("events of " + lost +
             " may be lost: no keeper is known to have had them, and that part of the log has expired, was purged "
             "or is damaged, here or on the keeper");
    return code;
}

int run_with(const Command& command, const cli::Parsed& parsed, const std::filesystem::path& data_dir,
             const std::string& argument, decltype(cli::Parsed::values) flags) {
    flags["--data-dir"] = {data_dir.string()};
    flags["--timeout"] = {parsed.text("--timeout", "10s")};
    return command.run({command.name, std::move(flags), {argument}});
}

// Returns the exit code. All lines go to the disk first, because waiting for a keeper that is away would leave the rest
// of them unread.
int publish(AwakeNode& node, const cli::Parsed& parsed, const std::filesystem::path& data_dir, SyncTopics& topics) {
    const std::string topic = parsed.text("--pub");
    node.close_spans(topics);
    const SyncTopics earlier = topics;
    add_sync_topic(topics, topic, node.end_of(topic));
    const auto saved = save_sync_topics(data_dir, topics);
    const int code = saved ? run_with(pub_command(), parsed, data_dir, topic, {}) : cli::fail_with(saved.error());
    if (node.counters().published == 0) topics = earlier;
    return code == 0 || code == cli::exit_code(cli::Exit::denied) ? code : cli::exit_code(cli::Exit::failed);
}

// Returns the exit code.
int subscribe(AwakeNode& node, const cli::Parsed& parsed, const std::filesystem::path& data_dir,
              base::Duration timeout) {
    if (const std::string why = node.await_mesh(timeout); !why.empty())
        return fail_query({base::ErrorCode::busy, "--sub has read nothing: " + why});
    const std::string pattern = parsed.text("--sub");
    decltype(cli::Parsed::values) flags{{"--from", {parsed.has("--last") ? "last" : "start"}},
                                        {"--until-caught-up", {}}};
    if (!parsed.has("--last")) flags["--cursor"] = {cursor_file(data_dir, pattern)};
    if (parsed.has("--json")) flags["--json"];
    return run_with(sub_command(), parsed, data_dir, pattern, std::move(flags));
}

int run_sync(const cli::Parsed& parsed) {
    const auto timeout = query_timeout(parsed);
    if (!timeout) return cli::fail_with(timeout.error());
    if (parsed.has("--last") && !parsed.has("--sub")) return cli::fail_usage("sync: --last needs --sub");
    auto valid = parsed.has("--pub") ? wire::check_topic(parsed.text("--pub")) : base::Status();
    if (valid && parsed.has("--sub")) valid = wire::check_pattern(parsed.text("--sub"));
    if (!valid) return cli::fail_with(valid.error());
    const auto settings = kept_settings(parsed);
    const auto options = settings ? settings->node_options() : tl::unexpected(settings.error());
    if (!options) return cli::fail_with(options.error());
    const std::filesystem::path& data_dir = options->data_dir;
    cli::act_as_service_user(data_dir);
    io::ignore_write_signals();
    AwakeNode node;
    if (const auto started = node.start(*settings, *options); !started) return cli::fail_with(started.error());
    auto topics = load_sync_topics(data_dir);
    if (!topics) return cli::fail_with(topics.error());
    const SyncTopics earlier = *topics;

    if (parsed.has("--pub")) node.await_grant(wire::TopicRight::publish, parsed.text("--pub"), *timeout);
    if (parsed.has("--sub")) node.await_grant(wire::TopicRight::subscribe, parsed.text("--sub"), *timeout);
    const int stored = parsed.has("--pub") ? publish(node, parsed, data_dir, *topics) : 0;
    const int kept = hand_over(node, *topics, *timeout);
    // If this fails, the next run checks the topics again.
    if (parsed.has("--pub") || *topics != earlier) (void)save_sync_topics(data_dir, *topics);
    const bool has_timed_out = kept == cli::exit_code(cli::Exit::timed_out);
    const int read =
        parsed.has("--sub") ? subscribe(node, parsed, data_dir, has_timed_out ? base::Duration() : *timeout) : 0;
    if (read != 0 && parsed.has("--pub") && stored == 0 && kept == 0)
        cli::complain("a keeper has the events of --pub, so do not publish them again");
    if (node.is_shut_out()) return cli::exit_code(cli::Exit::denied);
    if (stored != 0) return stored;
    return read != 0 && (kept == 0 || has_timed_out) ? read : kept;  // A gap is told only once, unlike a timeout.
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
                "0 a keeper has everything, 1 failed or events may be lost, 2 usage, 3 --sub may have missed events, "
                "4 there is no node, 5 not granted or not admitted, 124 the mesh was not reached, or no keeper has "
                "confirmed all events; they stay on this disk",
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
