#pragma once

// Calls HTTP routes without a server, for tests.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/console/http/http_server.hpp"

namespace grapevine::console::testing {

// The answer of the first route that fits, as the server finds it; nothing if none does.
inline std::optional<httpd::HttpResponse> served(const std::vector<httpd::HttpRoute>& routes,
                                                 httpd::HttpRequest request) {
    for (const httpd::HttpRoute& route : routes) {
        const bool below = route.path.ends_with("/*");
        const std::string prefix = route.path.substr(0, route.path.size() - (below ? 1 : 0));
        const bool fits = below ? request.path.starts_with(prefix) && request.path.size() > prefix.size()
                                : request.path == route.path;
        if (!fits || route.method != request.method) continue;
        if (below) request.rest = request.path.substr(prefix.size());
        return route.handler(request);
    }
    return std::nullopt;
}

}  // namespace grapevine::console::testing
