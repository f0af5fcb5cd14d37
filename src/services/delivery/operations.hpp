#pragma once

// The operations that deliver a message.

#include <vector>
#include "services/common/operation.hpp"
#include "services/delivery/core/delivery_types.hpp"

namespace grapevine::services {

std::vector<Operation> delivery_operations();

// The parameters for a receiver and the options of delivery, followed by `more`.
std::vector<Parameter> delivery_parameters(const std::vector<Parameter>& more);
delivery::Options delivery_options(const Arguments& arguments);

// The error returned to the sender of a refused message.
base::Error delivery_error(delivery::SubmitRefusal refusal, std::string_view name);

}  // namespace grapevine::services
