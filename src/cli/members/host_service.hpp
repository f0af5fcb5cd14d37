#pragma once

// Hands the host's own node to its service, so that `sudo grapevine init`, `join` and `restore` leave a running,
// enabled service and return.
//
// The command may have been typed over a connection that the node carries. So once it has stopped the service, it
// ignores hangups and interrupts, and starts the service again even if it fails.

#include <filesystem>
#include <memory>

#include "api/cpp/node_main.hpp"

namespace grapevine::apps {

inline constexpr cli::Flag kForegroundFlag{
    "--foreground", cli::Arity::none, "",
    "run the node in this process, even where root or an administrator would start the service"};

class HostService final : public cli::Launcher {
public:
    // Returns null unless root works on the host's data directory, and there is a service.
    static std::unique_ptr<HostService> find(const cli::Parsed& parsed, const std::filesystem::path& data_dir);
    HostService() = default;
    HostService(const HostService&) = delete;
    HostService& operator=(const HostService&) = delete;
    ~HostService();

    base::Status stop() override;
    int start() override;
    [[nodiscard]] bool has_started() const { return has_started_; }

private:
    bool was_stopped_ = false, has_started_ = false;
};

}  // namespace grapevine::apps
