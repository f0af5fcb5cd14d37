#pragma once

// The internals of an Endpoint: a host, the application's protocols and swarm listeners, and for a Node its MeshPart.
// Connections and streams are looked up by id, so a call that comes too late finds nothing instead of another
// connection.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <grapevine/endpoint.hpp>
#include <grapevine/loop.hpp>

#include "api/cpp/convert.hpp"
#include "api/cpp/user_code.hpp"
#include "base/ed25519.hpp"
#include "host/host.hpp"
#include "host/stack/stack_types.hpp"
#include "host/telemetry/node_telemetry.hpp"
#include "platform/loop/task.hpp"

namespace grapevine {

// Receives every event of the stack before the application does.
class EventTap {
public:
    virtual ~EventTap() = default;
    virtual void on_event(stack::Event& event) = 0;
    virtual void on_health(const telemetry::HealthNews& news) = 0;
    virtual void on_moved() = 0;
    // The endpoint is about to say goodbye.
    virtual void on_leaving() = 0;
};

class Endpoint::Impl final : public host::HostListener {
public:
    // Timeouts for leaving (excluding a hand-over) and for the final telemetry export. Together they fit in the 2 s
    // that shutdown() promises.
    static constexpr base::Duration kLeaveLimit = base::Duration(std::chrono::milliseconds(1450));
    static constexpr base::Duration kExportLimit = base::Duration(std::chrono::milliseconds(500));

    static base::Result<std::unique_ptr<Impl>> start(io::Runtime& runtime, const host::HostConfig& config,
                                                     const base::SecretKey& key);

    void on_event(stack::Event& event) override;
    void on_health(const telemetry::HealthNews& news) override;
    void on_moved() override;

    host::Host& host() { return *host_; }
    stack::Stack& stack() { return host_->stack(); }
    io::Runtime& runtime() const { return runtime_; }
    base::TimePoint now() const { return runtime_.now(); }
    // Returns a call's result, and has the host process any work that the call gave the stack.
    template <typename T>
    Result<T> touched(base::Result<T>&& done) {
        host_->touch();
        return std::move(done);
    }

    // Sets the Endpoint that connections refer to. Called once, right after construction.
    void set_self(Endpoint* self) { self_ = self; }
    void set_tap(std::unique_ptr<EventTap> tap) { tap_ = std::move(tap); }
    EventTap* tap() { return tap_.get(); }
    // Must be the telemetry that the host was started with.
    void set_telemetry(std::unique_ptr<host::NodeTelemetry> telemetry) { telemetry_ = std::move(telemetry); }

    Status serve(std::string_view alpn, Protocol& protocol);
    Result<Connection> connect(std::string_view ticket, std::string_view alpn, Protocol& protocol);
    void pause(quic::ConnectionRef connection, quic::StreamRef stream);
    void resume(quic::ConnectionRef connection, quic::StreamRef stream);
    Status join(std::string_view swarm, const std::vector<std::string>& tickets, SwarmListener& listener);
    void leave(std::string_view swarm);
    void shutdown(std::function<void()> done);

private:
    using StreamKey = std::pair<quic::ConnectionRef, quic::StreamRef>;

    Impl(io::Runtime& runtime, std::vector<std::string> alpns) : runtime_(runtime), alpns_(std::move(alpns)) {}

    void on_swarm_flow(const stack::SwarmFlow& flow);
    void on_app_event(const quic::Event& event);
    void on_connected(const quic::Connected& event);
    void on_data(const quic::StreamData& event);
    void on_closed(const quic::Closed& event);
    void forget_stream(const StreamKey& key) { paused_.erase(key); }
    Protocol* protocol_of(quic::ConnectionRef connection) const;
    Connection value_of(quic::ConnectionRef connection) const { return {self_, connection.value}; }
    Stream value_of(quic::ConnectionRef connection, quic::StreamRef stream) const {
        return {value_of(connection), stream.value};
    }
    SwarmListener* listener_of(const base::SwarmId& swarm) const;
    // Calls a listener or a protocol, if there is one.
    template <typename Listener, typename Call>
    void tell(Listener* listener, std::string_view callback, Call&& call) {
        if (listener != nullptr) run_user_code(runtime_, callback, [&] { call(*listener); });
    }
    void finish_leaving();
    void finish_shutdown();

    io::Runtime& runtime_;
    std::vector<std::string> alpns_;
    Endpoint* self_ = nullptr;
    std::unique_ptr<host::NodeTelemetry> telemetry_;
    std::unique_ptr<host::Host> host_;
    std::unique_ptr<EventTap> tap_;  // Destroyed before the host, which it uses.
    std::map<std::string, Protocol*, std::less<>> served_;
    std::map<quic::ConnectionRef, Protocol*> connections_;
    std::map<StreamKey, std::size_t> paused_;  // Bytes received but not yet credited to the peer.
    std::map<base::SwarmId, SwarmListener*> swarms_;
    telemetry::OpenSpan stopping_;
    bool left_ = false;
    std::vector<std::function<void()>> shutdown_done_;
    io::Task shutdown_task_;
};

}  // namespace grapevine
