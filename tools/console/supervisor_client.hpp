#pragma once

// The interface through which the console controls node processes. Each call is answered once, asynchronously, with an
// object of docs/design/0003-console.md ("The API"). Errors carry the supervisor's own text.

#include <functional>
#include <string>

#include <boost/json/object.hpp>

#include "base/result.hpp"

namespace grapevine::console {

class SupervisorClient {
public:
    using Done = std::function<void(base::Result<boost::json::object>)>;

    virtual ~SupervisorClient() = default;
    [[nodiscard]] virtual bool present() const = 0;
    // Returns why nodes cannot be spawned, or an empty string if they can.
    [[nodiscard]] virtual std::string why_not() const = 0;
    // Sends a request of docs/reference/supervisor.md.
    virtual void ask(const boost::json::object& request, Done done) = 0;
};

}  // namespace grapevine::console
