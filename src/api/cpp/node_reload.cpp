#include "api/cpp/node_reload.hpp"

#include <algorithm>
#include <filesystem>
#include <string>
#include <utility>

#include "base/encoding.hpp"

namespace grapevine {

namespace {

constexpr const char* kSite = "node.reload";
constexpr std::string_view kAtOnce[] = {"log",   "log_format",     "ticket",  "expose",
                                        "allow", "proxy_protocol", "forward", "proxy"};

bool is_file(const std::filesystem::path& path) {
    std::error_code error;
    return std::filesystem::is_regular_file(path, error);
}

// A ticket file that cannot be read again, such as a pipe. Empty: there is none.
std::string find_unreadable(const cli::Settings& settings) {
    const auto& files = settings.at("ticket").items;
    const auto found = std::ranges::find_if_not(files, is_file);
    return found == files.end() ? std::string() : *found;
}

// Logs the outcome of a reload. Returns true if it took effect.
bool log_outcome(io::Log& log, const char* what, const Status& done) {
    if (done)
        log.write(io::LogLevel::info, kSite, "%s: read again", what);
    else
        log.write(io::LogLevel::warn, kSite, "%s: %s; the previous one still applies", what,
                  done.error().message.c_str());
    return done.has_value();
}

}  // namespace

void configure_log(io::Log& log, const cli::Settings& settings) {
    log.set_filter(telemetry::Filter::parse(settings.at("log").text()).value_or(telemetry::Filter()));
    log.set_format(io::parse_log_format(settings.at("log_format").text()).value_or(io::LogFormat::human));
}

void NodeReload::run(Node& node, io::Log& log) {
    if (!settings_.file().empty() && !is_file(settings_.file())) {
        log.write(io::LogLevel::warn, kSite,
                  "configuration '%s': is not a file that can be read again; nothing changed",
                  base::printable(settings_.file().string()).c_str());
        return;
    }
    const auto fresh = load_();
    const std::string unreadable = fresh ? find_unreadable(*fresh) : std::string();
    const auto options = fresh && unreadable.empty() ? fresh->node_options() : base::Result<NodeOptions>(options_);
    if (!fresh || !options) {
        log.write(io::LogLevel::warn, kSite, "%s; nothing changed",
                  (fresh ? options.error() : fresh.error()).message.c_str());
        return;
    }
    if (const Status set = node.set_forwarding(fresh->forwarding()); !set)
        log.write(io::LogLevel::error, kSite, "%s", set.error().message.c_str());
    configure_log(log, *fresh);
    log.write(io::LogLevel::info, kSite, "settings read again");
    name_the_rest(*fresh, log);
    if (!unreadable.empty()) {
        log.write(io::LogLevel::warn, kSite,
                  "'%s': is not a file that can be read again; the previous tickets still apply",
                  base::printable(unreadable).c_str());
        return;
    }
    take_admission(*options, node, log);
}

void NodeReload::name_the_rest(const cli::Settings& fresh, io::Log& log) const {
    for (const cli::Setting& setting : cli::settings_table()) {
        const bool at_once = std::find(std::begin(kAtOnce), std::end(kAtOnce), setting.key) != std::end(kAtOnce);
        if (!at_once && fresh.at(setting.key).items != settings_.at(setting.key).items) {
            log.write(io::LogLevel::warn, kSite, "%s: changed; this takes effect at the next start",
                      std::string(setting.flag).c_str());
        }
    }
}

// Rejected tickets are retried on the next reload.
void NodeReload::take_admission(const NodeOptions& fresh, Node& node, io::Log& log) {
    std::vector<std::string>& known = options_.tickets;
    for (const std::string& ticket : fresh.tickets) {
        const bool is_new = std::find(known.begin(), known.end(), ticket) == known.end();
        if (is_new && log_outcome(log, "--ticket", node.admit(ticket))) known.push_back(ticket);
    }
}

}  // namespace grapevine
