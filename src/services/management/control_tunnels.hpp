#pragma once

// Carries connections to the control socket across the mesh. A local client's connection becomes a named stream to
// another node, and there it becomes a client of that node's control server. So every operation works on every node,
// and none has code for it. docs/design/0014-remote-operations.md gives the reasons.
//
// Rules
//  1. A stream is accepted only from a node that may observe this one. The control server then checks each request.
//  2. The client's first line comes from its own node. It names the node whose key answered, or says why none did.
//  3. A node serves at most kServedMax streams, kServedPerPeerMax of them for one peer, and opens at most kOpenedMax.
//  4. A stream is reset as soon as its client disconnects, so a peer that hangs holds nothing here.

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "services/forward/tunnel.hpp"
#include "services/management/permissions.hpp"
#include "telemetry/counters.hpp"

namespace grapevine::services::management {

class ControlTunnels {
public:
    // A console needs one for its watch and a few for the open page. Our own choices.
    static constexpr std::size_t kServedPerPeerMax = 16;
    static constexpr std::size_t kServedMax = 128;
    static constexpr std::size_t kOpenedMax = 4096;

    // Returns a new connection to the control server, whose requests count as those of `caller`.
    using Accept = std::function<base::Result<forward::SocketPtr>(const base::EndpointId& caller)>;

    ControlTunnels(const forward::Parts& parts, Policy policy)
        : parts_(parts), permissions_(parts.credentials, std::move(policy)) {}

    // Starts to accept streams. Call it once, after the node has started.
    void serve(Accept accept);
    // Connects `client` to the node with this name or id. `unsent` is what has already been read from the client.
    void open(const std::string& node, base::Duration patience, forward::SocketPtr client, base::Bytes unsent);
    // Resets all streams, and accepts no more.
    void close();

    // `event` is the variant of all node events. Returns true if it was consumed here.
    template <typename Event>
    bool on_event(Event& event) {
        if (auto* of_stream = std::get_if<ByteStreamEvent>(&event)) return on_stream_event(*of_stream);
        const auto* report = std::get_if<DeliveryReport>(&event);
        return report != nullptr && on_report(*report);
    }

    [[nodiscard]] const Permissions& permissions() const { return permissions_; }
    void add_counters(std::vector<node::NamedCounter>& counters) const;

private:
    struct Opening {
        std::string node;
        base::TimePoint deadline;
        forward::SocketPtr client;
        base::Bytes unsent;
    };
    struct Open {
        base::EndpointId peer;
        std::unique_ptr<forward::TunnelStream> stream;
        std::unique_ptr<forward::Tunnel> tunnel{};
    };
    struct Counters {
        GRAPEVINE_COUNTERS(opened, failed, served, denied, refused_full);
    };

    bool on_stream_event(ByteStreamEvent& event);
    bool on_report(const DeliveryReport& report);
    void submit(Opening opening);
    void fail(const Opening& opening, const base::Error& error);
    void on_opened(Opening opening, const delivery::Finished& finished);
    [[nodiscard]] base::Error why_not_opened(const delivery::Finished& finished) const;
    void on_call(const delivery::Handle& call);
    [[nodiscard]] base::Result<forward::SocketPtr> admit(const delivery::Handle& call);
    void join(const ByteStreamRef& ref, Open open, forward::SocketPtr socket, base::Bytes first,
              const base::Bytes& unsent);

    forward::Parts parts_;
    Permissions permissions_;
    Accept accept_;  // Null while no streams are accepted.
    std::map<ByteStreamRef, Opening> openings_;
    std::map<ByteStreamRef, Open> open_;
    Counters counters_;
};

}  // namespace grapevine::services::management
