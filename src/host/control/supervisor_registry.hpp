#pragma once

// The registry of this user's supervisors (`grapevine up`) on this machine.

#include <cstdint>
#include <string>
#include <string_view>

#include "host/control/registry.hpp"

namespace grapevine::host {

struct SupervisorRecord {
    std::string run_dir;  // Locked by the supervisor, and contains its socket.
    std::int64_t pid = 0;
    std::uint64_t started_unix_ms = 0;
    friend bool operator==(const SupervisorRecord&, const SupervisorRecord&) = default;

    static constexpr std::string_view kSubject = "supervisor record";
    static constexpr std::string_view kFolder = "supervisors";
    RecordMembers members() {
        return {{"run_dir", &run_dir}, {"pid", &pid}, {"started_unix_ms", &started_unix_ms, false}};
    }
    [[nodiscard]] std::string file_name() const { return std::to_string(pid); }
    [[nodiscard]] const std::string& locked() const { return run_dir; }
    [[nodiscard]] bool is_before(const SupervisorRecord& other) const {
        return started_unix_ms > other.started_unix_ms;
    }
};
using SupervisorRegistry = Registry<SupervisorRecord>;

// Returns the only running supervisor. Errors: not_found; invalid if there are several (lists their directories).
base::Result<SupervisorRecord> only_supervisor(
    const base::Result<SupervisorRegistry>& registry = SupervisorRegistry::open());

// Whether a node's process ended without an error. `how` is the member of that name in a supervisor's answers, such as
// "stopped on request, exit code 0".
inline bool ended_in_order(std::string_view how) {
    return how.ends_with("exit code 0");
}

}  // namespace grapevine::host
