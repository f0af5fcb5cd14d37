#pragma once

// The internals of a workload: the nodes, the pending operations of their applications, and the tasks that their events
// cause. The operations are in workload_delivery.cpp, workload_mesh.cpp, workload_links.cpp, workload_faults.cpp,
// workload_middleboxes.cpp and workload_attacks.cpp.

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
#include "sim/stack_world.hpp"
#include "sim/workload.hpp"
#include "sim/workload_judge.hpp"
#include "sim/workload_operations.hpp"
#include "sim/world_faults.hpp"
#include "wire/event_batch.hpp"

namespace grapevine::sim {

inline constexpr std::string_view kWorkloadAlpn = "workload/1";

// One end of a stream of bytes: what it has to say and what it must hear, both patterns.
struct Pipe {
    std::uint64_t says = 0, hears = 0;
    std::size_t say_size = 0, hear_size = 0;
    std::size_t said = 0, heard = 0;
    bool finished_saying = false, finished_hearing = false;
    bool cut = false;  // Reset or stopped by either side: nothing more is expected of it.
    [[nodiscard]] bool is_whole() const { return finished_saying && finished_hearing; }
};

// What the application of one incarnation has under way.
struct App {
    std::map<stack::ByteStreamRef, Pipe> streams;
    std::map<std::pair<quic::ConnectionRef, quic::StreamRef>, Pipe> flows;
    std::map<quic::ConnectionRef, base::EndpointId> connections;
    std::map<base::TopicId, std::set<std::uint64_t>> topics;  // And what was heard there.
    std::optional<services::topics::SubscriptionId> subscription;
    std::map<base::EndpointId, wire::Position> heard;  // The last event of each publisher.
    std::vector<delivery::MessageSequence> messages;
    std::set<std::string> services;
    std::uint64_t handed = 0;  // Messages that its handlers were given.
};

struct Member {
    std::string mesh;
    std::string type;
    bool is_fixed = false;  // Keeps its address: where the others begin to look.
    std::uint32_t lives = 0;
    std::uint64_t serial = 0;  // Of its ticket.
    node::KnownPeers disk;     // What its next incarnation begins with.
    bool is_disk_full = false;
    bool paused = false;
    bool lacks_udp = false;  // Its network lets nothing through but to relays.
    App app;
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
    WorkloadJudge& judge() { return judge_; }
    stack::Stack& stack(std::size_t node) { return world_.stack(node); }
    App& app(std::size_t node) { return members_[node].app; }
    Member& member(std::size_t node) { return members_[node]; }
    [[nodiscard]] std::size_t size() const { return members_.size(); }
    [[nodiscard]] NodeRun life(std::size_t node) const { return {node, members_[node].lives}; }
    [[nodiscard]] base::TimePoint now() const { return world_.now(); }
    [[nodiscard]] bool is_running(std::size_t node) const { return world_.power(node) == Power::running; }
    [[nodiscard]] std::vector<std::string> meshes() const;
    // Whether it takes part: it runs, and is not about to leave.
    [[nodiscard]] bool is_active(std::size_t node) const {
        return is_running(node) && !judge_.awaits(Promise::goodbye, life(node), 0);
    }
    // Of a node's own process, unless that has ended by then; without a node, of the world.
    void later(base::Duration delay, std::size_t node, std::function<void()> task);
    void later(base::Duration delay, std::function<void()> task);

    void start(std::size_t node);
    void crash(std::size_t node, Host host);
    void leave(std::size_t node);
    // `targets`: as WorldFaults has them.
    void hurt(const chaos::Fault& fault, std::vector<std::size_t> targets, base::Duration length);
    // On the mesh of `node`. False: one that lasts until the end is under way, and so would this one.
    bool assault(std::size_t node, const Assault& how, base::Rng& rng);
    void renew_ticket(std::size_t node);
    std::uint64_t new_serial() { return ++serials_; }
    // Signed by the authority of the closed mesh.
    [[nodiscard]] base::Bytes ticket_of(const base::EndpointId& id, std::uint64_t serial, wire::AdmissionUse use) const;
    [[nodiscard]] base::Bytes revocations(std::uint64_t serial);
    [[nodiscard]] const base::EndpointId& authority() const { return authority_.id(); }

    // A name that somebody has, or nobody.
    std::string random_name(std::size_t asker, base::Rng& rng);
    base::TopicId random_topic(base::Rng& rng) const;
    // A number that no other content has.
    std::uint64_t new_content() { return ++contents_ << 20U; }
    base::Result<wire::Position> publish(std::size_t node, std::size_t size);
    // Begins a subscription to all that the workload publishes, in place of the one before.
    void subscribe(std::size_t node);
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
    void keep_files(std::size_t node);
    void turn_links();
    // workload_middleboxes.cpp
    void place_middleboxes();
    void repair_middleboxes();
    void configure(std::size_t node, stack::Config& config);
    void perform(const WorkloadStep& step);
    void run_to(base::TimePoint end);
    [[nodiscard]] bool run_until(const std::function<bool()>& condition, base::Duration limit);

    // workload_app.cpp: what the applications do about what they hear.
    void hear(std::size_t node, const stack::Event& event);
    void hear(std::size_t node, const stack::DeliveryReport& report);
    void hear(std::size_t node, const stack::ByteStreamEvent& event);
    void take_events(std::size_t node);
    void hear(std::size_t node, const node::TopicReceived& received);
    void hear(std::size_t node, const quic::Event& event);
    void handle(std::size_t node, const delivery::Handle& handle);
    void answer(std::size_t node, const delivery::Handle& handle, delivery::Disposition verdict);
    void on_flow(std::size_t node, const quic::StreamData& data);
    void greet(std::size_t node, const quic::Connected& connected);

    // workload_attacks.cpp
    void keep_attacking(std::size_t machine, base::Duration every);
    void end_short_attacks();
    void check_siege();
    void check_reflection();

    // workload_calm.cpp
    void calm();
    [[nodiscard]] bool is_healed(std::string* why);
    [[nodiscard]] std::string wrong_in_directory(std::size_t node);
    [[nodiscard]] std::string wrong_in_overlay();
    std::uint64_t request(std::size_t node, const std::string& name, base::Duration deadline);
    void wait_for(const std::vector<std::pair<NodeRun, std::uint64_t>>& asked, base::Duration limit);
    void check_service();
    void check_lost_acknowledgements();
    void check_events();
    void check_watch();
    void end_all();

    WorkloadOptions options_;
    WorkloadHooks hooks_;
    base::Rng rng_;
    std::deque<Campaign> campaigns_;  // Their peers live in the world.
    StackWorld world_;
    WorkloadJudge judge_;
    base::SecretKey authority_;
    std::vector<Member> members_;
    WorldFaults faults_;
    std::priority_queue<Task, std::vector<Task>, std::greater<>> tasks_;
    std::uint64_t order_ = 0;
    std::uint64_t serials_ = 0;
    std::uint64_t contents_ = 0;
    std::vector<wire::RevokedTicket> revoked_;
    std::map<std::pair<base::EndpointId, wire::Position>, std::pair<std::uint64_t, std::size_t>> published_;
    std::size_t doing_ = 0;
    bool is_calm_ = false;
    std::set<std::size_t> besiegers_;  // Machines that attack until the end.
    bool is_siege_watched_ = false;    // Nothing but they is at work.
    WorkloadReport report_;
};

// Mixes the words of an id into one number.
std::uint64_t mix(std::uint64_t a, std::uint64_t b);
std::uint64_t word_of(const base::EndpointId& id);

}  // namespace grapevine::sim
