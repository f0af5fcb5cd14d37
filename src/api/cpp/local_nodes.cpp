#include "api/cpp/local_nodes.hpp"

#include <algorithm>

#include "api/cpp/node_main_settings.hpp"
#include "platform/files/places.hpp"
#include "platform/process/host_service.hpp"
#include "platform/process/process.hpp"

namespace grapevine {

std::array<std::filesystem::path, 2> own_node_dirs() {
    return {cli::default_node_dir(io::variable), io::host_node_dir()};
}

base::Result<std::vector<host::NodeRecord>> running_nodes() {
    const auto dir = host::registry_dir();
    if (!dir) return tl::unexpected(dir.error());
    std::vector<host::NodeRecord> running = host::NodeRegistry(*dir).list();
    // A node created by `init` or `join` may run as a service, and is then in another user's registry.
    for (const std::filesystem::path& data_dir : own_node_dirs()) {
        const auto text =
            io::read_file("state file", data_dir / "node.json", host::kRecordBytesMax, io::Privacy::anyone);
        if (!text && text.error().code == base::ErrorCode::denied && running.empty() && data_dir == io::host_node_dir())
            return base::fail(
                base::ErrorCode::denied,
                "this host's node belongs to a service; use it as root or an administrator, or let one run '" +
                    io::host_service_words().to_add_user + "' and log in again");
        const auto own = text && !data_dir.empty() ? host::decode_record<host::NodeRecord>(*text) : base::invalid("");
        if (own && host::is_held_by(data_dir, own->pid) &&
            std::ranges::count(running, own->id, &host::NodeRecord::id) == 0)
            running.push_back(*own);
    }
    return running;
}

}  // namespace grapevine
