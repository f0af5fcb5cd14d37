#include "command/mesh/mesh_node.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string_view>
#include <utility>

#include <boost/json/serialize.hpp>

#include "base/encoding.hpp"
#include "cli/json.hpp"
#include "command/shared/json_rows.hpp"
#include "command/shared/query.hpp"
#include "io/control/node_registry.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

constexpr base::Duration kTellTimeout = std::chrono::seconds(10);

base::Result<object> ask_record(const io::NodeRecord& node, const object& request) {
    auto reply = ask(connect_to(node.data_dir, kTellTimeout), boost::json::serialize(request));
    return reply ? base::Result<object>(std::move(reply->value)) : tl::unexpected(reply.error());
}

std::optional<base::EndpointId> id_member(const object& answer, std::string_view name) {
    const auto id = base::EndpointId::parse(text_in(answer, name));
    return id ? std::optional(*id) : std::nullopt;
}

std::vector<wire::SignedRevocations> lists_in(const object& answer) {
    std::vector<wire::SignedRevocations> lists;
    for (const std::string& text : texts_in(answer, "lists"))
        if (auto list = wire::parse_revocations_text(text)) lists.push_back(std::move(*list));
    return lists;
}

}  // namespace

NodeSelector mesh_selector(const std::string& name) {
    return {{}, name, NodeSelector::Of::one_node, {}, "--to"};
}

const wire::SignedRevocations* MeshNode::list_of(const base::EndpointId& authority) const {
    const auto found = std::find_if(lists.begin(), lists.end(),
                                    [&](const wire::SignedRevocations& list) { return list.authority == authority; });
    return found == lists.end() ? nullptr : &*found;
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
                    {id_member(*answer, "authority"), id_member(*answer, "second_authority")},
                    lists_in(*answer)};
}

base::Result<base::EndpointId> id_known_to(const std::string& by, const std::string& name) {
    const auto record = running_node(mesh_selector(by));
    if (!record) return tl::unexpected(record.error());
    const auto answer = ask_record(*record, {{"op", "why"}, {"name", cli::json_text(name)}});
    if (!answer) return tl::unexpected(answer.error());
    const auto id = id_member(*answer, "id");
    if (!id) {
        return base::fail(base::ErrorCode::not_found,
                          "--id: " + record->name + " knows no single node '" + base::printable(name) + "'");
    }
    return *id;
}

}  // namespace grapevine::apps
