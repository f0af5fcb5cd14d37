#include "host/control/node_follower.hpp"

#include <algorithm>
#include <utility>

#include "base/json.hpp"
#include "services/common/operation.hpp"

namespace grapevine::host {

NodeFollower::NodeFollower(io::Runtime& runtime, ControlRoute route, Handlers handlers, base::Duration retry_max)
    : runtime_(runtime), route_(std::move(route)), handlers_(std::move(handlers)), retry_max_(retry_max) {
    timer_.defer(runtime_, [this] { connect(); });
}

void NodeFollower::lose(const base::Error& error) {
    open_ = false;
    for (Pending& pending : pending_) {
        pending.wanted = false;
        pending.stream.close();
        pending.later.cancel();
    }
    events_.close();
    timer_.after(runtime_, retry_after_, {}, [this] { connect(); });
    retry_after_ = std::min(retry_after_ * 2, retry_max_);
    handlers_.lost(error);
}

base::Duration NodeFollower::answer_within() const {
    return route_.remote.empty() ? kAnswerWithin : kAnswerWithin + route_.patience;
}

void NodeFollower::connect() {
    events_.open(route_, {handlers_.watch_request ? handlers_.watch_request() : R"({"op":"watch"})"},
                 [this](const auto& line) { line ? on_line(*line) : lose(line.error()); });
    timer_.after(runtime_, answer_within(), {},
                 [this] { lose({base::ErrorCode::busy, "control socket: no answer in time"}); });
}

void NodeFollower::on_line(std::string_view line) {
    const auto object = base::parse_json_object("event", line);
    if (!object) return;
    if (!object->contains("ok")) return handlers_.event(*object);
    if (const auto answer = services::decode_control_answer("node", line); !answer) return lose(answer.error());
    if (open_) return;
    timer_.cancel();
    open_ = true;
    retry_after_ = kRetryFirst;
    handlers_.opened();
}

void NodeFollower::ask(Query question) {
    if (!open_) return;
    pending(question).later.cancel();
    pending(question).wanted = true;
    if (!pump_.is_pending()) pump_.defer(runtime_, [this] { pump(); });
}

void NodeFollower::ask_later(Query question, base::Duration delay) {
    Pending& asked = pending(question);
    if (open_ && !asked.wanted && !asked.later.is_pending())
        asked.later.after(runtime_, delay, delay / 4, [this, question] { ask(question); });
}

void NodeFollower::pump() {
    static constexpr std::pair<Query, const char*> kRequests[] = {
        {Query::status, R"({"op":"status","brief":true})"},
        {Query::directory, R"({"op":"ls"})"},
        {Query::members, R"({"op":"members","only":"full","limit":16384})"},
        {Query::meshes, R"({"op":"meshes"})"},
        {Query::metrics, R"({"op":"metrics"})"}};
    for (const auto& request : kRequests) {
        const Query question = request.first;
        if (is_asking(question) || !std::exchange(pending(question).wanted, false)) continue;
        pending(question).stream.ask(route_, request.second, answer_within(), [this, question](const auto& line) {
            if (!line) return lose(line.error());
            handlers_.answer(question, *line);
            pump();
        });
    }
}

}  // namespace grapevine::host
