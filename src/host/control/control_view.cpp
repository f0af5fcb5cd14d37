#include "host/control/control_view.hpp"

namespace grapevine::io {

boost::json::object control_object(const ControlServer& server) {
    const ControlCounters& counters = server.counters();
    return {{"clients", server.clients()},
            {"watchers", server.watchers()},
            {"accepted", counters.accepted},
            {"requests", counters.requests},
            {"refused_requests", counters.refused_requests},
            {"refused_full", counters.refused_full},
            {"refused_user", counters.refused_user},
            {"dropped_overlong", counters.dropped_overlong},
            {"dropped_idle", counters.dropped_idle},
            {"dropped_slow", counters.dropped_slow}};
}

}  // namespace grapevine::io
