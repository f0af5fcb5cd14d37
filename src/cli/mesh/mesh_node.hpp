#pragma once

// A local running node as the `grapevine mesh` commands see it: its identity and the authority of its mesh.

#include <string>
#include <vector>

#include <boost/json/object.hpp>

#include "base/ids.hpp"
#include "base/result.hpp"
#include "cli/shared/node_choice.hpp"
#include "host/stack/state/trust_file.hpp"
#include "services/admission/wire/admission.hpp"

namespace grapevine::apps {

struct MeshNode {
    std::string name;
    std::string mesh;
    std::string type;
    base::EndpointId id;
    stack::Trust trust;
};

// The node that --to names.
NodeSelector mesh_selector(const std::string& name);

// Sends an admission request (docs/reference/control-socket.md) to the named node and returns its resulting state. An
// empty name selects the only running node.
base::Result<MeshNode> tell_mesh_node(const std::string& name, const boost::json::object& request);
inline base::Result<MeshNode> ask_mesh_node(const std::string& name) {
    return tell_mesh_node(name, {{"op", "admission"}});
}

}  // namespace grapevine::apps
