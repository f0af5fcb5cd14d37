#pragma once

// What the publications service reports to the application.

#include <variant>

#include "delivery/publication_types.hpp"

namespace grapevine::services {

// Content that others published, or that was missed; and that this node may publish again.
using PublicationReport = std::variant<delivery::Published, delivery::Missed, delivery::PublishRoom>;

}  // namespace grapevine::services
