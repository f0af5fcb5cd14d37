#pragma once

// Grants in the arguments and answers of operations: `publish`, `subscribe`, `keep` and `control`.

#include <vector>

#include "services/admission/wire/mesh_record.hpp"
#include "services/common/operation.hpp"

namespace grapevine::services {

// Adds the four fields to a row of an answer.
void add_grants(const wire::Rights& rights, boost::json::object& row);
// Appends the four parameters to those of an operation.
[[nodiscard]] std::vector<Parameter> with_grants(std::vector<Parameter> own);

[[nodiscard]] std::vector<wire::TopicGrant> grants_in(const Arguments& arguments);
[[nodiscard]] wire::Control control_in(const Arguments& arguments);
// Reads the arguments of `peer`: a card and what its mesh is granted, or the mesh whose peering ends.
base::Result<wire::Peering> peering_in(const Arguments& arguments);

}  // namespace grapevine::services
