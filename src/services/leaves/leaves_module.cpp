// The settings, operations, metrics and health codes of leaves (services/common/module.hpp).

#include "kernel/wire/names.hpp"
#include "services/common/module.hpp"
#include "services/common/node_view.hpp"
#include "services/leaves/search.hpp"
#include "services/leaves/uplink.hpp"

namespace grapevine::services {

namespace {

constexpr base::DurationRange kKeepAlives{std::chrono::seconds(1), std::chrono::hours(1)};

constexpr telemetry::MetricRow kLeafMetrics[] = {
    {{"mesh.leaves.attached", "{node}", "Leaves that are attached to this node.", telemetry::Instrument::gauge},
     {},
     {{"leaves.attached"}}},
    {{"mesh.leaves.answers", "{node}", "Leaves that have asked to attach here, by answer."},
     "answer",
     {{"leaves.taken"}, {"leaves.redirected"}, {"leaves.declined_full"}, {"leaves.declined_invalid"}}},
    {{"mesh.leaves.uplink", "{event}", "This leaf's attempts to attach, and its lost parents."},
     "step",
     {{"leaves.attachments"}, {"leaves.attempts_failed"}, {"leaves.parents_lost"}}},
    {{"mesh.leaves.searches", "{query}", "Searches for nodes that the directory lacks."}, {}, {{"leaves.searches"}}}};

constexpr telemetry::DropRow kLeafDrops[] = {
    {{"leaves.dropped"}}, {{"leaves.unanswered"}}, {{"leaves.lies"}}, {{"leaves.busy"}}};

boost::json::object leaves_object(const NodeView& view, const wire::FoundLeaves& page) {
    const std::string own = view.node().own_name();
    const std::string mesh = own.substr(0, own.find('.'));
    boost::json::array rows;
    for (const wire::LeafRow& row : page.rows)
        rows.emplace_back(
            boost::json::object{{"name", mesh + '.' + row.type + '.' + row.id.short_hex(wire::kLeafNameDigits)},
                                {"id", row.id.hex()},
                                {"type", row.type},
                                {"host", row.host},
                                {"parent", view.name_of(row.parent)},
                                {"quiet_ms", row.quiet_ms}});
    return {{"leaves", std::move(rows)},
            {"next", page.has_more ? boost::json::value(page.rows.back().id.hex()) : boost::json::value(nullptr)},
            {"is_complete", page.is_complete}};
}

void list_leaves(const Call& call, const Reply& reply) {
    std::optional<base::EndpointId> after;
    if (call.has("after")) {
        const auto id = call.parsed("after", [](const std::string& text) { return base::EndpointId::parse(text); });
        if (!id) return reply(tl::unexpected(id.error()));
        after = *id;
    }
    call.use<leaves::Search>().list(
        after, call.now(),
        [&view = call.use<NodeView>(), reply](const wire::FoundLeaves& page) { reply(leaves_object(view, page)); });
}

std::vector<Setting> leaf_settings() {
    using enum Setting::Arity;
    return {
        {"leaf", "--leaf", "MESH_LEAF", none, "", "do not gossip: keep one connection to one full member", check_switch,
         "false"},
        {"keep_alive", "--keep-alive", "MESH_KEEP_ALIVE", one, "TIME",
         "how long a leaf's connection may be silent; less than its NAT remembers it", check_time<kKeepAlives>, "25s"},
        {"max_leaves", "--max-leaves", "MESH_MAX_LEAVES", one, "N",
         "how many leaves may attach to this node (default: 16384, or 256 in an open mesh)",
         check_number<0, node::kLeavesMax>}};
}

}  // namespace

Module leaves_module() {
    return {.title = "Leaves",
            .settings = leaf_settings(),
            .operations = {{"leaves",
                            "list the attached leaves of the whole mesh, 256 at a time",
                            Operation::Access::reads,
                            {Parameter::text("after", "the value of `next` in the page before")},
                            "leaves[], next, is_complete",
                            list_leaves}},
            .metrics = {kLeafMetrics, kLeafDrops},
            .health_codes = {leaves::kLeavesFull, leaves::kLeafDeclined, leaves::kLeafCloned}};
}

}  // namespace grapevine::services
