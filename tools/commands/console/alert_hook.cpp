#include "tools/commands/console/alert_hook.hpp"

#include <utility>

#include <boost/json/serialize.hpp>

#include "base/encoding.hpp"
#include "cli/command.hpp"
#include "host/telemetry/otel_environment_value.hpp"
#include "platform/loop/task.hpp"

namespace grapevine::apps {
namespace {

constexpr std::size_t kHookTextMax = 1024;  // Size limit of a value in the hook's environment.

std::vector<std::string> environment_of(const console::AlertNotice& notice) {
    const auto entry = [](const char* name, std::string_view value) {
        return std::string(name) + "=" + base::printable(value, kHookTextMax);
    };
    return {entry("GRAPEVINE_ALERT", console::name(notice.event)),
            entry("GRAPEVINE_ALERT_KIND", notice.alert.kind),
            entry("GRAPEVINE_ALERT_SEVERITY", console::name(notice.alert.severity)),
            entry("GRAPEVINE_ALERT_NODE", notice.node),
            entry("GRAPEVINE_ALERT_MESH", notice.mesh),
            entry("GRAPEVINE_ALERT_TEXT", notice.alert.text)};
}

}  // namespace

std::vector<cli::Flag> alert_flags() {
    return {
        {"--alert-command", cli::Arity::one, "CMD",
         "run this in the shell for each alert that begins or ends: JSON on stdin, $GRAPEVINE_ALERT_TEXT and others"},
        {"--alert-url", cli::Arity::one, "URL", "post each such alert here, as JSON"}};
}

base::Result<AlertHookOptions> alert_options(const cli::Parsed& parsed) {
    AlertHookOptions options;
    options.command = parsed.text("--alert-command");
    options.url = parsed.text("--alert-url");
    if (parsed.has("--alert-command") && options.command.empty())
        return base::invalid("--alert-command: must not be empty");
    if (parsed.has("--alert-url")) {
        if (const auto url = host::parse_otel_url(options.url); !url)
            return base::invalid("--alert-url: " + url.error().message);
    }
    return options;
}

// One delivery channel. It sends notices one at a time.
class AlertHook::Line {
public:
    using Done = std::function<void(std::string trouble)>;  // `trouble` is empty on success.

    Line(io::Runtime& runtime, std::string name, int tries_max, base::Duration try_again)
        : runtime_(runtime), name_(std::move(name)), tries_max_(tries_max), try_again_(try_again) {}
    virtual ~Line() { later_.cancel(); }
    Line(const Line&) = delete;
    Line& operator=(const Line&) = delete;

    void push(const Item& item) {
        if (waiting_.size() >= kWaitingMax) {
            ++left_out_;
            return;
        }
        waiting_.push_back(item);
        if (waiting_.size() == 1) next(base::Duration::zero());
    }

private:
    virtual void send(const Item& item, Done done) = 0;

    // Sends from a timer, so that the caller is neither blocked nor re-entered.
    void next(base::Duration delay) {
        later_.after(runtime_, delay, delay / 4, [this] {
            ++waiting_.front().tries;
            send(waiting_.front(), [this](const std::string& trouble) { on_done(trouble); });
        });
    }

    void on_done(const std::string& trouble) {
        const bool again = !trouble.empty() && waiting_.front().tries < tries_max_;
        if (!trouble.empty()) {
            runtime_.log().write(io::LogLevel::warn, "app.alert", "%s: %s%s", name_.c_str(),
                                 base::printable(trouble, kHookTextMax).c_str(), again ? "; it is tried again" : "");
        }
        if (!again) waiting_.pop_front();
        if (const std::uint64_t left_out = std::exchange(left_out_, 0); left_out > 0) {
            runtime_.log().write(io::LogLevel::warn, "app.alert_left_out",
                                 "%s: %llu alerts were dropped: the queue was full", name_.c_str(),
                                 static_cast<unsigned long long>(left_out));
        }
        if (!waiting_.empty()) next(again ? try_again_ : base::Duration::zero());
    }

    io::Runtime& runtime_;
    std::string name_;
    int tries_max_;
    base::Duration try_again_;
    std::deque<Item> waiting_;  // The front item is being sent.
    std::uint64_t left_out_ = 0;
    io::Task later_;
};

class AlertHook::Command final : public Line {
public:
    Command(io::Runtime& runtime, const AlertHookOptions& options)
        : Line(runtime, "--alert-command", 1, options.try_again),
          time_max_(options.time_max),
          jobs_(runtime, {options.command, options.time_max, ExecOptions{}.output_max, 1}) {}

private:
    void send(const Item& item, Done done) override {
        jobs_.run({item.json.begin(), item.json.end()}, item.environment, time_max_,
                  [done = std::move(done)](const Answer& answer) {
                      const std::string text(answer.payload.begin(), answer.payload.end());
                      done(answer.verdict == Answer::Disposition::done ? "" : text.empty() ? "failed" : text);
                  });
    }

    base::Duration time_max_;
    ExecJobs jobs_;
};

class AlertHook::Url final : public Line {
public:
    Url(io::Runtime& runtime, const AlertHookOptions& options, const host::OtelUrl& url)
        : Line(runtime, "--alert-url", kTriesMax, options.try_again),
          time_max_(options.time_max),
          path_(url.path),
          client_(runtime, {url.https, url.host, url.port, {}}) {}

private:
    void send(const Item& item, Done done) override {
        host::HttpRequest request;
        request.method = "POST";
        request.path = path_;
        request.headers = {{"Content-Type", "application/json"}};
        request.body = item.json;  // The item stays at the front of the queue until `done`.
        request.timeout = time_max_;
        client_.request(std::move(request), [done = std::move(done)](const host::HttpResult& result) {
            const bool good = result && result->status / 100 == 2;
            done(good     ? ""
                 : result ? "answered with status " + std::to_string(result->status)
                          : result.error().message);
        });
    }

    base::Duration time_max_;
    std::string path_;
    host::HttpClient client_;
};

AlertHook::AlertHook(io::Runtime& runtime, const AlertHookOptions& options) {
    if (!options.command.empty()) lines_.push_back(std::make_unique<Command>(runtime, options));
    if (const auto url = host::parse_otel_url(options.url); !options.url.empty() && url)
        lines_.push_back(std::make_unique<Url>(runtime, options, *url));
}

AlertHook::~AlertHook() = default;

void AlertHook::tell(const console::AlertNotice& notice) {
    const Item item{boost::json::serialize(console::notice_json(notice)), environment_of(notice)};
    for (const auto& line : lines_)
        line->push(item);
}

}  // namespace grapevine::apps
