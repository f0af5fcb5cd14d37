#include "tools/console/supervisor_socket.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>

#include "base/json.hpp"
#include "host/control/supervisor_registry.hpp"
#include "services/common/operation.hpp"

namespace grapevine::console {
namespace {

namespace json = boost::json;

constexpr const char* kSource = "supervisor";

constexpr std::array<std::pair<std::string_view, ProcessState>, 9> kStates{{
    {"starting", ProcessState::starting},
    {"spawn", ProcessState::starting},
    {"restart", ProcessState::starting},
    {"ready", ProcessState::ready},
    {"resumed", ProcessState::ready},
    {"stopping", ProcessState::stopping},
    {"wedged", ProcessState::wedged},
    {"ended", ProcessState::ended},
    {"waiting", ProcessState::starting},
}};

}  // namespace

std::optional<ProcessFact> decode_process(const json::object& object) {
    ProcessFact out;
    out.name = base::text_in(object, "name");
    out.mesh = base::text_in(object, "mesh");
    out.id = base::text_in(object, "id");
    out.type = base::text_in(object, "type");
    out.event = base::text_in(object, "event");
    out.text = base::text_in(object, "how");
    const std::string word = out.event.empty() ? base::text_in(object, "state") : out.event;
    const auto found = std::find_if(kStates.begin(), kStates.end(),
                                    [&](const auto& state) { return !word.empty() && state.first == word; });
    if (found == kStates.end() || out.name.empty()) return std::nullopt;
    out.state = found->second;
    out.asked = base::string_member(object, "asked").has_value();
    out.ended_ago_ms = base::unsigned_member(object, "ended_ago_ms").value_or(0);
    return out;
}

std::optional<ExperimentFact> decode_experiment_news(const json::object& object) {
    const json::value* run = object.if_contains("run");
    const json::value* news = object.if_contains("news");
    if (base::string_member(object, "event") != "experiment" || run == nullptr || !run->is_object())
        return std::nullopt;
    ExperimentFact out;
    out.is_over = base::string_member(run->get_object(), "state") == "ended";
    out.json = json::serialize(json::object{{"run", *run}, {"news", news != nullptr ? *news : json::value()}});
    if (news == nullptr || !news->is_object()) return out;
    out.event = base::text_in(news->get_object(), "event");
    out.is_control = base::flag_in(news->get_object(), "control");
    out.faults = base::texts_in(news->get_object(), "faults");
    out.targets = base::texts_in(news->get_object(), "targets");
    return out;
}

void SupervisorSocket::start(Told told) {
    told_ = std::move(told);
    connect();
}

base::Result<std::filesystem::path> SupervisorSocket::find() const {
    if (!given_.empty()) return given_;
    const auto only = host::only_supervisor();
    return only ? base::Result<std::filesystem::path>(only->run_dir) : tl::unexpected(only.error());
}

void SupervisorSocket::connect() {
    const auto directory = find();
    if (!directory) return lose(directory.error().message);
    directory_ = *directory;
    events_.open(directory_, {R"({"op":"watch"})", R"({"op":"list"})"},
                 [this](const auto& line) { line ? on_line(*line) : lose(line.error().message); });
}

void SupervisorSocket::lose(const std::string& why) {
    open_ = false;
    events_.close();
    why_not_ = why;
    retry_.after(runtime_, retry_after_, retry_after_ / 4, [this] { connect(); });
    retry_after_ = std::min(retry_after_ * 2, given_.empty() ? kRetryMax : kRetryMaxGiven);
    if (expected_ || !given_.empty()) {
        told_.input->on_source(kSource, SourceState::down, why, told_.moment());
        told_.changed();
    }
}

// Handles events and the answers to `watch` and `list`.
void SupervisorSocket::on_line(std::string_view line) {
    const auto object = base::parse_json_object("supervisor", line);
    if (!object) return;
    if (object->contains("event")) {
        tell(*object);
        return told_.changed();
    }
    const auto answer = services::decode_control_answer("supervisor", line);
    if (!answer) return lose(answer.error().message);
    if (!answer->contains("nodes")) return;
    for (const json::object* row : base::objects_in(*answer, "nodes"))
        tell(*row);
    open_ = true;
    expected_ = true;
    retry_after_ = kRetryFirst;
    told_.input->on_source(kSource, SourceState::up, "at " + directory_.string(), told_.moment());
    told_.changed();
}

void SupervisorSocket::tell(const json::object& object) {
    if (const auto process = decode_process(object)) told_.input->on_process(*process, told_.moment());
    if (const auto news = decode_experiment_news(object)) told_.input->on_experiment(*news, told_.moment());
}

void SupervisorSocket::ask(const json::object& request, Done done) {
    if (asks_.size() >= kAsksMax)
        return done(base::fail(base::ErrorCode::busy, "supervisor: too many operations are under way"));
    const auto stream = asks_.emplace(asks_.end(), runtime_, io::ControlPeer::supervisor);
    stream->ask(directory_, json::serialize(request), kAnswerWithin, [this, stream, done](const auto& line) {
        asks_.erase(stream);
        done(line ? services::decode_control_answer("supervisor", *line) : tl::unexpected(line.error()));
    });
}

}  // namespace grapevine::console
