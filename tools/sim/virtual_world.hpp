#pragma once

// The base of the simulations: nodes on separate machines, connected by a Network, in virtual time. MessageWorld drives
// node::Node with messages, and StackWorld drives stack::Stack with datagrams.
//
// Rules
//  1. The same configuration, seed and calls give the same run. The trace hash covers the time, kind, source,
//     destination and size of every event, but not the bytes of TLS.
//  2. A machine is off, running, paused or gone. While it is paused, packets wait in a bounded socket buffer. crash()
//     ends the process without a goodbye. Its kernel then reports a closed port (Host::answers), or is silent too
//     (Host::silent).
//  3. A restarted node has the same key and address, and a new Rng.
//  4. After on_deadline(now), a node's next deadline must lie after now. Breaking this kSpinsMax times in a row fails
//     the run.
//  5. Each process has a ledger, which must be zero when the process ends. Otherwise the run fails.
//  6. Work takes no time, unless the node is put on a core (cpu.hpp). Then its packets and its timer wait for its turn.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/ed25519.hpp"
#include "base/rng.hpp"
#include "base/socket_addr.hpp"
#include "kernel/directory/signed_message_pool.hpp"
#include "kernel/node/node_types.hpp"
#include "net/quic/quic_types.hpp"
#include "telemetry/ledger.hpp"
#include "telemetry/recorder.hpp"
#include "tools/sim/cpu.hpp"
#include "tools/sim/event_queue.hpp"
#include "tools/sim/network.hpp"
#include "tools/sim/parcel.hpp"

namespace grapevine::sim {

inline constexpr std::size_t kSocketBufferMax = 2048;  // Packets that wait for a paused process; more are lost.
inline constexpr std::uint32_t kSpinsMax = 16;
inline constexpr std::uint64_t kWallClockStart = 1'767'225'600'000;  // Unix milliseconds at virtual time zero.

// A node's configuration, which is the same at each start.
struct NodeSpec {
    std::optional<std::string> mesh;  // Absent: a plain endpoint.
    std::string type = "broker";
    std::vector<std::size_t> seeds;  // Seeds for both the mesh and the application's swarm.
    std::optional<base::SwarmId> swarm;
    base::Duration clock_skew{};                       // Its wall clock is this far ahead.
    std::optional<base::Duration> staleness;           // Of the mesh; absent: the default.
    std::optional<base::SocketAddr> address{};         // Absent: one in 10.0.0.0/8, by its number.
    std::optional<base::SocketAddr> second_address{};  // Of the other IP version.
    std::optional<base::SecretKey> key{};              // Absent: a new one.
};

enum class Power : std::uint8_t { off, running, paused };
enum class Host : std::uint8_t { answers, silent };

// What a node reported to its application.
using Report = std::variant<node::DirectoryChanged, node::SuspicionChanged, node::SeedRetry, node::SwarmNeighborChanged,
                            node::MeshNeighborChanged, node::SwarmReceived>;
using OnReport = std::function<void(std::size_t node, Report& report)>;

struct NodeCounters {
    std::uint64_t wakes = 0;     // Deadlines that came due.
    std::uint64_t arrivals = 0;  // Packets taken from the socket.
    std::uint64_t sent = 0, bytes_sent = 0;
};

class World {
public:
    World(const NetworkConfig& network, std::uint64_t seed);
    virtual ~World() = default;
    World(const World&) = delete;
    World& operator=(const World&) = delete;

    // Adds a powered-off machine and returns its number.
    std::size_t add(NodeSpec spec);
    void start(std::size_t node);
    void crash(std::size_t node, Host host);
    // Leaves gracefully: the process says goodbye, and exits within two seconds after its hand-over.
    void leave(std::size_t node);
    void pause(std::size_t node);
    void resume(std::size_t node);
    // add_core() returns a new core's number. Any number of nodes can share a core; nullopt takes a node off its core.
    std::size_t add_core(CoreShare share);
    void set_core(std::size_t node, std::optional<std::size_t> core);
    // Ends all processes that still run.
    void stop_all();
    void run_until(base::TimePoint end);
    // Runs until `done` returns true after an event, or until `end`. Returns whether `done` did.
    bool run_until(base::TimePoint end, const std::function<bool()>& done);

    virtual base::Status broadcast(std::size_t node, const base::SwarmId& swarm, base::ByteView content) = 0;
    // change_address() gives the machine a new address. With Notice::no the node is not told, as if its NAT had moved.
    enum class Notice : std::uint8_t { no, yes };
    void change_address(std::size_t node, Notice notice);

    // Views of a running node.
    [[nodiscard]] virtual std::vector<node::DirectoryRow> directory(std::size_t node) const = 0;
    [[nodiscard]] virtual std::vector<node::NamedCounter> named_counters(std::size_t node) const = 0;
    [[nodiscard]] std::uint64_t counter(std::size_t node, std::string_view name) const;

    [[nodiscard]] std::size_t size() const { return machines_.size(); }
    [[nodiscard]] base::TimePoint now() const { return now_; }
    [[nodiscard]] Power power(std::size_t node) const { return machines_[node].power; }
    [[nodiscard]] const NodeSpec& spec(std::size_t node) const { return machines_[node].spec; }
    [[nodiscard]] const base::EndpointId& id(std::size_t node) const { return machines_[node].key.id(); }
    [[nodiscard]] const base::SecretKey& key(std::size_t node) const { return machines_[node].key; }
    [[nodiscard]] std::vector<base::SocketAddr> sockets(std::size_t node) const;
    // The address that the node's endpoint ticket contains.
    [[nodiscard]] virtual wire::EndpointAddr addr(std::size_t node) const;
    [[nodiscard]] std::optional<std::size_t> find(const base::EndpointId& id) const;
    [[nodiscard]] const NodeCounters& counters(std::size_t node) const { return machines_[node].counters; }
    [[nodiscard]] const telemetry::Ledger& ledger(std::size_t node) const { return *machines_[node].ledger; }
    [[nodiscard]] Network& network() { return network_; }
    [[nodiscard]] const Network& network() const { return network_; }
    [[nodiscard]] base::Rng& rng() { return rng_; }
    [[nodiscard]] std::uint64_t trace_hash() const { return hash_; }
    [[nodiscard]] std::uint64_t events() const { return events_; }
    // What the nodes did wrong, one line each.
    [[nodiscard]] const std::vector<std::string>& faults() const { return faults_; }

    // Sets the node's wall clock `skew` ahead of the true time, without notifying the node.
    void set_clock(std::size_t node, base::Duration skew);

    // These return the true time, and the time on a node's clock.
    [[nodiscard]] base::WallTime wall() const;
    [[nodiscard]] base::WallTime wall(std::size_t node) const;
    // To simulate months, skip() jumps wall time forward and set_pace() runs it at a multiple of virtual time.
    void skip(std::chrono::milliseconds time) { skipped_ += time; }
    void set_pace(int pace) { pace_ = pace; }
    // Makes processes started from now on record spans, on their own wall clocks. nullopt turns recording off.
    void record(std::optional<telemetry::RecorderConfig> config) { recording_ = config; }
    // A machine's recorder, which survives restarts; null if it does not record.
    [[nodiscard]] telemetry::Recorder* recorder(std::size_t node) { return machines_[node].recorder.get(); }

    void on_report(OnReport handler) { on_report_ = std::move(handler); }
    // One readable line for each event.
    void on_trace(std::function<void(const std::string&)> sink) { trace_ = std::move(sink); }
    // Adds a line of text to the trace and to its hash.
    void note(std::string_view what);

protected:
    class Clock final : public telemetry::Clock {
    public:
        Clock(const World& world, base::Duration ahead) : skew(ahead), world_(world) {}
        [[nodiscard]] std::uint64_t unix_ns() const override;
        base::Duration skew;

    private:
        const World& world_;
    };
    struct Machine {
        NodeSpec spec;
        base::SecretKey key;
        base::SocketAddr addr;
        Power power = Power::off;
        Host host = Host::silent;
        std::uint32_t incarnation = 0;  // Counts starts.
        std::unique_ptr<telemetry::Ledger> ledger;
        std::unique_ptr<base::Rng> rng;
        std::unique_ptr<Clock> clock;
        std::unique_ptr<telemetry::Recorder> recorder;
        std::optional<base::TimePoint> wake_at;  // The current wake-up; others are stale.
        std::optional<base::TimePoint> ends_at;  // Of a leaving process.
        std::uint32_t spins = 0;
        std::vector<Packet> socket_buffer;
        NodeCounters counters;
        std::optional<std::size_t> core{};
    };

    // Create and destroy the node's process.
    virtual void boot(std::size_t node) = 0;
    virtual void destroy(std::size_t node) = 0;
    // Starts a graceful shutdown.
    virtual void say_goodbye(std::size_t node) = 0;
    virtual void tell_address(std::size_t node) = 0;
    virtual void take(std::size_t node, Packet& packet) = 0;
    virtual void take_deadline(std::size_t node) = 0;
    [[nodiscard]] virtual std::optional<base::TimePoint> deadline(std::size_t node) const = 0;
    // Lets middleboxes redirect an arriving packet. Returns false to drop it.
    virtual bool let_in(Packet& /*packet*/) { return true; }
    // Called when a packet reaches a closed port on a machine whose kernel reports that.
    virtual void nobody_there(const Packet& packet) = 0;
    // Handles any other event that the subclass has scheduled.
    virtual void take_own(OwnEvent& event) = 0;

    // Sends a packet through the network. Returns false if it was dropped.
    bool transmit(Packet packet, std::size_t bytes);
    // Like the above, with a precomputed fate.
    bool transmit(Packet packet, std::size_t bytes, const Fate& fate);
    void schedule(base::TimePoint at, OwnEvent event);
    // Arms the node's single timer. Call after every input to the node.
    void rearm(std::size_t node);
    void report(std::size_t node, Report report);
    void fault(std::string line);
    // Ends a process in whatever state.
    void end_process(std::size_t node);

    Machine& machine(std::size_t node) { return machines_[node]; }
    [[nodiscard]] const Machine& machine(std::size_t node) const { return machines_[node]; }
    [[nodiscard]] std::optional<std::size_t> at_address(const base::SocketAddr& addr) const;
    [[nodiscard]] std::optional<std::size_t> at_ip(base::SocketAddr addr) const;  // Ignores the port.
    [[nodiscard]] std::vector<wire::EndpointAddr> seed_addrs(std::size_t node) const;
    [[nodiscard]] std::optional<node::MeshConfig> mesh_config(std::size_t node);

private:
    struct Wake {
        std::size_t node = 0;
    };
    struct CoreFree {
        std::size_t core = 0;
    };
    struct RunQueue {
        Core core;
        std::deque<std::size_t> nodes;  // While there are any, one CoreFree is scheduled.
    };
    using Payload = std::variant<std::monostate, Wake, CoreFree, Packet, OwnEvent>;

    void step();
    void on_wake(std::size_t node);
    void run_deadline(std::size_t node);
    void run_waiting(std::size_t node);
    void wait_for_core(std::size_t node);
    void on_core_free(std::size_t core);
    void on_arrival(Packet& packet);
    void check_spin(std::size_t node);
    void check_ledger(std::size_t node);
    void hash(std::uint64_t word);
    void trace(std::string_view kind, std::size_t from, std::size_t to, std::size_t bytes);

    Network network_;
    base::Rng rng_;
    directory::SignedMessagePool signed_messages_;
    base::VerificationMemo verified_;  // Shared by all simulated nodes.
    base::TimePoint now_{};
    std::chrono::milliseconds skipped_{};
    int pace_ = 1;
    std::optional<telemetry::RecorderConfig> recording_;
    EventQueue<Payload> queue_;
    std::vector<Machine> machines_;
    std::vector<RunQueue> cores_;
    std::map<base::EndpointId, std::size_t> by_id_;
    std::map<base::SocketAddr, std::size_t> by_addr_;
    std::uint16_t next_port_ = 20000;
    std::uint64_t hash_ = 0x9ae16a3b2f90404fULL;
    std::uint64_t events_ = 0;
    std::vector<std::string> faults_;
    OnReport on_report_;
    std::function<void(const std::string&)> trace_;
};

}  // namespace grapevine::sim
