#pragma once

// Encodes lookups and the known meshes as the JSON of docs/reference/control-socket.md.

#include <string>

#include "host/host.hpp"
#include "services/fabric/core/query.hpp"

namespace grapevine::io {

std::string encode_resolution(const Host& host, const fabric::Outcome& outcome, const std::string& name,
                              base::Duration elapsed);
// Encodes this node's directory, cached lookups, and the meshes learned from the backbone.
std::string encode_cache(const Host& host);
// The name of a node of any mesh, as far as it is known here; else short hex.
std::string name_anywhere(const Host& host, const base::EndpointId& id);

}  // namespace grapevine::io
