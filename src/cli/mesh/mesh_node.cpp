#include "cli/mesh/mesh_node.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string_view>
#include <utility>

#include <boost/json/serialize.hpp>

#include "api/toolkit/json.hpp"
#include "base/encoding.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"
#include "host/control/node_registry.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

constexpr base::Duration kTellTimeout = std::chrono::seconds(10);

base::Result<object> ask_record(const host::NodeRecord& node, const object& request) {
    auto reply = ask(connect_to(node.data_dir, kTellTimeout), boost::json::serialize(request));
    return reply ? base::Result<object>(std::move(reply->value)) : tl::unexpected(reply.error());
}

std::optional<base::EndpointId> id_member(const object& answer, std::string_view name) {
    const auto id = base::EndpointId::parse(text_in(answer, name));
    return id ? std::optional(*id) : std::nullopt;
}

}  // namespace

NodeSelector mesh_selector(const std::string& name) {
    return {{}, name, NodeSelector::Of::one_node, {}, "--to"};
}

base::Result<MeshNode> tell_mesh_node(const std::string& name, const object& request) {
    const auto record = running_node(mesh_selector(name));
    if (!record) return tl::unexpected(record.error());
    const auto id = base::EndpointId::parse(record->id);
    const auto answer = ask_record(*record, request);
    if (!id || !answer) return tl::unexpected(id ? answer.error() : id.error());
    return MeshNode{record->name,
                    record->mesh,
                    record->type,
                    *id,
                    {id_member(*answer, "authority"), id_member(*answer, "second_authority")}};
}

}  // namespace grapevine::apps
