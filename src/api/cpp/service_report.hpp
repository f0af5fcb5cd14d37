#pragma once

// Reports the node's state to a service manager such as systemd (sd_notify(3)).
//
//  1. "READY=1" is sent when the node has a neighbour, or at once if it has no seeds. If its seeds do not answer, it is
//     sent after kAloneMax, because the node must stay up to be found. The status then says what is wrong.
//  2. The status is one line with the number of neighbours and the health issues. It is sent when it changes.
//  3. The loop sends the watchdog's keep-alives, so the manager restarts a process whose loop is stuck.
//  4. Without a manager there is no timer and no descriptor.

#include <optional>
#include <string>

#include "base/time.hpp"
#include "host/host.hpp"
#include "platform/loop/task.hpp"
#include "platform/process/service_manager.hpp"

namespace grapevine {

class ServiceReport {
public:
    // Longest wait for peers before reporting ready. systemd's start timeout is 90 s by default.
    static constexpr base::Duration kAloneMax = std::chrono::seconds(20);
    // Check interval until the node is ready.
    static constexpr base::Duration kLookEvery = std::chrono::milliseconds(200);
    static constexpr base::Duration kStatusEvery = std::chrono::seconds(10);  // Check interval afterwards.

    // Warnings about the manager's variables go to the log.
    ServiceReport(io::Runtime& runtime, const io::Environment& environment);
    ServiceReport(const ServiceReport&) = delete;
    ServiceReport& operator=(const ServiceReport&) = delete;

    enum class Expects : std::uint8_t { nobody, peers };  // Whether the node has peers to join through.
    // Call once the node is listening. `host` must live until stopping().
    void begin(host::Host& host, Expects expects);
    // Call before the settings are reloaded, and call reloaded() afterwards.
    void reloading();
    void reloaded();
    // The node begins to leave.
    void stopping();

private:
    [[nodiscard]] bool is_in_mesh() const;
    [[nodiscard]] std::string status() const;
    void look();
    void look_later();

    io::Runtime& runtime_;
    std::optional<io::ServiceManager> manager_;
    host::Host* host_ = nullptr;
    Expects expects_ = Expects::nobody;
    base::TimePoint began_{};
    bool ready_ = false;  // "READY=1" was sent successfully.
    std::string said_;    // The last status sent successfully.
    io::Task timer_;
};

}  // namespace grapevine
