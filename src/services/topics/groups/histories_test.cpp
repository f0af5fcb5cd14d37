// Random histories of a consumer group. Each event is acknowledged or becomes a dead letter, and is first done in the
// order of its topic. Without faults none is done twice, and no member is warned.
// GRAPEVINE_SEEDS=FIRST..LAST runs other seeds than the usual.

#include <deque>

#include <gtest/gtest.h>

#include "services/topics/groups/groups_testing.hpp"
#include "services/topics/wire/group_records.hpp"

namespace grapevine::services::topics {
namespace {

using namespace std::chrono_literals;

class GroupHistory {
public:
    using Lie = std::function<void(wire::LogFrame&)>;
    // `lie` plants a fault in what the keepers send. Half of the seeds have no other faults. In half of the others, all
    // keepers but the first drop their patterns and take them up again.
    explicit GroupHistory(std::uint64_t seed, const Lie& lie = {})
        : world_(seed),
          rng_(world_.rng),
          has_faults_(seed % 2 == 0),
          changes_keepers_(seed % 4 == 0),
          keepers_(1 + rng_.index(3)) {
        world_.latency = rng_.between(1ms, rng_.chance(0.3) ? 200ms : 10ms);
        world_.disk_time = rng_.chance(0.3) ? 300ms : 3ms;
        world_.window = rng_.chance(0.3) ? 2048 : 65536;
        for (std::size_t i = 0, size = keepers_ + 2 + rng_.index(3); i < size; ++i) {
            World::Node& node = world_.add({true, i < keepers_ ? wire::Patterns{"a/**"} : wire::Patterns()});
            if (i < keepers_) node.lie = lie;
            node.listener = [this](const Report& report) {
                if (const auto* stored = std::get_if<Acknowledged>(&report); stored != nullptr && !stored->error)
                    for (const std::uint64_t token : stored->tokens)
                        events_[token].is_owed = true;
            };
            Worker& worker = workers_.emplace_back(world_, node);
            worker.work = [this](const Worker::Job& job) { return work(job); };
            worker.on_done = [this](const Worker::Job& job) { on_done(job); };
        }
        for (std::size_t i = 0; i < world_.size(); ++i)
            world_.start(world_.node(i));
        world_.run_for(2s);
    }

    // Returns the first finding, or an empty text.
    std::string run() {
        for (int step = 0; step < 80; ++step) {
            act(workers_[rng_.index(workers_.size())]);
            world_.run_for(rng_.between({}, rng_.chance(0.05) ? 60s : rng_.chance(0.4) ? 2s : 5ms));
        }
        heal();
        world_.run_for(20min);
        read_dead_letters();
        for (std::size_t i = 0; i < events_.size(); ++i) {
            const Published& event = events_[i];
            if (event.is_owed && event.done == 0 && !event.is_dead) find("is lost", i);
            if (!has_faults_ && event.is_dead != event.is_poison) find("is wrongly dead, or not", i);
            if (!has_faults_ && event.done > 1) find("is done twice", i);
            if (event.done > 0 && event.was_overtaken && !event.is_dead && !may_be_late(event))
                find("is out of order", i);
        }
        for (std::size_t i = 0; i < keepers_; ++i)
            if (finding_.empty() && world_.node(i).troubles.contains("groups left"))
                finding_ = "a former keeper has not handed over its group";
        for (const Worker& worker : workers_)
            if (finding_.empty() && !has_faults_) finding_ = worker.note;
        return finding_;
    }

private:
    struct Published {
        std::size_t node = 0;
        std::string topic;
        wire::Position position;
        bool is_poison = false, is_owed = false, is_dead = false, was_overtaken = false;
        std::size_t done = 0;
    };

    void find(const std::string& what, std::size_t event) {
        if (finding_.empty()) finding_ = "event " + std::to_string(event) + ' ' + what;
    }

    // An event comes late if it turns up after its gap.
    bool may_be_late(const Published& event) {
        const auto covers = [&](const Gap& gap) {
            return gap.log.publisher == world_.node(event.node).key.id() && gap.span.from <= event.position &&
                   event.position < gap.span.to;
        };
        const auto was_told = [&](const Worker& worker) { return std::ranges::any_of(worker.gaps, covers); };
        return has_faults_ && std::ranges::any_of(workers_, was_told);
    }

    Worker::Result work(const Worker::Job& job) {
        const bool hangs = has_faults_ && rng_.chance(0.01), fails = has_faults_ && rng_.chance(0.03);
        ++running_;
        const base::Duration longest = rng_.chance(0.03) ? 19s : rng_.chance(0.1) ? 500ms : 1ms;  // Within ack_wait.
        const base::Duration time = hangs ? 40s : rng_.between({}, longest);
        world_.after(time, [this] { --running_; });
        return {time, !fails && !events_.at(std::stoul(job.payload)).is_poison};
    }

    void on_done(const Worker::Job& job) {
        const std::size_t number = std::stoul(job.payload);
        if (events_[number].done++ > 0) return;
        for (std::size_t i = 0; i < number; ++i) {
            Published& earlier = events_[i];
            if (earlier.is_owed && earlier.done == 0 && earlier.node == events_[number].node &&
                earlier.topic == job.topic)
                earlier.was_overtaken = true;
        }
    }

    void join(Worker& worker) { worker.join({"g", "a/**", {}, static_cast<std::uint32_t>(1 + rng_.index(3)), 20s, 3}); }

    void act(Worker& worker) {
        World::Node& node = worker.node();
        const std::uint64_t roll = rng_.below(has_faults_ ? 100 : 70);
        if (!node.engine) return world_.start(node);
        if (roll < 50) return publish(node);
        if (roll < 70)
            return !worker.is_member() ? join(worker) : has_faults_ || running_ == 0 ? worker.leave() : void();
        if (roll < 76 && changes_keepers_ && node.index > 0 && node.index < keepers_)
            node.config.keep = node.config.keep.empty() ? wire::Patterns{"a/**"} : wire::Patterns();
        if (roll < 78) return world_.crash(node);
        if (roll < 81) return void(world_.leave(node));
        if (roll < 92) {
            const std::size_t other = rng_.index(world_.size());
            return world_.set_cut(node.index, other, !world_.is_cut(node.index, other));
        }
        if (roll < 95) return void(node.is_disk_full = !node.is_disk_full);
        if (roll < 97) return rewind(node);
        world_.crash(node);
        std::erase_if(node.disk.files, [](const auto& file) { return file.first.starts_with("events.state.groups"); });
    }

    void rewind(World::Node& node) {
        const wire::ManageGroups request{wire::GroupAction::rewind, "a/**", "g"};
        (void)node.engine->inquire({request, world_.node(rng_.index(keepers_)).key.id(), [](const GroupReport&) {}});
        world_.settle(node);
    }

    void publish(World::Node& node) {
        for (std::size_t left = 1 + rng_.index(rng_.chance(0.2) ? 30 : 3); left > 0; --left) {
            const std::string topic = "a/" + std::to_string(rng_.index(4));
            const std::string payload = std::to_string(events_.size()) + std::string(rng_.chance(0.05) ? 3000 : 1, ' ');
            const auto position =
                node.engine->publish(topic, {}, base::as_bytes(payload), AckRequest{events_.size(), 0});
            if (!position) break;
            events_.push_back({node.index, topic, *position, rng_.chance(0.02)});
            if (rng_.chance(0.3)) world_.settle(node);
        }
        world_.settle(node);
    }

    void heal() {
        for (std::size_t a = 0; a < world_.size(); ++a) {
            world_.node(a).is_disk_full = false;
            if (!world_.node(a).engine) world_.start(world_.node(a));
            for (std::size_t b = 0; b < a; ++b)
                world_.set_cut(a, b, false);
        }
        world_.run_for(5s);
        if (!workers_.back().is_member() || !workers_.back().fatal.empty()) join(workers_.back());
    }

    void read_dead_letters() {
        World::Node& node = world_.node(0);
        const SubscriptionId id = *node.engine->subscribe({"a/dead-letters/g"}, wire::ReaderRole::subscriber);
        for (int round = 0; round < 30; ++round, world_.settle(node), world_.run_for(1s))
            while (const auto item = node.engine->next(id))
                if (const auto* event = std::get_if<Event>(&*item))
                    events_.at(std::stoul(base::to_text(event->content.payload))).is_dead = true;
    }

    World world_;
    base::Rng& rng_;
    bool has_faults_, changes_keepers_;
    std::size_t keepers_, running_ = 0;
    std::deque<Worker> workers_;
    std::vector<Published> events_;
    std::string finding_;
};

TEST(GroupHistories, EachEventIsSettled) {
    const auto [first, last] = seeds_to_run(100);
    for (std::uint64_t seed = first; seed <= last; ++seed)
        EXPECT_EQ(GroupHistory(seed).run(), "") << "GRAPEVINE_SEEDS=" << seed << ".." << seed;
}

// A keeper that takes over is still copying the events that were not settled, while a new one is published.
TEST(GroupHistories, UnsettledEventsComeBeforeNewOnes) {
    EXPECT_EQ(GroupHistory(3150).run(), "");
}

std::string first_finding(const GroupHistory::Lie& lie, std::uint64_t first_seed) {
    std::string finding;
    for (std::uint64_t seed = first_seed; seed < 60 && finding.empty(); seed += 2)
        finding = GroupHistory(seed, lie).run();
    return finding;
}

TEST(GroupHistories, CatchAKeeperThatSharesMoreProgressThanThereIs) {
    const auto lie = [](wire::LogFrame& frame) {
        auto* part = std::get_if<wire::GroupStatePart>(&frame);
        auto update = wire::decode_group_update(part != nullptr ? part->bytes : base::Bytes());
        if (!update) return;
        for (auto& [log, cursor] : update->record.cursor.logs)
            if (const wire::Position end = cursor.done.end(); end.epoch != 0)
                cursor.done.add({end, {end.epoch, end.offset + 5}, end.epoch});
        part->bytes = wire::encode(*update);
    };
    const std::string finding = first_finding(lie, 2);
    EXPECT_TRUE(finding.ends_with("is lost") || finding.ends_with("is out of order")) << finding;
}

TEST(GroupHistories, CatchAKeeperThatRepeatsAnEvent) {
    const auto lie = [](wire::LogFrame& frame) {
        if (auto* event = std::get_if<wire::GroupEvent>(&frame); event != nullptr && event->position.offset % 50 == 49)
            event->payload = base::to_bytes("0");
    };
    EXPECT_NE(first_finding(lie, 1).find("twice"), std::string::npos);
}

}  // namespace
}  // namespace grapevine::services::topics
