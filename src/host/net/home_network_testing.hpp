#pragma once

// A home with a router, as two network namespaces. This host is 192.168.77.2; its router is 192.168.77.1 inside and
// 5.6.7.8 outside. It is Debian's miniupnpd, which speaks PCP, NAT-PMP and UPnP. Nothing leaves the namespaces.
//
// A namespace belongs to a thread, so a test runs in a thread of its own, with all that it makes.

#include <cstdio>
#include <functional>
#include <string>

#include <sys/types.h>

#include "platform/files/fd.hpp"
#include "platform/files/temp_dir_testing.hpp"

namespace grapevine::host {

class HomeNetwork {
public:
    // Why this machine cannot have one; empty if it can.
    static std::string cannot();
    // Calls `test` in a thread and a home of its own, and waits for it.
    static void run(const std::function<void(HomeNetwork&)>& test);

    HomeNetwork(const HomeNetwork&) = delete;
    HomeNetwork& operator=(const HomeNetwork&) = delete;
    ~HomeNetwork() { stop_router(); }

    enum class Speaks { all, upnp_only };
    // Returns when it answers. With the rules and mappings that its kernel has.
    void start_router(Speaks speaks);
    void stop_router();
    // Runs a command of the shell on the router; whether it succeeded.
    bool on_router(const std::string& command);
    // The host's way out leads to 192.168.77.66, which is the router, too; it goes on calling itself 192.168.77.1.
    void rename_gateway();
    // The router forwards this port of 5.6.7.8 to the host.
    bool is_forwarded(std::uint16_t port);

private:
    HomeNetwork();
    io::Fd router_;  // Its namespace.
    io::TempDir dir_;
    std::FILE* output_ = nullptr;
    pid_t pid_ = 0;
};

}  // namespace grapevine::host
