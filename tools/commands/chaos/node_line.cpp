#include "tools/commands/chaos/node_line.hpp"

#include "base/json.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"

namespace grapevine::apps {

namespace {

constexpr base::Duration kConnectMax = std::chrono::milliseconds(500);
// This issue only says that a fault was injected, so it does not count as a detection.
constexpr std::string_view kInjected = "fault_injected";

chaos::Member member_of(const boost::json::object& row) {
    return {text_in(row, "name"), number_in(row, "started_unix_ms"), texts_in(row, "addrs"),
            !texts_in(row, "suspected_by").empty()};
}

}  // namespace

base::Status NodeLine::connect(std::optional<host::ControlClient>& socket) {
    if (socket) return {};
    auto opened = host::ControlClient::connect(data_dir_, kConnectMax);
    if (!opened) return tl::unexpected(opened.error());
    socket = std::move(*opened);
    return {};
}

base::Result<boost::json::object> NodeLine::ask(std::string_view request) {
    if (const auto open = connect(asking_); !open) return tl::unexpected(open.error());
    auto reply = read_reply(asking_->ask(request, kNodeAnswerMax));
    if (reply) return std::move(reply->value);
    asking_.reset();
    return tl::unexpected(reply.error());
}

// Collects the members that the node has declared dead since the last call.
void NodeLine::listen() {
    if (!listening_) {
        view_.reset();
        auto socket = host::ControlClient::connect(data_dir_, kConnectMax);
        if (!socket || !socket->ask(R"({"op":"watch"})", kNodeAnswerMax)) return;
        listening_ = std::move(*socket);
    }
    while (true) {
        const auto line = listening_->try_line();
        if (line && !*line) return;
        view_.reset();
        if (!line) return listening_.reset();
        const auto event = base::parse_json_object("node", **line);
        if (!event) continue;
        const std::string kind = text_in(*event, "event");
        if (kind == "died" || kind == "stale") declared_dead_.push_back(text_in(*event, "name"));
    }
}

std::optional<chaos::View> NodeLine::view(base::TimePoint now) {
    listen();
    if (view_ && now - viewed_ < kViewAgeMax) return view_;
    view_.reset();
    const auto answer = ask(R"({"op":"ls"})");
    const auto status = answer ? ask(R"({"op":"status"})") : answer;
    if (!status) return std::nullopt;
    chaos::View view;
    for_each_row(*answer, "nodes", [&](const boost::json::object& row) { view.members.push_back(member_of(row)); });
    for_each_row(*status, "neighbors", [&](const boost::json::object& row) {
        view.neighbors.push_back({text_in(row, "name"), text_in(row, "remote")});
    });
    if (const boost::json::object* health = object_in(*answer, "health"))
        for_each_row(*health, "issues", [&](const boost::json::object& issue) {
            const std::string code = text_in(issue, "code");
            if (code != kInjected) view.issues.push_back(code);
        });
    view.declared_dead = declared_dead_;
    viewed_ = now;
    return view_ = std::move(view);
}

std::optional<std::uint16_t> NodeLine::port() {
    const auto network = ask(R"({"op":"network"})");
    if (network)
        for (const std::string& text : texts_in(*network, "bound"))
            if (const auto addr = base::SocketAddr::parse(text)) return addr->port;
    return std::nullopt;
}

std::optional<host::ControlClient> NodeLine::begin(const std::string& request) {
    std::optional<host::ControlClient> socket;
    if (!idle_.empty()) {
        socket = std::move(idle_.back());
        idle_.pop_back();
    }
    if (!connect(socket) || !socket->send(request, kConnectMax)) return std::nullopt;
    return socket;
}

base::Status NodeLine::begin_fault(const std::string& request) {
    if (auto open = connect(holding_); !open) return open;
    const auto reply = read_reply(holding_->ask(request, kNodeAnswerMax));
    return reply ? base::Status{} : tl::unexpected(reply.error());
}

// Closing the socket also ends the faults, in case the node does not answer.
base::Status NodeLine::end_faults() {
    if (!holding_) return {};
    const auto reply = read_reply(holding_->ask(R"({"op":"fault","end":true})", kNodeAnswerMax));
    holding_.reset();
    return reply ? base::Status{} : tl::unexpected(reply.error());
}

}  // namespace grapevine::apps
