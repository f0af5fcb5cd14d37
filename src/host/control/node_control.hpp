#pragma once

// The operations of the control socket (docs/reference/control-socket.md) on a mesh node.

#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string_view>

#include "base/result.hpp"
#include "host/control/control_server.hpp"
#include "host/control/node_registry.hpp"
#include "host/faults/node_faults.hpp"
#include "host/host.hpp"
#include "host/stack/stack_types.hpp"

namespace grapevine::io {

class EventClients;
class TopicSurvey;

// Runs the loads that clients request. Implemented by the node's owner.
class LoadRunner {
public:
    virtual ~LoadRunner() = default;
    // Reports progress with NodeControl::say() and completion with NodeControl::answer().
    virtual void start_load(ClientId client, const ProduceRequest& request) = 0;
    // Called when the client is no longer waiting for the load.
    virtual void stop_load(ClientId client) = 0;
};

class NodeControl : public ControlHandler {
public:
    // `host` and `loads` outlive this. `record` is what the node says about itself; `stop` asks the node's owner to
    // leave the mesh.
    static base::Result<std::unique_ptr<NodeControl>> start(Host& host, NodeRecord record, LoadRunner& loads,
                                                            std::function<void()> stop);

    ~NodeControl() override;

    // Clients may inject faults from now on.
    void allow_faults() { faults_.emplace(host_); }

    void on_request(ClientId client, const ControlRequest& request) override;
    void on_gone(ClientId client) override;
    // say() sends a load's progress, and answer() its final line.
    void say(ClientId client, std::string_view line) { server_->say(client, line); }
    void answer(ClientId client, std::string_view line) { server_->answer(client, line); }
    // Receives every stack event. Forwards events to watchers, and answers completed pings.
    void on_event(const stack::Event& event);
    void on_health(const telemetry::HealthNews& news);
    // See ControlServer.
    base::Status stay_reachable() { return server_->stay_reachable(); }
    // Name and addresses can change while the node runs.
    void set_record(NodeRecord record) { record_ = std::move(record); }

private:
    NodeControl(Host& host, NodeRecord record, LoadRunner& loads, std::function<void()> stop);
    void ping(ClientId client, const std::string& name);
    void ping(ClientId client, const std::string& name, const base::EndpointId& peer);
    void ping_found(ClientId client, const std::string& name, const fabric::Outcome& outcome);
    void finish_ping(const stack::PingDone& done);
    void deliver(ClientId client, delivery::Submission submission);
    void stream_events(ClientId client, std::variant<PubRequest, SubRequest> wanted);
    void survey_topics(ClientId client, const TopicsRequest& wanted);
    void admit(ClientId client, const AdmitRequest& wanted);
    base::Status distrust(const DistrustRequest& wanted);
    void answer_admission(ClientId client, const base::Status& done);
    // Defers the answer until the change has been saved, which happens in the host's next turn.
    void answer_later(ClientId client, std::string line);
    void begin_fault(ClientId client, const FaultSpec& wanted);
    std::size_t end_faults(ClientId client);
    void finish_delivery(const delivery::Finished& finished);
    void resolve(ClientId client, const ResolveRequest& wanted);
    void finish_resolution(const fabric::Done& done);

    // Owned here and, weakly, by answers that are deferred, which may outlive this.
    std::shared_ptr<NodeControl*> self_ = std::make_shared<NodeControl*>(this);
    Host& host_;
    NodeRecord record_;
    LoadRunner& loads_;
    std::function<void()> stop_;
    std::unique_ptr<ControlServer> server_;
    std::optional<NodeFaults> faults_;  // Absent: they are not allowed.
    struct PendingPing {
        ClientId client;
        std::string name;
    };
    std::map<stack::RequestId, PendingPing> pings_;  // At most one a client.
    struct PendingAnswer {
        ClientId client;
        std::string name;
        base::TimePoint asked;
        bool is_for_ping = false;  // The lookup precedes a ping.
    };
    std::map<delivery::MessageSequence, PendingAnswer> deliveries_;  // Likewise.
    std::map<fabric::QueryId, PendingAnswer> queries_;               // Likewise.
    std::map<ClientId, std::unique_ptr<TopicSurvey>> surveys_;       // Likewise.
    std::unique_ptr<EventClients> event_clients_;
};

}  // namespace grapevine::io
