#pragma once

// The service that runs the host's own node: the unit grapevine@default of systemd, or the service grapevine of
// Windows. All functions are for root or an administrator.

#include <functional>
#include <string>

#include "base/result.hpp"

namespace grapevine::io {

// For messages.
struct HostServiceWords {
    std::string name;
    std::string to_read_log;  // A command, or a file.
    std::string to_add_user;  // A command that lets USER use the node.
};
HostServiceWords host_service_words();

// With systemd, whether the unit is installed. On Windows start_host_service() installs the service.
[[nodiscard]] bool has_host_service();
// Waits until it has stopped.
base::Status stop_host_service();
// Starts it now, without waiting, and at every boot.
base::Status start_host_service();

// Runs a program's main function. If Windows has started the process as the service, this also answers the service
// control manager, and sends the log to a file.
int run_main(int argc, char** argv, const std::function<int(int argc, char** argv)>& main);

}  // namespace grapevine::io
