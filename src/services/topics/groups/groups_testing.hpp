#pragma once

// For tests: an application that works in a consumer group, and a fixture that has some.

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "services/topics/engine_testing.hpp"

namespace grapevine::services::topics {

class Worker {
public:
    struct Job {
        wire::LogId log;
        std::string topic, payload;
        std::uint64_t attempt = 0;
    };
    // How long a job takes, and whether it succeeds.
    struct Result {
        base::Duration time{};
        bool is_done = true;
    };
    // The worker must live as long as the world runs. It takes over the node's listener.
    Worker(World& world, World::Node& node) : world_(world), node_(node) {
        node.listener = [this, before = node.listener](const Report& report) {
            if (std::holds_alternative<Readable>(report)) take();
            if (before) before(report);
        };
    }

    void join(const Membership& membership) {
        leave();
        id_ = *node_.engine->join(membership);
        life_ = node_.incarnation;
        world_.settle(node_);
    }
    void leave() {
        if (!is_member()) return;
        node_.engine->unsubscribe(*std::exchange(id_, std::nullopt));
        world_.settle(node_);
    }
    [[nodiscard]] bool is_member() const { return id_ && node_.engine && node_.incarnation == life_; }
    [[nodiscard]] World::Node& node() const { return node_; }

    void take() {
        while (const auto item = is_member() && !hangs ? node_.engine->next(*id_) : std::nullopt) {
            if (const auto* event = std::get_if<Event>(&*item)) begin(*event);
            if (const auto* complaint = std::get_if<Complaint>(&*item))
                (complaint->fatal ? fatal : note) = complaint->text;
            if (std::holds_alternative<CaughtUp>(*item)) has_caught_up = true;
            if (const auto* gap = std::get_if<Gap>(&*item)) gaps.push_back(*gap);
        }
        if (node_.engine) world_.settle(node_);
    }

    std::function<Result(const Job&)> work = [](const Job&) { return Result(); };
    std::function<void(const Job&)> on_done;
    std::vector<std::string> done;
    std::string fatal, note;
    std::vector<Gap> gaps;
    bool hangs = false, has_caught_up = false;

private:
    void begin(const Event& event) {
        const Job job{*event.log, std::string(event.content.topic), base::to_text(event.content.payload),
                      event.attempt};
        const Result result = work(job);
        world_.after(result.time, [this, job, result, id = id_, life = life_, receipt = event.receipt] {
            if (!is_member() || id_ != id || life_ != life) return;
            if (result.is_done) done.push_back(job.payload);
            if (result.is_done && on_done) on_done(job);
            node_.engine->settle(*id, receipt, result.is_done ? wire::GroupOutcome::done : wire::GroupOutcome::failed,
                                 "bad");
            world_.settle(node_);
        });
    }

    World& world_;
    World::Node& node_;
    std::optional<SubscriptionId> id_;
    std::uint64_t life_ = 0;
};

class GroupsTest : public EngineTest {
protected:
    Worker& worker(const Membership& membership = {"g", "acme/**"}) {
        Worker& added = workers_.emplace_back(world_, start({}));
        added.join(membership);
        return added;
    }
    GroupReport inquire(World::Node& node, wire::ManageGroups request, const World::Node* keeper = nullptr) {
        std::optional<GroupReport> report;
        EXPECT_TRUE(node.engine->inquire({std::move(request),
                                          keeper != nullptr ? std::optional(keeper->key.id()) : std::nullopt,
                                          [&](const GroupReport& done) { report = done; }}));
        world_.settle(node);
        EXPECT_TRUE(world_.run_until([&] { return report.has_value(); }, 11s));
        return report.value_or(GroupReport());
    }
    // The keeper that has members.
    World::Node& serving() {
        for (const auto& [keeper, group] : inquire(workers_.back().node(), {{}, "**"}).groups)
            for (std::size_t i = 0; i < world_.size(); ++i)
                if (!group.members.empty() && world_.node(i).key.id() == keeper) return world_.node(i);
        ADD_FAILURE() << "nobody serves the group";
        return world_.node(0);
    }
    static Lines numbers(int count) {
        Lines lines;
        for (int i = 0; i < count; ++i)
            lines.push_back(std::to_string(i));
        return lines;
    }

    std::deque<Worker> workers_;
};

}  // namespace grapevine::services::topics
