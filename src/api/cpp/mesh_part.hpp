#pragma once

// The parts that a Node has in addition to an Endpoint: its data directory, its control socket, its entry in the
// registry of running nodes, its event listener, and its pending pings.

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <grapevine/node.hpp>

#include "api/cpp/endpoint_impl.hpp"
#include "api/cpp/node_gate.hpp"
#include "api/cpp/producer.hpp"
#include "api/cpp/program_admission.hpp"
#include "api/cpp/user_code.hpp"
#include "host/control/node_control.hpp"
#include "host/control/node_registry.hpp"
#include "host/discovery/discovery.hpp"
#include "host/files/data_dir.hpp"
#include "host/files/directory_files.hpp"
#include "host/stack/state/saved_state.hpp"
#include "platform/loop/task.hpp"
#include "platform/loop/upkeep.hpp"
#include "services/admission/admission_health.hpp"
#include "services/forward/forward_rules.hpp"

namespace grapevine {

class MeshPart final : public EventTap, private host::LoadRunner {
public:
    using PingDone = std::function<void(Result<std::chrono::nanoseconds>)>;

    MeshPart(host::Host& host, const NodeOptions& options, std::optional<host::DataDir> data_dir);
    ~MeshPart() override;

    // Registers the node on this machine, and recreates its files if they are removed. Failures, such as a full disk,
    // are reported to health ("not_published") and retried while the node keeps running. Does nothing without a data
    // directory.
    void publish();
    void on_event(stack::Event& event) override;
    void on_leaving() override;
    // Starts the discovery mechanisms enabled in `config`.
    void start_discovery(const base::SecretKey& key, const host::DiscoveryConfig& config) {
        discovery_.emplace(host_, key, config);
    }
    void renew_at(const std::filesystem::path& principal_dir) { renewal_.emplace(host_, principal_dir); }
    // Call only if the node has a data directory.
    void save_state(const stack::AdmissionSettings& settings, const stack::NetworkState& loaded);

    // mesh_health.cpp
    void on_health(const telemetry::HealthNews& news) override;
    void on_moved() override;

    // The application's callbacks. Empty ones are skipped.
    struct Listeners {
        std::function<void(const NodeEvent&)> on_event;
        std::function<void(const IssueEvent&)> on_issue;
        std::function<void(const WatchEvent&)> on_watch;
        std::function<void()> on_publish_room;
        std::function<void()> on_stop_request;
    };
    [[nodiscard]] Listeners& listeners() { return listeners_; }
    [[nodiscard]] const std::string& mesh() const { return mesh_; }
    // Called once, right after the node is created. Load tests run on this node.
    void set_node(Node& node) {
        node_ = &node;
        gate_->set_node(node);
    }
    // Owned here, and by handles and answerers, which may outlive the node.
    [[nodiscard]] const std::shared_ptr<NodeGate>& gate() const { return gate_; }
    [[nodiscard]] io::Runtime& runtime() const { return host_.runtime(); }
    [[nodiscard]] host::NodeControl& control();
    void ping(std::string_view name, PingDone done);

    // mesh_delivery.cpp
    using DeliveryDone = std::function<void(const Delivery&)>;
    // If the message opens a stream, `listener` is notified once the message is acknowledged.
    Result<MessageId> submit(delivery::Submission submission, DeliveryDone done,
                             std::unique_ptr<StreamListener> listener = {});
    void cancel(const MessageId& message);
    Status serve(const std::string& name, Handler handler, const ServiceOptions& options);

    // mesh_events.cpp
    [[nodiscard]] host::EventDriver& events() const { return host_.events(); }
    [[nodiscard]] std::weak_ptr<MeshPart*> weak() const { return self_; }
    void await_publish_room();

    // mesh_streams.cpp
    Status serve_streams(const std::string& name, StreamHandler handler, const std::vector<std::string>& allow);
    // Returns the parsed rules. An address that cannot be bound is not an error here.
    base::Result<services::forward::ForwardRules> set_forwarding(const ForwardingOptions& options);
    Result<std::size_t> write(const ByteStream& stream, std::span<const std::uint8_t> data, node::Last last);
    void pause(const ByteStream& stream);
    void resume(const ByteStream& stream);
    void reset(const ByteStream& stream, std::uint32_t code);

private:
    // Calls a callback of the application, if it was given.
    template <typename Callback, typename... Arguments>
    void tell(std::string_view name, const Callback& callback, Arguments&&... arguments) {
        if (callback) run_user_code(host_.runtime(), name, [&] { callback(std::forward<Arguments>(arguments)...); });
    }
    host::NodeRecord make_record() const;
    void refresh_record();
    base::Status write_records();
    void stay_published();
    void check_disk();
    void save(const stack::Event& event);
    void schedule_saving();
    void finish_ping(const stack::PingDone& event);
    void request_stop();
    void finish_delivery(delivery::Finished& finished);
    void handle(delivery::Handle& handle);
    Status serve(const std::string& name, const delivery::Service& service);
    void stop_serving_if_unused(const std::string& name);
    delivery::Answered answer(delivery::HandleId handle, Answer given);
    [[nodiscard]] Caller caller_of(const base::EndpointId& peer);
    // The answer sent when a handler throws. An exception's text may contain secrets, so it goes only into the log.
    static Answer failure();
    Result<std::vector<std::string>> access_rule(const std::string& name, const std::vector<std::string>& allow);
    // Returns the answer for a caller that the handler's rule refuses.
    std::optional<Answer> refusal_for(const base::EndpointId& peer, std::vector<std::string>& allowed);
    void open(const stack::ByteStreamRef& ref, std::unique_ptr<StreamListener> listener);
    void take_stream(const delivery::Handle& handle);
    void on_stream_event(const stack::ByteStreamEvent& event);
    struct OpenStream {
        std::unique_ptr<StreamListener> listener;
        std::optional<std::size_t> paused;  // Bytes received while paused, not yet credited to the peer.
    };
    OpenStream* find(const ByteStream& stream);
    [[nodiscard]] ByteStream value_of(const stack::ByteStreamRef& ref) const;
    static stack::ByteStreamRef ref_of(const ByteStream& stream);
    // mesh_watching.cpp
    void take_watch(const stack::WatchReport& report);
    void take_fabric(const stack::FabricReport& report);
    // mesh_loads.cpp
    void start_load(const services::Call& call, const services::Reply& reply) override;
    void stop_load(host::ClientId client) override;

    host::Host& host_;
    std::string mesh_;
    bool allows_faults_, has_group_access_;
    std::uint64_t started_unix_ms_;
    std::optional<host::DataDir> data_dir_;
    io::Task saving_;
    std::optional<stack::StateWriter> state_;
    std::optional<host::Discovery> discovery_;
    std::optional<ProgramRenewal> renewal_;
    std::optional<host::DirectoryFiles> files_;  // Set if there is a data directory.
    services::AdmissionHealth admission_health_;
    host::NodeRecord record_;
    std::vector<base::SocketAddr> published_at_;  // The record's addresses.
    bool is_registered_ = false;
    std::unique_ptr<host::NodeControl> control_;  // Made on first use.
    std::optional<io::Upkeep> upkeep_;
    Node* node_ = nullptr;
    std::map<host::ClientId, std::unique_ptr<Producer>> loads_;  // At most one a client.
    Listeners listeners_;
    bool awaits_publish_room_ = false;
    std::map<stack::RequestId, PingDone> pings_;
    struct Submitted {
        DeliveryDone done;
        std::unique_ptr<StreamListener> listener;  // Set if the message opens a stream.
    };
    std::map<delivery::MessageSequence, Submitted> deliveries_;  // Bounded by the outbox's capacity.
    delivery::Incarnation incarnation_;                          // Known once the first message is submitted.
    template <typename Function>
    struct Guarded {
        Function handler;
        std::vector<std::string> allowed;
    };
    std::map<std::string, Guarded<Handler>, std::less<>> handlers_;
    std::map<std::string, Guarded<StreamHandler>, std::less<>> stream_handlers_;
    std::map<stack::ByteStreamRef, OpenStream> streams_;  // Bounded by the stack's limit on streams.
    std::shared_ptr<NodeGate> gate_;                      // Owned here and by handles and answerers.
    std::shared_ptr<MeshPart*> self_;  // Owned here and, weakly, by answerers and streams, which may outlive the node.
};

// The endpoint must be a node.
inline MeshPart& mesh_of(Endpoint::Impl& impl) {
    return static_cast<MeshPart&>(*impl.tap());
}

}  // namespace grapevine
