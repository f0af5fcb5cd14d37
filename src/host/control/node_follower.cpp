#include "host/control/node_follower.hpp"

#include <algorithm>
#include <utility>

#include "base/json.hpp"

namespace grapevine::host {

NodeFollower::NodeFollower(io::Runtime& runtime, std::filesystem::path data_dir, Handlers handlers,
                           base::Duration retry_max)
    : runtime_(runtime), data_dir_(std::move(data_dir)), handlers_(std::move(handlers)), retry_max_(retry_max) {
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

void NodeFollower::connect() {
    events_.open(data_dir_, {R"({"op":"watch"})"},
                 [this](const auto& line) { line ? on_line(*line) : lose(line.error()); });
    timer_.after(runtime_, kAnswerWithin, {},
                 [this] { lose({base::ErrorCode::busy, "control socket: no answer in time"}); });
}

void NodeFollower::on_line(std::string_view line) {
    const auto object = base::parse_json_object("event", line);
    if (!object) return;
    if (!object->contains("ok")) return handlers_.event(*object);
    if (!base::flag_in(*object, "ok"))
        return lose({base::ErrorCode::denied, "control socket: refused the watch request"});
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
    for (const Query question : {Query::status, Query::directory}) {
        if (is_asking(question) || !std::exchange(pending(question).wanted, false)) continue;
        const char* request = question == Query::status ? R"({"op":"status"})" : R"({"op":"ls"})";
        pending(question).stream.ask(data_dir_, request, kAnswerWithin, [this, question](const auto& line) {
            if (!line) return lose(line.error());
            handlers_.answer(question, *line);
            pump();
        });
    }
}

}  // namespace grapevine::host
