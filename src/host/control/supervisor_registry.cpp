#include "host/control/supervisor_registry.hpp"

#include <algorithm>
#include <vector>

namespace grapevine::host {

base::Result<SupervisorRecord> only_supervisor(const base::Result<SupervisorRegistry>& registry) {
    if (!registry) return tl::unexpected(registry.error());
    std::vector<SupervisorRecord> records = registry->list();
    if (records.empty())
        return base::fail(base::ErrorCode::not_found,
                          "no `grapevine up` is running as this user, or it was started with --in-process");
    if (records.size() > 1) {
        constexpr std::size_t kShown = 4;
        std::string text;
        for (std::size_t i = 0; i < std::min(records.size(), kShown); ++i)
            text += (i == 0 ? "" : ", ") + records[i].run_dir;
        return base::invalid(std::to_string(records.size()) +
                             " instances of `grapevine up` are running; choose one with --up DIR: " + text +
                             (records.size() > kShown ? ", ..." : ""));
    }
    return std::move(records.front());
}

}  // namespace grapevine::host
