#include "tools/console/world/feed.hpp"

#include <algorithm>
#include <utility>

#include "base/json.hpp"
#include "host/files/data_dir.hpp"
#include "tools/console/world/node_replies.hpp"

namespace grapevine::console {
namespace {

constexpr const char* kSeatSource = "local node";

}  // namespace

Feed::Feed(io::Runtime& runtime, World& world, Seats seats, std::function<void()> changed,
           NodeReports::Telemetry telemetry)
    : runtime_(runtime),
      world_(world),
      seats_(std::move(seats)),
      changed_(std::move(changed)),
      reports_(runtime, world, [this](const Id& id) { return route_to(id); }, changed_, std::move(telemetry)) {
    seek_.defer(runtime_, [this] { seek(); });
}

// A node that has just failed goes to the end of the list, so that one that hangs does not keep the seat.
void Feed::seek() {
    std::vector<host::NodeRecord> seats = seats_();
    const auto is_last_seat = [&](const auto& one) { return one.id == record_.id && one.pid == record_.pid; };
    if (follower_ && std::ranges::none_of(seats, is_last_seat)) {
        const bool has_crashed = host::has_node_record(record_.data_dir);
        world_.on_viewer_lost(seat_id_, has_crashed ? WorldInput::Loss::ended : WorldInput::Loss::left, moment());
    }
    follower_.reset();
    std::ranges::stable_partition(seats, std::not_fn(is_last_seat));
    if (seats.empty()) return on_lost({base::ErrorCode::not_found, "no node of yours runs on this machine"});
    record_ = seats.front();
    if (best_seat_.empty()) best_seat_ = record_.data_dir;
    seat_id_ = Id::parse(record_.id).value_or(Id{});
    follower_ = std::make_unique<host::NodeFollower>(
        runtime_, record_.data_dir,
        host::NodeFollower::Handlers{[this] { on_opened(); }, [this](const auto& event) { on_event(event); },
                                     [this](Query question, std::string_view line) { on_answer(question, line); },
                                     [this](const base::Error& error) { on_lost(error); }});
}

// After a restart, it may no longer be the best candidate.
void Feed::try_best_seat() {
    if (const auto seats = reports_.is_refused() ? seats_() : std::vector<host::NodeRecord>(); !seats.empty())
        best_seat_ = seats.front().data_dir;
    if (record_.data_dir == best_seat_ || best_seat_probe_.is_open()) return;
    const auto on_answer = [this](const base::Result<std::string>& line) {
        const std::vector<host::NodeRecord> seats = line ? seats_() : std::vector<host::NodeRecord>();
        const auto best = std::ranges::find(seats, best_seat_, &host::NodeRecord::data_dir);
        if (best == seats.end()) return;
        if (best != seats.begin()) return void(best_seat_ = record_.data_dir);
        leave_seat();
        seek();
    };
    best_seat_probe_.ask(best_seat_, R"({"op":"status","brief":true})", host::NodeFollower::kAnswerWithin, on_answer);
}

void Feed::leave_seat() {
    refresh_.cancel();
    best_seat_probe_.close();
    has_directory_ = has_meshes_ = false;
    if (!std::exchange(is_viewer_, false)) return;
    reports_.clear();
    set_meshes({});
    world_.on_viewer_lost(seat_id_, WorldInput::Loss::silent, moment());
}

void Feed::on_opened() {
    seek_.cancel();
    seek_after_ = host::NodeFollower::kRetryFirst;
    is_viewer_ = true;
    world_.on_viewer(seat_id_, record_.mesh, moment());
    world_.on_source(kSeatSource, SourceState::up, "everything is asked through " + record_.name, moment());
    roster_read_ = runtime_.now() - kRosterEvery;
    refresh();
    changed_();
}

void Feed::on_lost(const base::Error& error) {
    if (!seek_.is_pending()) seek_.after(runtime_, seek_after_, {}, [this] { seek(); });
    seek_after_ = std::min(2 * seek_after_, kSeekMax);
    leave_seat();
    world_.on_source(kSeatSource, SourceState::down, follower_ ? record_.name + ": " + error.message : error.message,
                     moment());
    changed_();
}

base::Duration Feed::delay_after(const std::optional<MeshEvent>& event) const {
    return event && event->kind == MeshEvent::Kind::joined ? kRowsSoon
           : reports_.is_attended()                        ? kRowsEvery
                                                           : kRowsIdle;
}

void Feed::on_event(const boost::json::object& object) {
    const std::string kind = base::text_in(object, "event");
    if (kind == "watched" || kind == "watch_source") return on_watched(base::text_in(object, "mesh"), object);
    const auto event = decode_event(object);
    if (event && is_about_reporter(event->kind)) return;  // NodeReports hears these too.
    if (kind == "mesh_appeared" || kind == "mesh_gone" || kind == "decided") follower_->ask(Query::meshes);
    if (kind == "decided" || kind == "joined" || kind == "left" || kind == "died" || kind == "expelled")
        follower_->ask_later(Query::members, kRowsEvery);
    if (event && follower_->is_asking(Query::directory))
        follower_->ask(Query::directory);  // The pending answer may predate this event.
    follower_->ask_later(Query::directory, delay_after(event));
    if (!event) return;
    world_.on_event(seat_id_, *event, moment());
    updated();
}

void Feed::on_answer(Query question, std::string_view line) {
    if (question == Query::directory) {
        if (const auto rows = decode_directory(line, runtime_.now())) world_.on_directory(seat_id_, *rows, moment());
        if (!std::exchange(has_directory_, true)) follower_->ask(Query::members);
        if (meshes_.empty()) follower_->ask(Query::meshes);  // A gateway may have come.
    } else if (question == Query::members) {
        roster_read_ = runtime_.now();
        if (const auto rows = decode_roster(line)) world_.on_roster(record_.mesh, *rows, moment());
    } else {
        const auto names =
            base::texts_in(base::parse_json_object("meshes", line).value_or(boost::json::object()), "meshes");
        has_meshes_ = true;
        set_meshes({names.begin(), names.end()});
    }
    updated();
}

void Feed::refresh() {
    try_best_seat();
    follower_->ask(Query::directory);
    follower_->ask(Query::meshes);
    if (has_directory_ && runtime_.now() - roster_read_ >= kRosterEvery) follower_->ask(Query::members);
    for (const auto& [name, mesh] : meshes_)
        read_rows_within(name, {});
    const base::Duration every = reports_.is_attended() ? kRefreshEvery : kRowsIdle;
    refresh_.after(runtime_, every, every / 4, [this] { refresh(); });
}

void Feed::updated() {
    reports_.review();
    changed_();
}

void Feed::attend() {
    const bool before = reports_.is_attended();
    reports_.attend();
    if (!before && is_viewer_) refresh();
}

std::optional<base::EndpointId> Feed::seat() const {
    return is_viewer_ ? std::optional(seat_id_) : std::nullopt;
}

// The route has the whole id, so that it cannot lead to another node with the same short name.
std::optional<host::ControlRoute> Feed::route_to(const base::EndpointId& id) const {
    const NodeRow* row = world_.nodes().find(id);
    if (!is_viewer_ || row == nullptr) return std::nullopt;
    if (id == seat_id_) return host::ControlRoute(record_.data_dir);
    host::ControlRoute route(record_.data_dir, row->digest.mesh + '.' + row->digest.type + '.' + id.hex());
    route.shown_as = label_of(*row);
    return route;
}

bool Feed::is_complete() const {
    return has_directory_ && has_meshes_ && reports_.is_complete() &&
           std::ranges::all_of(meshes_, [](const auto& mesh) { return mesh.second.was_listed; });
}

}  // namespace grapevine::console
