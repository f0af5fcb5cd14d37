// Feed: the meshes that the seat watches.

#include <utility>

#include <boost/json/serialize.hpp>

#include "base/json.hpp"
#include "services/common/operation.hpp"
#include "tools/console/world/feed.hpp"
#include "tools/console/world/node_replies.hpp"

namespace grapevine::console {
namespace {

constexpr base::Duration kWatchedWithin = std::chrono::seconds(35);  // Longer than the seat's lease.

}  // namespace

void Feed::set_meshes(const std::set<std::string>& names) {
    for (auto next = meshes_.begin(); next != meshes_.end();) {
        const auto mesh = next++;
        if (names.contains(mesh->first)) continue;
        lose_gateway(mesh->second);
        world_.on_source_gone("mesh " + mesh->first, moment());
        meshes_.erase(mesh);
    }
    for (const std::string& name : names)
        if (meshes_.try_emplace(name, runtime_).second) read_rows_within(name, {});
}

void Feed::lose_gateway(OtherMesh& mesh) {
    if (const auto gateway = std::exchange(mesh.gateway, std::nullopt))
        world_.on_viewer_lost(*gateway, WorldInput::Loss::silent, moment());
}

void Feed::on_watched(const std::string& name, const boost::json::object& object) {
    const auto found = meshes_.find(name);
    if (found == meshes_.end()) return;
    OtherMesh& mesh = found->second;
    const auto event = decode_event(object);
    const bool is_of_source = base::text_in(object, "event") == "watch_source";
    mesh.is_stale = mesh.is_stale || (mesh.rows.is_open() && event);
    read_rows_within(name, is_of_source ? kRowsSoon : delay_after(event));
    if (!event || !mesh.gateway) return;
    world_.on_event(*mesh.gateway, *event, moment());
    if (event->kind != MeshEvent::Kind::suspected && event->kind != MeshEvent::Kind::refuted)
        read_roster_after(name, kRowsEvery);
    updated();
}

void Feed::read_rows_within(const std::string& name, base::Duration delay) {
    OtherMesh& mesh = meshes_.at(name);
    const base::TimePoint at = runtime_.now() + delay;
    if (mesh.rows.is_open() || (mesh.rows_due.is_pending() && mesh.rows_at <= at)) return;
    mesh.rows_at = at;
    mesh.rows_due.at(runtime_, at, delay / 4, [this, name, &mesh] {
        mesh.rows.ask(record_.data_dir, boost::json::serialize(boost::json::object{{"op", "watched"}, {"mesh", name}}),
                      kWatchedWithin, [this, name](const auto& line) { on_rows(name, line); });
    });
}

void Feed::on_rows(const std::string& name, const base::Result<std::string>& line) {
    OtherMesh& mesh = meshes_.at(name);
    mesh.was_listed = true;
    if (std::exchange(mesh.is_stale, false)) read_rows_within(name, kRowsSoon);
    const auto answer = line ? services::decode_control_answer("node", *line) : tl::unexpected(line.error());
    const auto gateway =
        Id::parse(answer && base::text_in(*answer, "state") == "up" ? base::text_in(*answer, "gateway") : "");
    const auto rows = gateway ? decode_directory(*line, runtime_.now()) : base::invalid("");
    if (!rows) {
        lose_gateway(mesh);
        if (const MeshRow* row = world_.meshes().find(name); row != nullptr && row->over) return updated();
        world_.on_source("mesh " + name, SourceState::down,
                         "none of its gateways can be watched: " +
                             (answer ? base::text_in(*answer, "text") : answer.error().message),
                         moment());
        return updated();
    }
    world_.on_watch(*gateway, name, moment());
    world_.on_directory(*gateway, *rows, moment());
    if (mesh.gateway != *gateway) lose_gateway(mesh);
    mesh.gateway = *gateway;
    world_.on_source("mesh " + name, SourceState::up, "watched through its gateway " + gateway->short_hex(), moment());
    const auto issuer = std::ranges::find(*rows, true, &DirectoryRow::is_issuer);
    const auto before = std::exchange(mesh.issuer, issuer != rows->end() ? std::optional(issuer->id) : std::nullopt);
    if (mesh.issuer != before) read_roster_after(name, {});
    updated();
}

void Feed::read_roster_after(const std::string& name, base::Duration delay) {
    OtherMesh& mesh = meshes_.at(name);
    mesh.roster_due.after(runtime_, delay, delay / 4, [this, name, &mesh] {
        const auto route = mesh.issuer ? route_to(*mesh.issuer) : std::nullopt;
        if (!route) return;
        read_roster_after(name, kRosterEvery);
        mesh.roster.ask(*route, R"({"op":"members","only":"full","limit":16384})", 2 * route->patience,
                        [this, name](const auto& line) {
                            if (const auto rows = line ? decode_roster(*line) : base::invalid(""))
                                world_.on_roster(name, *rows, moment());
                            changed_();
                        });
    });
}

}  // namespace grapevine::console
