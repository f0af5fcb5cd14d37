#pragma once

// The internals of run_scenario(): the timeline of steps (runner.cpp), the applications' traffic (runner_traffic.cpp),
// and the final checks (verdict.cpp).

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tools/sim/runner.hpp"
#include "tools/sim/stack_world.hpp"

namespace grapevine::sim {

class Runner {
public:
    Runner(const Scenario& scenario, std::uint64_t seed, const TraceSink& trace);
    RunFigures run();

private:
    using Injection = std::function<void()>;
    struct Usage {
        std::uint32_t starts = 0;
        NodeCounters counters;
    };

    // A request whose outcome an application is waiting for.
    struct Asked {
        std::size_t to = 0;
        std::uint32_t from_start = 0, to_start = 0;  // A restart of either node loses the request.
        bool acknowledged = false;
    };
    using AskedKey = std::pair<std::size_t, delivery::MessageSequence>;

    void plan();
    void place_middleboxes();
    void plan_steps();
    void at(base::TimePoint when, Injection injection) { timeline_.emplace(when, std::move(injection)); }
    void after(base::Duration delay, Injection injection) { at(world_->now() + delay, std::move(injection)); }
    std::size_t add_node();
    void start(std::size_t node, Change change);

    void act(const CrashStep& step, std::size_t repetition);
    void act(const RestartStep& step, std::size_t repetition);
    void act(const LeaveStep& step, std::size_t repetition);
    void act(const PauseStep& step, std::size_t repetition);
    void act(const PartitionStep& step, std::size_t repetition);
    void act(const HealStep& step, std::size_t repetition);
    void act(const LossStep& step, std::size_t repetition);
    void act(const BlockStep& step, std::size_t repetition);
    void act(const SlowStep& step, std::size_t repetition);
    void act(const BroadcastStep& step, std::size_t repetition);
    void act(const JoinStep& step, std::size_t repetition);
    void act(const MoveStep& step, std::size_t repetition);
    void act(const RouterStep& step, std::size_t repetition);
    void act(const RelayStep& step, std::size_t repetition);
    void act(const UdpStep& step, std::size_t repetition);
    // runner_traffic.cpp
    void act(const RequestStep& step, std::size_t repetition);
    void act(const PublishStep& step, std::size_t repetition);
    void hear(std::size_t node, const stack::Event& event);
    void request(std::size_t from, std::size_t to, base::Duration within);
    void end_request(const AskedKey& key);
    void end_subscription(std::size_t node, services::topics::SubscriptionId id, std::size_t author);
    [[nodiscard]] bool is_same_incarnation(std::size_t node, std::uint32_t start) const;
    [[nodiscard]] std::vector<std::size_t> choose(const Targets& targets, std::size_t repetition);
    [[nodiscard]] std::vector<std::size_t> running() const;
    template <typename Action>
    [[nodiscard]] bool has_step() const {
        return std::any_of(scenario_.steps.begin(), scenario_.steps.end(),
                           [](const Step& step) { return std::holds_alternative<Action>(step.action); });
    }

    // verdict.cpp
    void begin_measuring();
    void measure();
    void collect();
    void judge_end();
    void judge_directories();
    void judge_directory(std::size_t node);
    void judge_overlay();
    void judge_ledger(std::size_t node);
    void judge_expectations();
    void judge_times(std::string_view what, const Times& times, const std::optional<base::Duration>& limit);
    void judge_number(std::string_view what, double value, const std::optional<double>& limit);
    void fail(std::string line) { figures_.failures.push_back(std::move(line)); }

    const Scenario& scenario_;
    std::unique_ptr<World> world_;
    StackWorld* stacks_ = nullptr;  // Points to world_ in Mode::stack.
    Observer observer_;
    std::multimap<base::TimePoint, Injection> timeline_;
    std::vector<base::SwarmId> swarms_;  // By mesh.
    std::vector<Usage> usage_;
    std::vector<std::uint32_t> starts_;  // By node.
    base::TimePoint measured_since_{};
    std::uint64_t messages_ = 0;
    std::map<AskedKey, Asked> asked_;
    RunFigures figures_;
};

}  // namespace grapevine::sim
