// Last events at a keeper whose patterns have changed, or that has missed the end of a log.

#include "services/topics/engine_testing.hpp"

namespace grapevine::services::topics {
namespace {

// The hub retains "a1" and "b1", which have expired everywhere.
class RetainedEvents : public EngineTest {
protected:
    RetainedEvents() {
        publish(publisher_, {"a1"}, "acme/a");
        publish(publisher_, {"b1"}, "acme/b");
        world_.run_for(6h);
    }
    void keep(const wire::Patterns& patterns) {
        hub_.config.keep = hub_.config.keep_last = patterns;
        restart(hub_);
    }
    Lines last_events(std::string pattern) {
        World::Node& reader = start();
        return read(reader, resume(reader, wire::Cursor::from_last(std::move(pattern))), 20s);
    }

    World::Node& hub_ = start({.has_disk = true, .keep = {"acme/**"}, .retention_age = 4h, .keep_last = {"acme/**"}});
    World::Node& publisher_ = start({.has_disk = true, .retention_age = 1h});
};

TEST_F(RetainedEvents, ComeWithAGapOnceANarrowedKeeperMayHaveLeftOutANewerOne) {
    keep({"acme/b"});
    EXPECT_EQ(last_events("acme/a"), (Lines{"a1", "caught up"}));
    publish(publisher_, {"a2"}, "acme/a");
    publish(publisher_, {"b2"}, "acme/b");
    for (int round = 0; round < 3; ++round, restart(hub_)) {
        world_.run_for(3h);
        EXPECT_EQ(last_events("acme/a"), (Lines{"missing 0..4", "a1", "caught up"}));
        EXPECT_EQ(last_events("acme/b"), (Lines{"b2", "caught up"}));
    }
    keep({"acme/**"});
    retire(publisher_);
    EXPECT_EQ(last_events("acme/a"), (Lines{"missing 0..4", "a1", "caught up"}));
}

TEST_F(RetainedEvents, ComeWithAGapIfWhatWasLeftOutExpiresAfterTheWidening) {
    keep({"acme/b"});
    publish(publisher_, {"a2"}, "acme/a");
    publish(publisher_, {"b2"}, "acme/b");
    world_.run_for(2h);
    keep({"acme/**"});
    world_.run_for(6h);
    EXPECT_EQ(last_events("acme/a"), (Lines{"missing 2..3", "a1", "caught up"}));
}

TEST_F(RetainedEvents, ComeWithoutAGapIfTheWidenedKeeperFetchesWhatItLeftOut) {
    keep({"acme/b"});
    publish(publisher_, {"a2"}, "acme/a");
    publish(publisher_, {"b2"}, "acme/b");
    world_.run_for(1min);
    keep({"acme/**"});
    world_.run_for(6h);
    EXPECT_EQ(last_events("acme/**"), (Lines{"a2", "b2", "caught up"}));
}

TEST_F(RetainedEvents, ComeWithoutAGapIfTheNarrowedKeeperStillKeepsThemAll) {
    keep({"acme/a", "acme/b"});
    publish(publisher_, {"x1"}, "acme/x");
    publish(publisher_, {"b2"}, "acme/b");
    world_.run_for(6h);
    for (int round = 0; round < 2; ++round, keep({"acme/**"}))
        EXPECT_EQ(last_events("acme/**"), (Lines{"a1", "b2", "caught up"}));
}

TEST_F(RetainedEvents, AreAtRiskAtAFormerKeeperWithoutASuccessor) {
    keep({});
    world_.run_for(2min);
    EXPECT_NE(troubles_of(hub_).find("no keeper has taken over"), std::string::npos);
    start({.has_disk = true, .keep = {"acme/**"}, .keep_last = {"acme/**"}});
    world_.run_for(2min);
    EXPECT_EQ(troubles_of(hub_).find("no keeper has taken over"), std::string::npos);
}

TEST_F(RetainedEvents, ComeWithAGapFromARestoredKeeperThatHasMetTheirPublisher) {
    const auto backup = hub_.disk.files;
    publish(publisher_, {"a2"}, "acme/a");
    world_.run_for(2h);
    world_.crash(hub_);
    hub_.disk.files = backup;
    world_.start(hub_);
    world_.run_for(1min);
    EXPECT_NE(troubles_of(hub_).find("may lack their last event"), std::string::npos);
    retire(publisher_);
    restart(hub_);
    EXPECT_EQ(last_events("acme/a"), (Lines{"missing 2..3", "a1", "caught up"}));
}

}  // namespace
}  // namespace grapevine::services::topics
