#pragma once

// The internals of a workload: the nodes, the pending operations of their applications, and the tasks that their events
// cause. workload_operations_impl.hpp says where the operations are.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <queue>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ed25519.hpp"
#include "base/rng.hpp"
#include "services/topics/wire/event_batch.hpp"
#include "tools/sim/forwarded_programs.hpp"
#include "tools/sim/operator.hpp"
#include "tools/sim/stack_world.hpp"
#include "tools/sim/workload.hpp"
#include "tools/sim/workload_judge.hpp"
#include "tools/sim/workload_operations.hpp"
#include "tools/sim/world_faults.hpp"

namespace grapevine::sim {

inline constexpr std::string_view kWorkloadAlpn = "workload/1";
inline constexpr const char* kWorkloadService = "/db";
// The defaults of `init`. A run is shorter than ticket life plus grace, so no member needs a new token.
inline constexpr std::chrono::days kWorkloadTicketLife{30}, kWorkloadGrace{90}, kWorkloadDaysMax{100};

// One end of a byte stream, with the patterns that it sends and expects.
struct Pipe {
    std::uint64_t says = 0, hears = 0;
    std::size_t say_size = 0, hear_size = 0;
    std::size_t said = 0, heard = 0;
    bool finished_saying = false, finished_hearing = false;
    bool cut = false;  // Reset or stopped by either side: nothing more is expected of it.
    [[nodiscard]] bool is_whole() const { return finished_saying && finished_hearing; }
};

// The application's pending operations in one incarnation.
struct App {
    std::map<stack::ByteStreamRef, Pipe> streams;
    std::map<std::pair<quic::ConnectionRef, quic::StreamRef>, Pipe> flows;
    std::map<quic::ConnectionRef, base::EndpointId> connections;
    std::map<base::SwarmId, std::set<std::uint64_t>> swarms;  // The messages received on each swarm.
    std::optional<services::topics::SubscriptionId> subscription;
    std::optional<services::topics::SubscriptionId> consumer;  // Of its mesh's group.
    std::map<std::uint64_t, EventId> unacknowledged;           // By token.
    std::vector<delivery::MessageSequence> messages;
    std::set<std::string> services;
    std::unique_ptr<ForwardedPrograms> programs;  // Made on first use.
    // The forwarder's streams. It does not wait for the end of one that it resets.
    std::set<stack::ByteStreamRef> forwarded;
    std::uint64_t handed = 0;  // Messages that its handlers were given.
};

// A subscriber that stores its cursor with its results, and so outlives its node's process.
struct EventReader {
    wire::Cursor cursor;
    std::optional<base::TimePoint> since{};  // Absent: it reads from the start.
    std::set<EventId> got{};
    std::map<base::EndpointId, wire::Position> last{};    // By publisher.
    std::map<base::EndpointId, std::string_view> gaps{};  // The reason for the last gap, by publisher.
    std::string refusal{};                                // The error of the last attempt to subscribe.
    bool wants_last = false;
};

struct PublishedEvent {
    std::size_t node = 0;
    std::uint64_t content = 0;
    std::size_t size = 0;
    base::TimePoint at;
    bool is_acknowledged = false;
};

enum class Standing : std::uint8_t { member, uninvited, removed, retired };  // retired: off for good.

struct Member {
    std::string mesh;
    std::string type;
    bool is_fixed = false;  // Keeps its address, because it is a seed.
    std::uint32_t lives = 0;
    std::uint64_t serial = 0;  // Orders its tickets.
    Standing standing = Standing::member;
    bool has_token_mesh = false;
    bool is_issuer = false;  // An issuer is never retired: it may be the only one to know of a removal.
    bool is_keeper = false;
    bool is_leaf = false;
    bool lies = false;           // Serves forged copies of other nodes' logs.
    bool has_lost_data = false;  // Its disk was damaged or restored.
    bool was_cloned = false;
    std::optional<EventReader> reader;
    std::optional<std::vector<std::string>> allowed;  // Callers of its service, if it exposes one.
    base::TimePoint seemed_well_at;                   // When it last had no problem, or reported the one it had.
    bool paused = false;
    bool lacks_udp = false;  // Its network allows only connections to relays.
    App app;
};

// A removal or peering that an issuer has signed.
struct Decision {
    std::size_t issuer = 0;
    bool was_saved = true;  // Otherwise the command has failed.
    std::function<bool(const admission::Records&)> is_in;
    std::function<base::Status(stack::Services&, base::TimePoint)> make;
};

// How an attack is made.
struct Assault {
    const Attack* attack = nullptr;
    std::size_t keys = 1;
    std::size_t acts_per_second = 1;       // Of all keys together.
    bool has_tickets = false;              // For the closed mesh.
    std::optional<base::Duration> length;  // Absent: until the end.
};

class Workload {
public:
    Workload(const WorkloadOptions& options, const WorkloadHooks& hooks);
    WorkloadReport run();

    // --- For operations.
    StackWorld& world() { return world_; }
    Operator& owner() { return owner_; }
    [[nodiscard]] bool has(Feature feature) const { return features_.contains(feature); }
    // Delays the fault-free phase until at least `time` from now.
    void hold_faults(base::Duration time) { calm_at_ = std::max(calm_at_, now() + time); }
    // Whether the node is running and belongs to its mesh.
    [[nodiscard]] bool is_member(std::size_t node) const {
        return is_running(node) && members_[node].standing == Standing::member;
    }
    [[nodiscard]] bool is_full_member(std::size_t node) const { return is_member(node) && !members_[node].is_leaf; }
    [[nodiscard]] std::size_t first_of(const std::string& mesh) const;
    WorkloadJudge& judge() { return judge_; }
    stack::Stack& stack(std::size_t node) { return world_.stack(node); }
    App& app(std::size_t node) { return members_[node].app; }
    ForwardedPrograms& programs(std::size_t node);
    Member& member(std::size_t node) { return members_[node]; }
    [[nodiscard]] std::size_t size() const { return members_.size(); }
    [[nodiscard]] NodeRun life(std::size_t node) const { return {node, members_[node].lives}; }
    [[nodiscard]] base::TimePoint now() const { return world_.now(); }
    [[nodiscard]] bool is_running(std::size_t node) const { return world_.power(node) == Power::running; }
    [[nodiscard]] std::vector<std::string> meshes() const;
    // Whether the node is running and not about to leave.
    [[nodiscard]] bool is_active(std::size_t node) const {
        return is_running(node) && !judge_.awaits(Promise::goodbye, life(node), 0);
    }
    // Schedules a task. A task tied to a node is dropped if that node's process ends first.
    void later(base::Duration delay, std::size_t node, std::function<void()> task);
    void later(base::Duration delay, std::function<void()> task);

    void start(std::size_t node);
    void crash(std::size_t node, Host host);
    void leave(std::size_t node);
    // For `targets`, see WorldFaults::apply().
    void hurt(const chaos::Fault& fault, std::vector<std::size_t> targets, base::Duration length);
    // Attacks the mesh of `node`. Returns false if this attack and an active one would both last until the end.
    bool assault(std::size_t node, const Assault& how, base::Rng& rng);
    void renew_ticket(std::size_t node);
    // workload_members.cpp. Gives the node a token of this issuer, and starts it anew.
    base::Status admit(std::size_t node, std::size_t issuer);
    void on_peered(const std::string& mesh) { peered_.insert(mesh); }
    base::Status decide(Decision decision);
    // workload_wear.cpp
    void restart(std::size_t node, const std::function<void()>& while_off);
    void finish_restore(std::size_t node);
    void pass_days(std::chrono::days days);
    std::uint64_t new_serial() { return ++serials_; }
    // Returns a ticket signed by the closed mesh's authority.
    [[nodiscard]] base::Bytes ticket_of(const base::EndpointId& id, std::uint64_t serial, wire::AdmissionUse use) const;
    [[nodiscard]] base::Bytes revocation(std::size_t node, std::uint64_t serial) const;
    [[nodiscard]] const base::EndpointId& authority() const { return authority_.id(); }

    // A random destination name, which may not exist.
    std::string random_name(std::size_t asker, base::Rng& rng);
    base::SwarmId random_swarm(base::Rng& rng) const;
    // Returns a unique number that identifies new content.
    std::uint64_t new_content() { return ++contents_ << 20U; }
    base::Result<wire::Position> publish(std::size_t node, std::size_t size, std::uint32_t copies);
    // Subscribes to all of the workload's topics, replacing any previous reader.
    void begin_reading(std::size_t node, const wire::Cursor& from);
    // workload_groups.cpp. Joins the consumer group of the node's mesh, or leaves it.
    void toggle_consumer(std::size_t node);
    // Rewinds or deletes the group of the node's mesh. Returns false if the node refuses the request.
    bool change_group(std::size_t node, wire::GroupAction action);
    void open_pipe(std::size_t node, const stack::ByteStreamRef& stream, std::uint64_t number, bool ours);
    void say(std::size_t node, const stack::ByteStreamRef& stream);
    void say(std::size_t node, quic::ConnectionRef connection, quic::StreamRef stream);

private:
    struct Task {
        base::TimePoint at;
        std::uint64_t order = 0;
        std::optional<NodeRun> life;
        std::function<void()> run;
        friend bool operator>(const Task& a, const Task& b) { return a.at != b.at ? a.at > b.at : a.order > b.order; }
    };
    void cast();
    void pause(std::size_t node);
    void resume(std::size_t node);
    void turn_links();
    // workload_middleboxes.cpp
    void place_middleboxes();
    [[nodiscard]] std::optional<base::SocketAddr> address_of(std::size_t node);
    void repair_middleboxes();
    // workload_members.cpp
    void install(std::size_t node);
    void finish_joins();
    void repeat_lost_decisions();
    void check_names();
    void check_removed();

    // workload_wear.cpp
    void end_wear();

    // workload_events.cpp
    void resume_reading(std::size_t node);
    void hear(std::size_t node, const stack::EventReport& report);
    void take_event(std::size_t node, const services::topics::Event& event);
    [[nodiscard]] std::set<EventId> events_held(const std::string& mesh);
    [[nodiscard]] std::string missed_by(std::size_t node, const std::set<EventId>& held);
    void await_readers(const std::vector<std::size_t>& nodes, const std::string& when);
    void check_retries();
    void check_nothing_deleted();
    void check_handed_over(std::size_t node);
    [[nodiscard]] bool has_other_keeper(std::size_t node) const;
    void check_keepers();

    // workload_groups.cpp
    void consume(std::size_t node);
    // Returns false if the event is no dead letter.
    bool note_dead_letter(const services::topics::Event& event);
    void check_groups();

    // workload_health.cpp
    void watch_health();
    [[nodiscard]] std::string health_of(std::size_t node) const;
    [[nodiscard]] bool is_true(std::size_t node, const telemetry::HealthIssue& issue);
    [[nodiscard]] bool has_purged(std::size_t keeper, const EventId& event);
    [[nodiscard]] bool can_hand_over(std::size_t node);
    void check_rest();
    void check_health();

    void perform(const WorkloadStep& step);
    void run_to(base::TimePoint end);
    [[nodiscard]] bool run_until(const std::function<bool()>& condition, base::Duration limit);

    // workload_app.cpp: the applications' event handlers.
    void hear(std::size_t node, const stack::Event& event);
    void hear(std::size_t node, const stack::DeliveryReport& report);
    void hear(std::size_t node, const stack::ByteStreamEvent& event);
    void take_events(std::size_t node);
    void store_cursor(std::size_t node);
    void hear(std::size_t node, const node::SwarmReceived& received);
    void hear(std::size_t node, const quic::Event& event);
    void handle(std::size_t node, const delivery::Handle& handle);
    void answer(std::size_t node, const delivery::Handle& handle, delivery::Disposition verdict);
    [[nodiscard]] bool is_allowed(std::size_t node, const delivery::Handle& handle);
    void on_flow(std::size_t node, const quic::StreamData& data);
    void greet(std::size_t node, const quic::Connected& connected);

    // workload_attacks.cpp
    void keep_attacking(std::size_t machine, base::Duration every);
    void end_short_attacks();
    void check_siege();
    void check_reflection();

    // workload_calm.cpp
    void calm();
    void end_faults();
    [[nodiscard]] bool must_reach(std::size_t node, std::size_t other) const;
    [[nodiscard]] bool is_healed(std::string* why);
    [[nodiscard]] std::string wrong_in_directory(std::size_t node);
    [[nodiscard]] std::string wrong_in_overlay();
    std::uint64_t request(std::size_t node, const std::string& name, base::Duration deadline);
    void wait_for(const std::vector<std::pair<NodeRun, std::uint64_t>>& asked, base::Duration limit);
    void check_service();
    void check_forwarding();
    void check_lost_acknowledgements();
    void check_events();
    void check_watch();
    void end_all();

    WorkloadOptions options_;
    WorkloadHooks hooks_;
    Features features_;
    base::Rng rng_;
    std::deque<Campaign> campaigns_;  // Must outlive world_, which holds their peers.
    StackWorld world_;
    Operator owner_{world_};
    WorkloadJudge judge_;
    base::SecretKey authority_;
    std::vector<Member> members_;
    WorldFaults faults_;
    std::priority_queue<Task, std::vector<Task>, std::greater<>> tasks_;
    std::uint64_t order_ = 0;
    std::uint64_t serials_ = 0;
    std::uint64_t contents_ = 0;
    std::map<EventId, PublishedEvent> published_;
    std::map<std::string, std::map<EventId, base::TimePoint>> settled_;  // By group, with the last time.
    std::vector<Decision> decisions_;
    std::set<std::string> peered_;  // Token meshes that have peered with the other one.
    std::chrono::days days_passed_{};
    std::size_t doing_ = 0;
    base::TimePoint calm_at_;
    bool is_calm_ = false;
    std::set<std::size_t> besiegers_;  // Machines that attack until the end.
    bool is_siege_watched_ = false;    // The besiegers are the only active fault.
    WorkloadReport report_;
};

// Mixes the words of an id into one number.
std::uint64_t mix(std::uint64_t a, std::uint64_t b);
std::uint64_t word_of(const base::EndpointId& id);

}  // namespace grapevine::sim
