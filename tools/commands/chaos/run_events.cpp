#include "tools/commands/chaos/run_events.hpp"

#include <chrono>
#include <utility>

#include <boost/json/serialize.hpp>

#include "api/toolkit/json.hpp"
#include "base/encoding.hpp"
#include "cli/command.hpp"
#include "cli/shared/query.hpp"

namespace grapevine::apps {
namespace {

constexpr base::Duration kReportSendMax = std::chrono::milliseconds(200);
constexpr base::Duration kReportAnswerMax = std::chrono::seconds(2);

// As the user typed it, without the options that do not change what is done.
std::string command_line_of(const cli::Parsed& parsed) {
    std::string line = "grapevine " + parsed.command;
    for (const std::string& word : parsed.positionals)
        line += ' ' + word;
    for (const auto& [flag, values] : parsed.values) {
        if (flag == "--up" || flag == "--events" || flag == "--json") continue;
        line += ' ' + flag;
        for (const std::string& value : values)
            line += value.empty() ? "" : ' ' + value;
    }
    return base::printable(line, kExperimentCommandMax / 8);  // Escaping may expand each byte.
}

}  // namespace

RunEvents::RunEvents(const cli::Parsed& parsed, ExperimentKind kind)
    : prints_(parsed.has("--events")), kind_(kind), command_(command_line_of(parsed)) {
    if (auto supervisor = connect_supervisor(parsed)) supervisor_ = std::move(supervisor->socket);
}

// Waits for outstanding answers, because the supervisor drops the requests of a client that has disconnected.
RunEvents::~RunEvents() {
    while (supervisor_ && unanswered_ > 0 && supervisor_->next_line(kReportAnswerMax))
        --unanswered_;
}

bool RunEvents::tell(std::string_view event, const boost::json::object& members) {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    boost::json::object line{{"event", event}, {"at", now / std::chrono::milliseconds(1)}};
    line.insert(members.begin(), members.end());
    report(line);
    return !prints_ || print(cli::json_line(line)) == 0;
}

void RunEvents::report(const boost::json::object& event) {
    read_answers();
    if (!supervisor_) return;
    const boost::json::object request{
        {"op", "experiment-event"}, {"kind", name(kind_)}, {"command", cli::json_text(command_)}, {"event", event}};
    if (supervisor_->send(boost::json::serialize(request), kReportSendMax))
        ++unanswered_;
    else
        supervisor_.reset();
}

void RunEvents::read_answers() {
    while (supervisor_ && unanswered_ > 0) {
        const auto line = supervisor_->try_line();
        if (line && !*line) return;
        --unanswered_;
        if (!line || !read_reply(**line)) supervisor_.reset();
    }
}

}  // namespace grapevine::apps
