#pragma once

// Simulates whole nodes: stack::Stack with real QUIC and TLS, connected by datagrams. Each machine has one UDP socket
// without GRO, so each datagram is lost or delayed by itself. If nobody listens at an address, the sender's socket
// reports it as unreachable, as on Linux.
//
// There may be NATs, firewalls and relays between the machines (middleboxes.hpp). Every node uses the relays. If there
// are two, nodes with even numbers have the first as their home. When a home relay fails, its nodes move to the other
// after kRelayClosedNotice, or after kRelaySilentNotice if it does not close its connections.

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "sim/hostile_peer.hpp"
#include "sim/middleboxes.hpp"
#include "sim/virtual_world.hpp"
#include "stack/stack.hpp"

namespace grapevine::sim {

// What one node did in one instant of virtual time.
struct Effort {
    base::TimePoint at;
    std::size_t turns = 0;
    std::size_t events = 0;     // Reported to its application.
    std::size_t datagrams = 0;  // Sent.
};
// More than this is a fault of the run: some input feeds itself. The most that 20,000 workloads did was a tenth of it.
// A node that was paused also takes a turn for each packet in its socket buffer.
inline constexpr Effort kEffortMax{{}, 2000 + kSocketBufferMax, 20'000, 20'000};

inline constexpr base::Duration kRelayClosedNotice = std::chrono::milliseconds(100);
inline constexpr base::Duration kRelaySilentNotice = std::chrono::seconds(20);  // As src/relay/README.md says.

class StackWorld final : public World {
public:
    StackWorld(const NetworkConfig& network, std::uint64_t seed)
        : World(network, seed),
          middleboxes_(seed, [this](const base::SocketAddr& addr) { return listener_at(addr); }) {}

    base::Status broadcast(std::size_t node, const base::TopicId& topic, base::ByteView content) override;
    [[nodiscard]] std::vector<node::DirectoryRow> directory(std::size_t node) const override;
    [[nodiscard]] std::vector<node::NamedCounter> named_counters(std::size_t node) const override;
    // With the home relay, if there is one.
    [[nodiscard]] wire::EndpointAddr addr(std::size_t node) const override;
    // NATs and relays are added before nodes start.
    [[nodiscard]] Middleboxes& middleboxes() { return middleboxes_; }
    void set_relay(std::size_t relay, RelayState state);
    // For what only a whole node can do.
    [[nodiscard]] stack::Stack& stack(std::size_t node) { return *stacks_[node]; }
    // To be called after calls on a stack from outside.
    void turn(std::size_t node);
    // May change the configuration of each process before that is made.
    void on_configure(std::function<void(std::size_t node, stack::Config&)> change) { configure_ = std::move(change); }
    // Hears everything that a node reports to its application. It makes no calls on the stack.
    void on_event(std::function<void(std::size_t node, const stack::Event&)> listener) {
        listen_ = std::move(listener);
    }
    // Makes and starts a machine that runs a HostilePeer instead of a node, and gives its number. The campaign outlives
    // the process. From then on a ledger's alarm about uninvited connections is true, and no fault.
    std::size_t add_hostile(Campaign& campaign, const base::SocketAddr& address);
    // Null: the machine is honest, or off. After calls on it, turn() is due.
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
    // After each batch of inputs: what is to be sent, then what is to be reported.
    void settle(std::size_t node);
    void send_batch(std::size_t node, const quic::Transmit& batch);
    void send_relayed(std::size_t node, const quic::Transmit& batch);
    void lose(std::size_t node, std::size_t bytes);
    // Whose machine it is, and has that port open (stack::Stack::side_ports).
    [[nodiscard]] std::optional<std::size_t> listener_at(const base::SocketAddr& addr) const;
    [[nodiscard]] std::size_t home_of(std::size_t node) const;
    void choose_home(std::size_t node);
    void weigh(std::size_t node, std::size_t events, std::size_t datagrams);

    Middleboxes middleboxes_;
    std::vector<std::unique_ptr<stack::Stack>> stacks_;
    std::map<std::size_t, std::size_t> homes_;  // Relays by node, where it is not the first choice.
    struct Hostile {
        Campaign* campaign = nullptr;
        std::unique_ptr<HostilePeer> process;
    };
    std::map<std::size_t, Hostile> hostiles_;
    std::set<base::SocketAddr> third_parties_;  // Hosts.
    std::map<std::size_t, std::uint64_t> reflected_;
    std::vector<Effort> efforts_;
    Effort hardest_;
    std::function<void(std::size_t, stack::Config&)> configure_;
    std::function<void(std::size_t, const stack::Event&)> listen_;
};

}  // namespace grapevine::sim
