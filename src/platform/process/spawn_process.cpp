#include "platform/process/spawn_process.hpp"

#include "platform/process/process.hpp"

namespace grapevine::io {

std::vector<std::string> child_environment(const std::vector<std::string>& extra) {
    std::vector<std::string> out;
    for (char** entry = environment_entries(); *entry != nullptr; ++entry) {
        const std::string_view text = *entry;
        const bool of_manager = text.starts_with("NOTIFY_SOCKET=") || text.starts_with("WATCHDOG_");
        if (!of_manager &&
            (!text.starts_with("MESH_") || text.starts_with("MESH_LOG=") || text.starts_with("MESH_LOG_FORMAT="))) {
            out.emplace_back(text);
        }
    }
    out.insert(out.end(), extra.begin(), extra.end());
    return out;
}

}  // namespace grapevine::io
