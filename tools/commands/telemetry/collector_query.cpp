#include "tools/commands/telemetry/collector_query.hpp"

#include <chrono>
#include <cstdlib>
#include <optional>

#include <boost/json.hpp>

#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "cli/shared/query.hpp"
#include "host/http/http_client.hpp"
#include "host/telemetry/otel_environment_value.hpp"
#include "platform/loop/runtime.hpp"
#include "platform/process/process.hpp"
#include "tools/console/collector/collector_registry.hpp"

namespace grapevine::apps {
namespace {

constexpr std::string_view kDefaultUrl = "http://127.0.0.1:4318";
constexpr std::size_t kAnswerBytesMax = 64U * 1024U * 1024U;

struct Where {
    std::string url;
    bool named = false;  // The address came from the user or from a running collector.
};

base::Result<host::HttpServer> parse_url(std::string_view url) {
    const auto parsed = host::parse_otel_url(url);
    const bool plain = (url.starts_with("http://") || url.starts_with("https://")) &&
                       url.find_first_of(" \t\r\n#") == std::string_view::npos;
    if (!parsed || !plain || parsed->has_path || parsed->host.find_first_of("[]") != std::string::npos)
        return base::invalid("collector '" + base::printable(url) + "': is not a URL like " + std::string(kDefaultUrl));
    return host::HttpServer{parsed->https, parsed->host, parsed->port, {}};
}

Where choose(const cli::Parsed& parsed) {
    if (parsed.has("--collector")) return {parsed.text("--collector"), true};
    if (const char* variable = io::variable("GRAPEVINE_COLLECTOR"); variable != nullptr && *variable != '\0')
        return {variable, true};
    const auto registry = console::CollectorRegistry::open();
    const auto running = registry ? registry->list() : std::vector<console::CollectorRecord>{};
    if (running.size() > 1) {
        cli::complain("several collectors run; asking the newest, " + running.front().url +
                      " (--collector chooses another)");
    }
    return running.empty() ? Where{std::string(kDefaultUrl), false} : Where{running.front().url, true};
}

base::Error error_of(const host::HttpError& error, const Where& where) {
    if (error.failure == host::HttpFailure::timeout) return {base::ErrorCode::busy, "collector: " + error.message};
    if (error.failure != host::HttpFailure::connect && error.failure != host::HttpFailure::resolve)
        return {base::ErrorCode::failed, "collector: " + error.message};
    return {base::ErrorCode::not_found, where.named
                                            ? "collector: " + error.message
                                            : "no collector runs on this machine; try: grapevine telemetry collect"};
}

base::Result<Reply> reply_of(const host::HttpAnswer& answer, const std::string& url) {
    boost::system::error_code error;
    boost::json::value value = boost::json::parse(answer.body, error);
    if (error || !value.is_object())
        return base::fail("collector: " + base::printable(url) + " answers, but is not a grapevine collector");
    if (answer.status != 200) return tl::unexpected(error_in(value.get_object(), "collector"));
    return Reply{boost::json::serialize(value), std::move(value.get_object())};
}

bool is_unreserved(char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '.' ||
           c == '_' || c == '~';
}

}  // namespace

std::vector<cli::Flag> collector_flags() {
    return {{"--collector",
             cli::Arity::one,
             "URL",
             "ask this collector (default: your newest one on this machine, else http://127.0.0.1:4318)",
             {},
             "GRAPEVINE_COLLECTOR"},
            {"--timeout", cli::Arity::one, "TIME", "give up after this long, as in 5s", "10s"},
            {"--json", cli::Arity::none, "", "one JSON object, as the collector gives it"}};
}

base::Result<std::string> collector_url(const cli::Parsed& parsed) {
    Where where = choose(parsed);
    const auto server = parse_url(where.url);
    return server ? base::Result<std::string>(std::move(where.url)) : tl::unexpected(server.error());
}

base::Result<Reply> ask_collector(const cli::Parsed& parsed, const std::string& target) {
    const auto timeout = query_timeout(parsed);
    if (!timeout) return tl::unexpected(timeout.error());
    const Where where = choose(parsed);
    const auto server = parse_url(where.url);
    if (!server) return tl::unexpected(server.error());
    io::Runtime runtime;
    host::HttpClient client(runtime, *server);
    host::HttpRequest request;
    request.path = target;
    request.timeout = *timeout;
    request.answer_bytes_max = kAnswerBytesMax;
    std::optional<host::HttpResult> result;
    client.request(request, [&](host::HttpResult came) {
        result = std::move(came);
        runtime.stop();
    });
    runtime.run();
    if (!result || !*result) {
        return tl::unexpected(result ? error_of(result->error(), where)
                                     : base::Error{base::ErrorCode::failed, "collector: no answer"});
    }
    return reply_of(**result, where.url);
}

std::string path_segment(std::string_view text) {
    static constexpr std::string_view kDigits = "0123456789ABCDEF";
    std::string out;
    for (const char c : text) {
        if (is_unreserved(c)) {
            out += c;
        } else {
            const auto byte = static_cast<unsigned char>(c);
            out += {'%', kDigits[byte >> 4U], kDigits[byte & 15U]};
        }
    }
    return out;
}

void append_parameter(std::string& target, std::string_view name, std::string_view value) {
    if (!value.empty())
        target += (target.find('?') == std::string::npos ? "?" : "&") + std::string(name) + "=" + path_segment(value);
}

base::Result<base::Duration> parse_time(std::string_view flag, std::string_view text) {
    return base::parse_duration(flag, text, {std::chrono::microseconds(1), std::chrono::hours(365 * 24)});
}

}  // namespace grapevine::apps
