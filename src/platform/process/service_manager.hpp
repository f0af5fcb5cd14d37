#pragma once

// Implements the protocol of sd_notify(3), without libsystemd.
//
//  1. $NOTIFY_SOCKET names the manager's datagram socket, as an absolute path or, after '@', in the abstract namespace.
//     If it is unset, nothing is sent.
//  2. $WATCHDOG_USEC is the longest time between keep-alives. If $WATCHDOG_PID is set, it applies only to that process.
//  3. An invalid variable causes a warning, never a failure.
//  4. Sending never blocks. If the manager's queue is full, the call fails and can be retried.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"
#include "platform/files/fd.hpp"
#include "platform/files/places.hpp"

namespace grapevine::io {

class ServiceManager {
public:
    // Minimum keep-alive interval. A shorter one is raised to this, with a warning.
    static constexpr base::Duration kSignEveryMin = base::Duration(std::chrono::milliseconds(100));

    // `pid` is this process's id. Problems with the variables are appended to `warnings`.
    ServiceManager(const Environment& environment, std::int64_t pid, std::vector<std::string>& warnings);

    [[nodiscard]] bool is_present() const { return socket_.valid(); }
    // How often to send "WATCHDOG=1": half the time after which the manager would restart this process.
    [[nodiscard]] std::optional<base::Duration> sign_every() const { return sign_every_; }
    // Sends sd_notify(3) assignments, one per line: "READY=1\nSTATUS=5 neighbours". Returns false if they were not
    // sent.
    [[nodiscard]] bool tell(std::string_view assignments) const;

private:
    void open(std::string_view address, std::vector<std::string>& warnings);
    void read_watchdog(const Environment& environment, std::int64_t pid, std::vector<std::string>& warnings);

    Fd socket_;
    std::string address_;  // As in sockaddr_un: an abstract name begins with a zero byte.
    std::optional<base::Duration> sign_every_;
};

// Returns the STATUS= assignment for `text`, as a single line of limited length.
std::string status_assignment(std::string_view text);

}  // namespace grapevine::io
