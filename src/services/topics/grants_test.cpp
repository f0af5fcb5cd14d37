// A publisher whose grant changes: what readers of last events are told, and random histories with keepers that crash.

#include "services/topics/engine_testing.hpp"

namespace grapevine::services::topics {
namespace {

using namespace std::chrono_literals;

class WithdrawnGrant : public EngineTest {
protected:
    void grant(World::Node& publisher, std::string pattern) {
        world_.crash(publisher);
        publisher.ticket = std::move(pattern);
        world_.start(publisher);
        world_.run_for(2s);
    }
    // The keepers get "old" and "other", and leave out "new". Then the publisher goes for good.
    void leave_out_an_event(const std::vector<World::Node*>& keepers) {
        World::Node& publisher = start();
        publish(publisher, {"old"}, "acme/a");
        world_.run_for(5s);
        for (World::Node* keeper : keepers)
            world_.crash(*keeper);
        publish(publisher, {"new"}, "acme/a");
        publish(publisher, {"other"}, "acme/b");
        grant(publisher, "acme/b");
        for (World::Node* keeper : keepers)
            world_.start(*keeper);
        world_.run_for(20s);
        retire(publisher);
    }
    Lines last_events(std::string pattern) {
        World::Node& reader = start();
        return read(reader, resume(reader, wire::Cursor::from_last(std::move(pattern))));
    }
};

TEST_F(WithdrawnGrant, IsAGapForReadersOfThatTopicsLastEvent) {
    leave_out_an_event({&start_keeper()});
    EXPECT_EQ(last_events("acme/a"), (Lines{"missing 1..2", "old", "caught up"}));
    EXPECT_EQ(last_events("acme/b"), (Lines{"other", "caught up"}));
}

TEST_F(WithdrawnGrant, StaysAGapWhenTheKeepersHaveAskedEachOther) {
    const std::vector keepers{&start_keeper(), &start_keeper()};
    leave_out_an_event(keepers);
    for (World::Node* keeper : keepers) {
        world_.crash(*keeper);
        world_.start(*keeper);
        world_.run_for(20s);
    }
    EXPECT_EQ(last_events("acme/a"), (Lines{"missing 1..2", "old", "caught up"}));
}

TEST_F(WithdrawnGrant, StaysAGapBesideARetainedEvent) {
    leave_out_an_event({&start({.has_disk = true, .keep = {"**"}, .retention_age = 1h, .keep_last = {"acme/a"}})});
    world_.run_for(2h);
    EXPECT_EQ(last_events("acme/a"), (Lines{"missing 1..2", "old", "caught up"}));
}

TEST_F(WithdrawnGrant, OfManyTopicsIsMadeUpForInOneVisit) {
    World::Node &keeper = start_keeper(), &publisher = start();
    world_.crash(keeper);
    for (int i = 0; i < 300; ++i) {
        publish(publisher, {"x"}, "acme/" + std::to_string(i));
        grant(publisher, i < 299 ? "**" : "acme/0");
    }
    world_.start(keeper);
    world_.run_for(1min);
    publisher.ticket = "**";
    publish(publisher, {"y"}, "acme/0");
    world_.run_for(10s);
    retire(publisher);
    EXPECT_EQ(last_events("acme/**").size(), 301U);
}

class GrantHistory {
public:
    explicit GrantHistory(std::uint64_t seed) : world_(seed), publisher_(world_.add({true})) {
        for (std::size_t left = 1 + world_.rng.index(2); left > 0; --left)
            world_.add({.has_disk = true, .keep = {"**"}}).disk_listener = [this](const DiskOp& op) { note_write(op); };
        for (std::size_t i = 0; i < world_.size(); ++i)
            world_.start(world_.node(i));
    }

    // Returns the events that no keeper has ever stored, although all are granted in the end.
    std::set<std::string> run() {
        for (int step = 0; step < 60; ++step) {
            world_.run_for(world_.rng.between(3s, world_.rng.chance(0.2) ? 3min : 10s));
            act(world_.node(world_.rng.index(world_.size())));
        }
        world_.run_for(3s);
        for (std::size_t i = 1; i < world_.size(); ++i)
            if (!world_.node(i).engine) world_.start(world_.node(i));
        grant("**");
        world_.run_for(2min);
        EXPECT_EQ(publisher_.engine->hand_over().uncopied(), 0U);
        return unstored_;
    }

private:
    void act(World::Node& node) {
        static constexpr std::array<std::string_view, 4> kPatterns{"acme/a", "acme/b", "acme/c", "**"};
        if (!node.engine) return world_.start(node);
        if (world_.rng.chance(0.25)) return world_.crash(node);
        if (!publisher_.engine) return;
        const std::string pattern(kPatterns[world_.rng.index(kPatterns.size())]);
        if (pattern == "**" || world_.rng.chance(0.2)) return grant(pattern);
        const std::string payload = "<" + std::to_string(++published_) + ">";
        const auto position = publisher_.engine->publish(pattern, {}, base::as_bytes(payload), {});
        ASSERT_TRUE(position) << position.error().message;
        unstored_.insert(payload);
        world_.settle(publisher_);
    }

    void grant(std::string pattern) {
        if (publisher_.engine) world_.crash(publisher_);
        publisher_.ticket = std::move(pattern);
        world_.start(publisher_);
    }

    void note_write(const DiskOp& op) {
        std::erase_if(unstored_, [&](const std::string& payload) {
            return base::as_text(op.data).find(payload) != std::string_view::npos;
        });
    }

    World world_;
    World::Node& publisher_;
    std::set<std::string> unstored_;
    std::uint64_t published_ = 1000;
};

TEST(GrantHistories, EachEventReachesAKeeperOnceItIsGranted) {
    const auto [first, last] = seeds_to_run(100);
    for (std::uint64_t seed = first; seed <= last; ++seed)
        EXPECT_EQ(GrantHistory(seed).run(), std::set<std::string>()) << "GRAPEVINE_SEEDS=" << seed << ".." << seed;
}

}  // namespace
}  // namespace grapevine::services::topics
