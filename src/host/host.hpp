#pragma once

// Runs one stack::Stack on real UDP sockets in a Runtime.
//
// A turn has two parts. The urgent part reads the sockets, feeds the stack, sends the data that it forwards, and
// reports its events. The deferred part runs when the loop has nothing more to read, at most Runtime::kQuietMax later.
// It runs the timers, sends acknowledgements and announcements, and arms one timer. So a message is forwarded before it
// is acknowledged, and several turns share one deferred part. An echo (net/quic/echoes.hpp) is answered as it is read,
// without a turn.
//
// Call touch() after calling the stack from outside. All touches in one turn of the runtime cause one turn of the host.
//
// Timers may run late by an eighth of their duration, at most kTimerSlack. So nearby deadlines share a wake-up, while
// short pacing timers stay exact. Their lateness is reported to all stacks of the loop (loop_share.hpp).

#include <deque>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/ed25519.hpp"
#include "base/result.hpp"
#include "base/rng.hpp"
#include "base/socket_addr.hpp"
#include "host/faults/faulty_network.hpp"
#include "host/loop_share.hpp"
#include "host/net/port_mapping.hpp"
#include "host/relay/node_relays.hpp"
#include "host/stack/mesh_health.hpp"
#include "host/stack/stack.hpp"
#include "host/stack/stack_view.hpp"
#include "host/telemetry/leak_watch.hpp"
#include "host/telemetry/node_telemetry.hpp"
#include "net/wire/dns_addr.hpp"
#include "platform/loop/task.hpp"
#include "platform/net/interfaces.hpp"
#include "platform/net/send_health.hpp"
#include "platform/net/side_sockets.hpp"
#include "platform/net/udp_socket.hpp"
#include "services/management/permissions.hpp"
#include "telemetry/health.hpp"
#include "telemetry/ledger.hpp"
#include "telemetry/steps.hpp"

namespace grapevine::services::forward {
class Forwarder;
}
namespace grapevine::services::management {
class ControlTunnels;
}

namespace grapevine::host {

class EventDriver;
class ForwardPort;  // NOLINT(*-virtual-class-destructor): it is final.

struct HostConfig {
    stack::Config stack;
    // Addresses to listen on, at most kSocketsMax. If empty: 0.0.0.0:0, and [::]:0 if the machine has IPv6.
    std::vector<base::SocketAddr> bind;
    // The addresses of this node's previous incarnation. If `bind` specifies no port and the old one is free, it is
    // reused, so that tickets stay valid.
    std::vector<base::SocketAddr> former;
    // Announced in place of the addresses that this machine has (announced_addrs.hpp); port 0: the bound one.
    std::vector<base::SocketAddr> advertise;
    // Announced beside the addresses, so that peers find this node after it has moved. Port 0: the bound one.
    std::optional<wire::DnsAddr> dns_name;
    base::Duration drain{};  // How long forwarded connections may go on after leave().
    // The nearest of these becomes the home relay. If empty, a node behind a NAT picks a relay that its mesh uses.
    std::vector<wire::RelayUrl> relays;
    RelayLinksConfig relay;
    bool serve_relay = false;          // Whether to run a relay for other nodes.
    bool dumbpipe = false;             // Set by speak_dumbpipe() (forward_port.hpp).
    std::filesystem::path events_dir;  // Holds the event logs, if `stack.topics` stores them on disk.
    services::management::Policy management;
    // Outlives the host; null: nothing is recorded.
    NodeTelemetry* telemetry = nullptr;
    // The startup trace to which the host adds its steps, or null. Used only in start().
    telemetry::Steps* boot = nullptr;
};

class HostListener {
public:
    virtual ~HostListener() = default;
    // Called during a turn of the host. May call the stack, but must not destroy the host.
    virtual void on_event(stack::Event& event) = 0;  // May move data out of `event`.
    // A health issue began, persists or ended. It has already been logged. The rules of on_event() apply.
    virtual void on_health(const telemetry::HealthNews& /*news*/) {}
    // Host::addrs() may have changed. The rules of on_event() apply.
    virtual void on_moved() {}
};

class Host {
public:
    static constexpr std::size_t kSocketsMax = 8;
    static constexpr base::Duration kTimerSlack = base::Duration(std::chrono::milliseconds(2));
    static constexpr int kRoundsMax = 16;                 // Rounds of writing and reporting per turn, for fairness.
    static constexpr std::size_t kRoundEventsMax = 1024;  // Reported in one round.
    static constexpr base::Duration kLagShown = base::Duration(std::chrono::minutes(1));

    // Binds and starts the stack. `runtime` and `listener` outlive the host.
    static base::Result<std::unique_ptr<Host>> start(io::Runtime& runtime, const HostConfig& config,
                                                     const base::SecretKey& key, HostListener& listener);
    ~Host();
    Host(const Host&) = delete;
    Host& operator=(const Host&) = delete;

    [[nodiscard]] stack::Stack& stack() { return *stack_; }
    [[nodiscard]] const stack::Stack& stack() const { return *stack_; }
    [[nodiscard]] stack::StackView& view() const { return *view_; }
    void touch();
    // Lets forwarded connections finish for at most drain(), then calls stack().leave() and removes the port mapping. A
    // Left event follows.
    void leave();
    [[nodiscard]] base::Duration drain() const { return drain_; }

    [[nodiscard]] io::Runtime& runtime() { return runtime_; }
    [[nodiscard]] base::TimePoint now() const { return runtime_.now(); }
    // The announced addresses (announced_addrs.hpp), best first.
    [[nodiscard]] const std::vector<base::SocketAddr>& addrs() const { return announced_; }
    // Mesh nodes only: the budgets and last measured usage. The digest may carry an older value.
    [[nodiscard]] const std::optional<wire::Load>& load() const { return load_; }
    // The sockets' bound addresses, to be passed as HostConfig::former after a restart.
    [[nodiscard]] std::vector<base::SocketAddr> bound() const;
    // Counters of the sockets and the loop ("udp.datagrams_sent", "loop.turns"), then those of the stack.
    [[nodiscard]] std::vector<stack::NamedCounter> named_counters() const;
    // Like named_counters(), without the stack's counters.
    [[nodiscard]] std::vector<stack::NamedCounter> own_counters() const;
    [[nodiscard]] telemetry::Ledger& ledger() { return ledger_; }
    [[nodiscard]] const LeakWatch& leak_watch() const { return leak_watch_; }
    // This node's health issues. I/O code may raise and clear them at any time on the loop's thread. The host logs the
    // changes and notifies its listener.
    [[nodiscard]] telemetry::HealthBoard& health() { return health_; }
    [[nodiscard]] const telemetry::HealthBoard& health() const { return health_; }
    // Brings the issues up to date. Turns do that too, but a node without neighbours has few of them.
    void review_health();
    // Mesh nodes only.
    [[nodiscard]] services::forward::Forwarder& forwarder() const;
    [[nodiscard]] services::management::ControlTunnels& control_tunnels() const;
    [[nodiscard]] NodeTelemetry& node_telemetry() const { return *telemetry_; }
    [[nodiscard]] EventDriver& events() const { return *events_; }  // Mesh nodes only.
    [[nodiscard]] const NodeRelays& relays() const { return *relays_; }
    // The router's port mapping, if any. One is requested when peers see this node behind a NAT.
    [[nodiscard]] const std::optional<PortMapped>& port_mapped() const;
    [[nodiscard]] std::string port_mapping_why_not() const;
    // Fault injection (faults/node_faults.hpp), implemented in faults/host_faults.cpp.
    void begin_fault(PacketFaults::Id id, const PacketRule& rule);
    void end_fault(PacketFaults::Id id);
    [[nodiscard]] const PacketFaultCounters& fault_counters() const { return fault_counters_; }
    // Moves all sockets to new ports, or none on failure. Existing connections see a NAT rebinding, and the new ports
    // are announced.
    base::Status shift_ports();
    [[nodiscard]] bool serves_relay() const { return relays_->serves(); }
    void set_relay_fault(RelayFault fault) { relays_->set_fault(fault); }
    // Whether this node has joined its mesh.
    [[nodiscard]] stack::JoinState join_state() const { return mesh_health_.join_state(*stack_); }

private:
    struct Socket {
        std::unique_ptr<io::UdpSocket> udp;
        io::FdWatch watch{};
    };

    Host(io::Runtime& runtime, const HostConfig& config, HostListener& listener);
    base::Status create_endpoint(const HostConfig& config, const base::SecretKey& key);
    base::Status watch_sockets(telemetry::Steps* boot);
    void begin(const HostConfig& config);
    void serve_relay();
    void open_event_logs();
    base::Status open_sockets(const HostConfig& config);
    base::Status open_default_sockets(const HostConfig& config);
    // Reuses the previous port, if there is one and `addr` specifies none.
    base::Status open_socket(const base::SocketAddr& addr, const HostConfig& config);
    base::Status bind_socket(const base::SocketAddr& addr);
    enum class SocketRole : std::uint8_t { own, side };
    void on_readable(io::UdpSocket& socket, SocketRole role);
    void turn();
    void finish_turn();
    std::optional<stack::Event> next_event();
    bool report_events();
    bool report_health();
    void arm();
    void take(const quic::ReceivedDatagram& datagram);
    void sample_load();
    void judge_lag();
    void send(const quic::Transmit& batch);
    void transmit(quic::Transmit batch);
    Socket* socket_for(const quic::Transmit& batch);
    void open_side_sockets();
    void await_writable(Socket& socket);
    void find_addrs();
    [[nodiscard]] std::vector<base::SocketAddr> relay_addrs() const;
    void on_addrs_changed();
    void announce();
    void map_port();

    io::Runtime& runtime_;
    LoopShare::Ref share_;
    HostListener& listener_;
    NodeTelemetry* telemetry_;
    std::optional<wire::Load> load_;  // Mesh nodes only.
    base::Duration load_interval_{};
    telemetry::Ledger ledger_;
    LeakWatch leak_watch_;
    telemetry::HealthBoard health_;  // A change schedules a turn.
    stack::MeshHealth mesh_health_;
    io::SendHealth send_health_;
    base::Rng rng_;
    std::vector<Socket> sockets_;
    io::SideSockets side_sockets_;
    std::vector<base::SocketAddr> advertise_;
    std::vector<base::SocketAddr> announced_;
    std::vector<base::SocketAddr> sources_;  // See announced_addrs.hpp.
    std::unique_ptr<stack::Stack> stack_;
    std::unique_ptr<NodeRelays> relays_;
    std::unique_ptr<stack::StackView> view_;
    std::unique_ptr<ForwardPort> forwarding_;
    std::unique_ptr<EventDriver> events_;
    std::deque<stack::Event> early_events_;  // From before the event logs were open.
    PacketFaultCounters fault_counters_;
    std::unique_ptr<FaultyNetwork> faults_;  // Null unless faults are being injected.
    std::unique_ptr<PortMapping> port_mapping_;
    bool is_leaving_ = false;
    bool owes_left_ = false;  // The stack's Left event has not reached the listener yet.
    std::unique_ptr<io::InterfaceWatch> interfaces_;
    base::TimePoint load_due_{};
    base::Duration drain_;
    io::Task relay_retry_;
    io::Task turn_task_;
    io::Task finish_task_;
    io::Task timer_;
    base::TimePoint timer_when_{};
    bool in_turn_ = false;
    std::uint64_t turns_ = 0;
    std::uint64_t unroutable_ = 0;
    std::uint64_t relayed_sources_ = 0;      // Datagrams whose source is in the range reserved for relayed peers.
    std::optional<base::TimePoint> lagged_;  // End of the slow turn reported on the health board.
    bool is_overloaded_ = false;
};

}  // namespace grapevine::host
