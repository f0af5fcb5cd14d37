#pragma once

// Manages node processes: it starts, stops, kills, pauses (*wedges*) and restarts them, and reports each change.
//
// Rules
//  1. A child never outlives the supervisor, however that ends (child_process.hpp).
//  2. Each child has its own process group, so Ctrl-C reaches only the supervisor, which signals each child once. A
//     second signal would make a node exit without a goodbye.
//  3. Children get no configuration file, and no MESH_* variables except those of the log. Only NodeSpec and Seeds
//     configure them.
//  4. stderr goes to <data dir>/node.log.
//  5. At most kChildrenMax children run. The last kEndedMax that have ended are remembered, with their logs.
//  6. SIGSTOP and SIGCONT from elsewhere change a child's state as if they had been requested here.
//  7. A child that was ended on request (Intent) stays down until it is restarted on request.

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "platform/loop/runtime.hpp"
#include "platform/process/child_signals.hpp"
#include "tools/supervisor/child_process.hpp"
#include "tools/supervisor/requests/supervisor_request.hpp"

namespace grapevine::apps {

struct ChildId {
    std::uint32_t value = 0;
    friend auto operator<=>(const ChildId&, const ChildId&) = default;
};

struct NodeSpec {
    std::string mesh;
    std::string type;
    Budgets budgets{};
    std::string bind = "127.0.0.1:0";
    std::filesystem::path data_dir;
    std::string authority{};                       // The public id of a closed mesh's authority.
    std::vector<std::filesystem::path> tickets{};  // The node's member ticket and its visitor tickets.
    bool allow_faults = false;                     // Passed on as the node's setting.
    bool serves_relay = false;
    std::string keep{};      // The pattern of events that the node keeps.
    std::string observer{};  // The id of a node that may observe it.
};

// The tickets through which a node joins its mesh, and a gateway joins the fabric. They change on restart, as ports do.
struct Seeds {
    std::vector<std::string> mesh;
    std::vector<std::string> fabric;
    std::vector<std::string> relays{};  // URLs.
};

// waiting: has no process yet. wedged: its process is stopped (SIGSTOP) and shows no sign of life.
enum class ChildState : std::uint8_t { waiting, starting, ready, wedged, stopping, ended };

// The last action requested for a child. It holds until the child restarts.
enum class Intent : std::uint8_t { none, stop, kill, restart };

struct Child {
    ChildId id;
    NodeSpec spec;
    ChildState state = ChildState::waiting;
    Intent intent = Intent::none;
    int pid = 0;              // Of its present or last process.
    base::TimePoint started;  // When that process started.
    base::TimePoint ended;    // Valid once it has ended.
    std::uint32_t restarts = 0;
    std::string name;  // This and the next two come from the ready line, and are kept after the end.
    std::string endpoint_id;
    std::string ticket;
    int wait_status = 0;  // From waitpid(), once it has ended.
    std::string trouble;  // Why it ended without a process; replaces wait_status.

    [[nodiscard]] bool alive() const { return state != ChildState::ended; }
    [[nodiscard]] bool asked_to_end() const { return intent == Intent::stop || intent == Intent::kill; }
};

// A waiting child is also reported as "starting".
std::string_view name(ChildState state);
std::string_view name(Intent intent);
// The child's name, or "mesh1.broker-2" until it reports one.
std::string label(const Child& child);
// How a child ended: "killed on request, signal 9 (Killed)".
std::string describe_end(const Child& child);

// The scope of find_child(), which matches a name, id, label or unique MESH.TYPE. With `any`, live children take
// precedence over ended ones.
enum class Among : std::uint8_t { alive, any };

// Errors: invalid if several match (listing them); not_found if none does, or with Among::alive if the child has ended
// (saying when and how).
base::Result<const Child*> find_child(const std::vector<const Child*>& children, std::string_view name, Among among,
                                      base::TimePoint now);

class Supervisor {
public:
    static constexpr std::size_t kEndedMax = 256;

    // waits: a child was added or is due to restart, and needs start().
    enum class Event : std::uint8_t { waits, started, ready, stopping, wedged, resumed, ended };
    using Listener = std::function<void(const Child&, Event)>;
    using LogListener = std::function<void(const Child&, std::string_view text)>;

    // `programs`: the folder with the node types' programs and the grapevine command. `listener` may call back in.
    Supervisor(io::Runtime& runtime, std::filesystem::path programs, Listener listener);
    // Kills and reaps whatever still runs.
    ~Supervisor();
    Supervisor(const Supervisor&) = delete;
    Supervisor& operator=(const Supervisor&) = delete;

    // Error: exhausted.
    base::Result<ChildId> add(NodeSpec spec);
    // Starts a waiting child. If the program is missing, or the data directory or process cannot be created, the child
    // is reported as ended asynchronously.
    void start(ChildId id, const Seeds& seeds);
    // Admits a waiting child to its closed mesh.
    void admit(ChildId id, std::string authority, std::vector<std::filesystem::path> tickets);
    // Ends a waiting child.
    void give_up(ChildId id, std::string trouble);

    // SIGTERM, then SIGKILL after ChildProcess::kStopGrace. A waiting one ends at once.
    void stop(ChildId id);
    void kill(ChildId id);
    // Stops the child if it runs. It then waits to be started again, with the same data directory and key.
    void restart(ChildId id);
    // Makes an ended child wait to be started again, as after restart().
    void come_again(ChildId id);
    // Send SIGSTOP and SIGCONT. Errors: busy while the child starts, and invalid in other unsuitable states.
    base::Status wedge(ChildId id);
    base::Status resume(ChildId id);
    // Return the errors of wedge() and resume() without acting.
    [[nodiscard]] static base::Status can_wedge(const Child& child);
    [[nodiscard]] static base::Status can_resume(const Child& child);
    // Stops all children, and calls `done` once the last has been reaped.
    void stop_all(std::function<void()> done);

    // `listener` gets the children's log output as it arrives.
    void on_log(LogListener listener) { log_listener_ = std::move(listener); }

    [[nodiscard]] const Child* find(ChildId id) const;
    [[nodiscard]] std::vector<const Child*> children() const;
    // How many more can be added.
    [[nodiscard]] std::size_t room() const;

private:
    struct Entry;

    Entry* entry(ChildId id);
    base::Status launch(Entry& entry, const Seeds& seeds);
    void end_without_process(Entry& entry, std::string trouble);
    void begin_end(Entry& entry, Intent intent);
    void on_ready_line(ChildId id, std::string_view line);
    void on_exit(ChildId id, int wait_status);
    void look_for_stopped();
    void forget_old();
    [[nodiscard]] std::vector<std::string> command_of(const NodeSpec& spec, const Seeds& seeds) const;
    void finish_if_all_ended();

    io::Runtime& runtime_;
    std::filesystem::path programs_;
    Listener listener_;
    LogListener log_listener_;
    std::map<ChildId, std::unique_ptr<Entry>> entries_;
    std::function<void()> all_ended_;
    std::uint32_t next_id_ = 1;
    io::ChildSignals signals_;
};

}  // namespace grapevine::apps
