#pragma once

// Runs the operations of a mesh node (control_request.hpp), for the clients of its control socket, for other nodes,
// and for its application. It checks each request of another node against that node's grant, and writes each change
// into the audit log, with who asked.

#include <functional>
#include <map>
#include <memory>
#include "base/token_bucket.hpp"
#include "host/control/control_server.hpp"
#include "host/control/node_registry.hpp"
#include "host/control/observers.hpp"
#include "host/faults/node_faults.hpp"
#include "host/host.hpp"
#include "services/forward/operations.hpp"
#include "services/topics/operations.hpp"

namespace grapevine::host {

class EventClients;

// Runs the operation `produce`. Implemented by the node's owner.
class LoadRunner {
public:
    virtual ~LoadRunner() = default;
    // Reports progress with NodeControl::say().
    virtual void start_load(const services::Call& call, const services::Reply& reply) = 0;
    // Called when the client is no longer waiting for the load.
    virtual void stop_load(ClientId client) = 0;
};

class NodeControl final : private LineHandler,
                          private services::EventSessions,
                          private services::forward::ClientSockets {
public:
    // `host` and `loads` outlive this. `record` describes the node; `stop` asks the node's owner to leave the mesh.
    NodeControl(Host& host, NodeRecord record, LoadRunner& loads, std::function<void()> stop);
    ~NodeControl() override;

    // Opens the control socket in the record's data directory. Reopens it if its file was removed.
    base::Status listen() { return server_.stay_reachable(); }
    void open_to_group() { server_.open_to_group(); }
    // Returns a new connection for the requests of another node.
    base::Result<services::forward::SocketPtr> adopt(const base::EndpointId& node);
    void allow_faults() { faults_.emplace(host_); }
    // Name and addresses can change while the node runs.
    void set_record(NodeRecord record) { record_ = std::move(record); }

    // Runs an operation for the application. `arguments` is JSON, or empty. `reply` is called in a later turn, unless
    // this object is destroyed first.
    void call(std::string_view operation, std::string_view arguments, services::Reply reply);
    // Sends a line ahead of the answer.
    void say(ClientId client, std::string_view line) { server_.say(client, line); }
    // Forwards the event to watchers, and completes pending pings.
    void on_event(const stack::Event& event);
    void on_health(const telemetry::HealthNews& news);

    // The handlers in node_operations.cpp that need this object's state.
    [[nodiscard]] boost::json::object status() const;
    [[nodiscard]] const std::string& version() const { return record_.version; }
    void ping(const std::string& name, const base::EndpointId& peer, const services::Reply& reply);
    [[nodiscard]] Observers& observers() { return observers_; }
    void connect(ClientId client, const std::string& node, base::Duration patience);
    services::CallResult begin_fault(ClientId client, const FaultSpec& wanted);
    std::size_t end_faults(ClientId client);
    // Stopping is deferred twice, so that the reply is sent first.
    void stop() {
        defer([this] { defer(stop_); });
    }

private:
    // Our own choice: enough for a script, and too slow to push other lines out of the audit log unnoticed.
    static constexpr base::RateLimit kRemoteChanges{1, 300};

    base::Status check_remote(const services::Asker& asker, const services::Arguments& request);
    base::Status on_line(ClientId client, std::string_view line) override;
    [[nodiscard]] bool may_take_long(std::string_view line) const override;
    void on_gone(ClientId client) override;
    base::Status begin(std::uint64_t client, std::variant<services::PubRequest, services::SubRequest> request) override;
    services::forward::SocketPtr detach(std::uint64_t client) override;

    void run(services::Arguments arguments, ClientId client, services::Reply reply);
    void defer(std::function<void()> work);
    [[nodiscard]] std::string describe(const services::Asker& asker) const;
    [[nodiscard]] services::Reply audited(const services::Arguments& request, const services::Asker& asker,
                                          services::Reply reply) const;

    // Owned here and, weakly, by replies, which may outlive this.
    std::shared_ptr<NodeControl*> self_ = std::make_shared<NodeControl*>(this);
    Host& host_;
    NodeRecord record_;
    LoadRunner& loads_;
    std::function<void()> stop_;
    services::Components components_;
    ControlServer server_;
    Observers observers_;
    base::TokenBucket remote_changes_;
    // Absent if fault injection is not allowed.
    std::optional<NodeFaults> faults_;
    std::map<stack::RequestId, std::pair<std::string, services::Reply>> pings_;  // With the requested name.
    std::unique_ptr<EventClients> event_clients_;
};

}  // namespace grapevine::host
