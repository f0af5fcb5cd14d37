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

constexpr base::Duration kConnect = std::chrono::milliseconds(500);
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

std::vector<std::string> strings_in(const json::object& object, std::string_view member) {
    const json::value* list = object.if_contains(member);
    std::vector<std::string> out;
    if (list == nullptr || !list->is_array()) return out;
    for (const json::value& item : list->get_array())
        if (const json::string* text = item.if_string()) out.emplace_back(text->data(), text->size());
    return out;
}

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
    const json::value* control = news->get_object().if_contains("control");
    out.is_control = control != nullptr && control->is_bool() && control->get_bool();
    out.faults = strings_in(news->get_object(), "faults");
    out.targets = strings_in(news->get_object(), "targets");
    return out;
}

SupervisorSocket::~SupervisorSocket() {
    close();
    if (retry_) runtime_.cancel(*retry_);
}

void SupervisorSocket::close() {
    open_ = false;
    if (watch_) runtime_.unwatch(*std::exchange(watch_, std::nullopt));
    client_.reset();
}

void SupervisorSocket::start(Told told) {
    told_ = std::move(told);
    connect();
}

base::Result<std::filesystem::path> SupervisorSocket::find() const {
    if (!given_.empty()) return given_;
    const auto only = io::only_supervisor();
    return only ? base::Result<std::filesystem::path>(only->run_dir) : tl::unexpected(only.error());
}

void SupervisorSocket::connect() {
    const auto directory = find();
    if (!directory) {
        lose(directory.error().message);
        return;
    }
    directory_ = *directory;
    auto client = io::ControlClient::connect(directory_, kConnect, io::ControlPeer::supervisor);
    if (!client) {
        lose(client.error().message);
        return;
    }
    for (const char* request : {R"({"op":"watch"})", R"({"op":"list"})"}) {
        if (const auto sent = client->send(request, kConnect); !sent) {
            lose(sent.error().message);
            return;
        }
    }
    client_.emplace(std::move(*client));
    const auto watch = runtime_.watch(client_->fd(), [this] { on_readable(); });
    if (!watch) {
        lose(watch.error().message);
        return;
    }
    watch_ = *watch;
}

void SupervisorSocket::lose(const std::string& why) {
    close();
    why_not_ = why;
    retry_ = runtime_.at(runtime_.now() + retry_after_, retry_after_ / 4, [this] {
        retry_.reset();
        connect();
    });
    retry_after_ = std::min(retry_after_ * 2, given_.empty() ? kRetryMax : kRetryMaxGiven);
    if (expected_ || !given_.empty()) {
        told_.input->on_source(kSource, SourceState::down, why, told_.moment());
        told_.changed();
    }
}

void SupervisorSocket::on_readable() {
    while (client_) {
        const auto line = client_->try_line();
        if (!line) {
            lose(line.error().message);
            return;
        }
        if (!*line) break;
        if (!on_line(**line)) return;
    }
    told_.changed();
}

// Handles events and the answers to `watch` and `list`. Returns false if the connection is lost.
bool SupervisorSocket::on_line(std::string_view line) {
    const auto object = base::parse_json_object("supervisor", line);
    if (!object) return true;
    if (object->contains("event")) {
        tell(*object);
        return true;
    }
    const auto answer = services::decode_control_answer("supervisor", line);
    if (!answer) {
        lose(answer.error().message);
        return false;
    }
    const json::value* nodes = answer->if_contains("nodes");
    if (nodes == nullptr) return true;
    for (std::size_t i = 0; nodes->is_array() && i < nodes->get_array().size(); ++i)
        if (const json::object* row = nodes->get_array()[i].if_object()) tell(*row);
    open_ = true;
    expected_ = true;
    retry_after_ = kRetryFirst;
    told_.input->on_source(kSource, SourceState::up, "at " + directory_.string(), told_.moment());
    return true;
}

void SupervisorSocket::tell(const json::object& object) {
    if (const auto process = decode_process(object)) told_.input->on_process(*process, told_.moment());
    if (const auto news = decode_experiment_news(object)) told_.input->on_experiment(*news, told_.moment());
}

void SupervisorSocket::ask(const json::object& request, const Done& done) {
    if (asks_.size() >= kAsksMax) {
        done(base::fail(base::ErrorCode::busy, "supervisor: too many operations are under way"));
        return;
    }
    auto client = io::ControlClient::connect(directory_, kConnect, io::ControlPeer::supervisor);
    if (!client) {
        done(tl::unexpected(client.error()));
        return;
    }
    const std::uint64_t id = next_ask_++;
    auto asked = io::ControlAsk::start(runtime_, std::move(*client), json::serialize(request), kAnswerWithin,
                                       [this, id, done](const base::Result<std::string>& line) {
                                           const auto keep = asks_.extract(id);
                                           done(line ? services::decode_control_answer("supervisor", *line)
                                                     : base::Result<json::object>(tl::unexpected(line.error())));
                                       });
    if (!asked) {
        done(tl::unexpected(asked.error()));
        return;
    }
    asks_.emplace(id, std::move(*asked));
}

void SupervisorSocket::spawn(const SpawnSpec& spec, Done done) {
    json::object request;
    request["op"] = "spawn";
    request["mesh"] = spec.mesh;
    request["type"] = spec.type;
    request["count"] = spec.count;
    if (spec.cpu_millicores > 0) request["cpu_millicores"] = spec.cpu_millicores;
    if (spec.memory_kib > 0) request["memory_kib"] = spec.memory_kib;
    ask(request, done);
}

void SupervisorSocket::act(NodeAction action, const std::string& node, Done done) {
    ask({{"op", std::string(name(action))}, {"node", node}}, done);
}

void SupervisorSocket::bootstrap(const std::vector<MeshSpec>& meshes, Done done) {
    json::array list;
    for (const MeshSpec& mesh : meshes) {
        json::object types;
        for (const TypeSpec& type : mesh.per_mesh)
            types[type.type] = type.count;
        list.emplace_back(json::object{{"mesh", mesh.mesh}, {"per_mesh", std::move(types)}});
    }
    json::object request;
    request["op"] = "bootstrap";
    request["meshes"] = std::move(list);
    ask(request, done);
}

void SupervisorSocket::log(const std::string& node, std::uint64_t lines, Done done) {
    ask({{"op", "logs"}, {"node", node}, {"lines", lines}}, done);
}

void SupervisorSocket::experiments(Done done) {
    ask({{"op", "experiments"}}, done);
}

void SupervisorSocket::experiment(const json::object& asked, Done done) {
    json::object request = asked;
    request["op"] = "experiment";
    ask(request, done);
}

void SupervisorSocket::stop_experiment(Done done) {
    ask({{"op", "experiment-stop"}}, done);
}

}  // namespace grapevine::console
