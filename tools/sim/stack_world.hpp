#pragma once

// Simulates whole nodes: stack::Stack with real QUIC and TLS, connected by datagrams. Each machine has one UDP socket
// without GRO, so each datagram is lost or delayed by itself. If nobody listens at an address, the sender's socket
// reports it as unreachable, as on Linux.
//
// A node starts from its Installation (host_process.hpp), with the code that ships. There may be NATs and firewalls
// between the machines (middleboxes.hpp). A node must find a relay, reach it and be admitted before it can use it. It
// notices the end of that connection after kRelayClosedNotice, or after kRelaySilentNotice if nothing tells it.

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "host/stack/stack.hpp"
#include "tools/sim/host_process.hpp"
#include "tools/sim/hostile_peer.hpp"
#include "tools/sim/middleboxes.hpp"
#include "tools/sim/virtual_world.hpp"

namespace grapevine::sim {

// What one node did in one instant of virtual time.
struct Effort {
    base::TimePoint at;
    std::size_t turns = 0;
    std::size_t events = 0;     // Reported to its application.
    std::size_t datagrams = 0;  // Sent.
};
// Exceeding this indicates a feedback loop and fails the run. The maximum seen in 20,000 workloads was a tenth of it. A
// resumed node also takes one turn per packet in its socket buffer.
inline constexpr Effort kEffortMax{{}, 2000 + kSocketBufferMax, 20'000, 20'000};

inline constexpr base::Duration kRelayClosedNotice = std::chrono::milliseconds(100);
inline constexpr base::Duration kRelaySilentNotice = std::chrono::seconds(20);  // As src/net/relay/README.md says.

class StackWorld final : public World {
public:
    StackWorld(const NetworkConfig& network, std::uint64_t seed)
        : World(network, seed),
          middleboxes_(seed, [this](const base::SocketAddr& addr) { return listener_at(addr); }) {}

    base::Status broadcast(std::size_t node, const base::SwarmId& swarm, base::ByteView content) override;
    [[nodiscard]] std::vector<node::DirectoryRow> directory(std::size_t node) const override;
    [[nodiscard]] std::vector<node::NamedCounter> named_counters(std::size_t node) const override;
    // Includes the node's first configured relay, or the relay that it serves.
    [[nodiscard]] wire::EndpointAddr addr(std::size_t node) const override;
    // Add NATs and relays before starting nodes.
    [[nodiscard]] Middleboxes& middleboxes() { return middleboxes_; }
    void set_relay(std::size_t relay, RelayState state);
    // Direct access to the node's stack.
    [[nodiscard]] stack::Stack& stack(std::size_t node) { return processes_[node]->stack; }
    [[nodiscard]] const HostProcess& process(std::size_t node) const { return *processes_[node]; }
    [[nodiscard]] telemetry::HealthBoard& health(std::size_t node) { return processes_[node]->health; }
    [[nodiscard]] Installation& installed(std::size_t node) { return installations_[node]; }
    // Call after using a stack directly.
    void turn(std::size_t node);
    // `change` may modify each process's configuration before the process is created.
    void on_configure(std::function<void(std::size_t node, stack::Config&)> change) { configure_ = std::move(change); }
    // `listener` receives all events that nodes report to their applications. It may call that node's stack.
    void on_event(std::function<void(std::size_t node, const stack::Event&)> listener) {
        listen_ = std::move(listener);
    }
    // Creates and starts a machine that runs a HostilePeer, and returns its number. `campaign` must outlive the
    // process. From then on, ledger alarms about uninvited connections are expected and do not fail the run.
    std::size_t add_hostile(Campaign& campaign, const base::SocketAddr& address);
    // Null if the machine is honest or off. Call turn() after using the peer.
    [[nodiscard]] HostilePeer* hostile(std::size_t node);
    [[nodiscard]] bool is_hostile(const base::EndpointId& id) const;
    // Bytes that a machine has sent to the third party of any campaign.
    [[nodiscard]] std::uint64_t reflected(std::size_t node) const;
    // The most that any node did in one instant.
    [[nodiscard]] const Effort& hardest() const { return hardest_; }

protected:
    void boot(std::size_t node) override;
    void destroy(std::size_t node) override;
    void say_goodbye(std::size_t node) override;
    void tell_address(std::size_t node) override;
    void take(std::size_t node, Packet& packet) override;
    void take_deadline(std::size_t node) override;
    [[nodiscard]] std::optional<base::TimePoint> deadline(std::size_t node) const override;
    bool let_in(Packet& packet) override;
    void nobody_there(const Packet& packet) override;
    void take_own(OwnEvent& event) override;

private:
    // Sends pending packets, then reports events. Runs after each batch of inputs.
    void settle(std::size_t node);
    void send_batch(std::size_t node, const quic::Transmit& batch);
    void lose(std::size_t node, std::size_t bytes);
    // The machine that has this address with the port open (stack::Stack::side_ports).
    [[nodiscard]] std::optional<std::size_t> listener_at(const base::SocketAddr& addr) const;
    // Runs `task` after `delay`, followed by a turn, unless the process has ended.
    void later(base::Duration delay, std::size_t node, HostTask task);
    void weigh(std::size_t node, std::size_t events, std::size_t datagrams);

    // stack_world_hosts.cpp
    [[nodiscard]] base::Result<stack::NetworkState> load_config(std::size_t node, stack::Config& config);
    void on_stack_event(std::size_t node, stack::Event& event);
    void run_disk(std::size_t node);

    // stack_world_relays.cpp
    [[nodiscard]] std::vector<wire::RelayUrl> named_relays(std::size_t node) const;
    void follow_relay_plan(std::size_t node);
    RelayConnection& relay_connection(std::size_t node, const wire::RelayUrl& url);
    void connect_relay(std::size_t node, const wire::RelayUrl& url);
    void on_relay_connected(std::size_t node, const wire::RelayUrl& url, std::size_t host);
    void retry_relay(std::size_t node, const wire::RelayUrl& url);
    [[nodiscard]] std::optional<std::size_t> admitting_relay(std::size_t node, const wire::RelayUrl& url) const;
    [[nodiscard]] RelayState relay_state(std::size_t node, std::size_t host) const;
    [[nodiscard]] std::size_t path_version(std::size_t node, std::size_t host) const;
    [[nodiscard]] bool works(std::size_t node, const RelayConnection& connection) const;
    void check_relay(std::size_t node, const wire::RelayUrl& url);
    void tell_clients_of(std::size_t host);
    void send_relayed(std::size_t node, const wire::RelayUrl& url, const base::EndpointId& peer, base::Bytes payload);
    [[nodiscard]] std::optional<base::SocketAddr> relayed_source(std::size_t node, const Packet& packet);

    struct RelayClient {
        std::size_t node = 0;
        wire::RelayUrl url;
    };
    // Returns null if this key has no working connection.
    [[nodiscard]] const RelayClient* relay_client(std::size_t host, const base::EndpointId& key) const;

    Middleboxes middleboxes_;
    std::map<std::size_t, Installation> installations_;
    std::vector<std::unique_ptr<HostProcess>> processes_;
    // By the relay's host and the client's key, and then by RelayConnection::number.
    std::map<std::pair<std::size_t, base::EndpointId>, std::map<std::uint64_t, RelayClient>> relay_clients_;
    std::uint64_t relay_connections_ = 0;
    struct Hostile {
        Campaign* campaign = nullptr;
        std::unique_ptr<HostilePeer> process;
    };
    std::map<std::size_t, Hostile> hostiles_;
    std::set<base::SocketAddr> third_parties_;  // Addresses without ports.
    std::map<std::size_t, std::uint64_t> reflected_;
    std::vector<Effort> efforts_;
    Effort hardest_;
    std::function<void(std::size_t, stack::Config&)> configure_;
    std::function<void(std::size_t, const stack::Event&)> listen_;
};

}  // namespace grapevine::sim
