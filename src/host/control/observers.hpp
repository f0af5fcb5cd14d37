#pragma once

// The clients of a control socket that receive a node's events, telemetry or log records, local or remote.
//
// A remote client's grant is checked again before each line, so it gets nothing once the grant has ended. The node
// never waits for a client: one that falls behind is disconnected (control_server.hpp).

#include <cstdint>
#include <map>
#include <string>

#include "host/control/control_server.hpp"
#include "host/telemetry/telemetry_tap.hpp"
#include "services/management/permissions.hpp"

namespace grapevine::host {

class Observers {
public:
    struct Wants {
        bool own_events = false;   // About the node itself: its health, neighbours and faults.
        bool mesh_events = false;  // About other nodes and meshes.
        bool telemetry = false;
        bool logs = false;
    };

    // The arguments must outlive this object.
    Observers(ControlServer& server, TelemetryTap& tap, const services::management::Permissions& permissions)
        : server_(server), tap_(tap), permissions_(permissions) {}
    ~Observers();
    Observers(const Observers&) = delete;
    Observers& operator=(const Observers&) = delete;

    // Answers the client's request with `answer`. Telemetry begins with the kept batches that follow number `after`.
    void add(ClientId client, const Wants& wants, std::string_view answer, std::uint64_t after = 0);
    void remove(ClientId client);

    [[nodiscard]] bool any(bool Wants::* kind) const;
    void tell(bool Wants::* kind, std::string_view line);
    // Disconnects the remote clients whose grant has ended, and tells them so.
    void check_grants();

private:
    bool stays(ClientId client);
    void connect_tap();

    ControlServer& server_;
    TelemetryTap& tap_;
    const services::management::Permissions& permissions_;
    std::map<ClientId, Wants> clients_;
};

// A log record as the line that the node writes to its standard error, without the newline.
std::string log_text(const telemetry::LogRecord& record);

}  // namespace grapevine::host
