#pragma once

/// Includes all public C++ headers.

#include "grapevine/endpoint.hpp"      // IWYU pragma: export
#include "grapevine/events.hpp"        // IWYU pragma: export
#include "grapevine/loop.hpp"          // IWYU pragma: export
#include "grapevine/node.hpp"          // IWYU pragma: export
#include "grapevine/node_options.hpp"  // IWYU pragma: export
#include "grapevine/result.hpp"        // IWYU pragma: export
#include "grapevine/stream.hpp"        // IWYU pragma: export
