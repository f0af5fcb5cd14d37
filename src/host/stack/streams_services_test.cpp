// Named services: who offers one, who is reached by its name, and what the receiver learns of the caller.

#include "host/stack/stack_view.hpp"
#include "host/stack/streams_testing.hpp"
#include "services/common/caller.hpp"

namespace grapevine::stack::streams_testing {
namespace {

struct NamedServices : Streams {
    base::Admitted offer(std::size_t index, const std::string& name) {
        const auto admitted = cluster_.stack(index).services()->delivery.serve(name, {}, cluster_.now());
        cluster_.settle(index);
        run_for(1s);
        return admitted;
    }
    const delivery::Finished& call(const std::string& to, std::size_t from = 0) {
        const auto message = submit(to, MessageKind::stream, 5s, from);
        EXPECT_TRUE(run_until([&] { return apps_[from].ends.contains(message); }));
        return apps_[from].ends[message];
    }
};

TEST_F(NamedServices, ATypeMeansThoseThatOfferOne) {
    EXPECT_EQ(call("mesh1.broker/pg").ending, Ending::refused);
    offer(2, "/pg");
    for (int i = 0; i < 10; ++i)
        EXPECT_EQ(call("mesh1.broker/pg").attempts, 1U);
    EXPECT_EQ(apps_[2].taken.size(), 10U);
    EXPECT_EQ(call(cluster_.stack(2).id().hex() + "/pg").ending, Ending::acknowledged);
    cluster_.stack(2).services()->delivery.stop_serving("/pg", cluster_.now());
    cluster_.settle(2);
    run_for(1s);
    EXPECT_EQ(call("mesh1.broker/pg").ending, Ending::refused);
}

TEST_F(NamedServices, GoToNoOtherHandler) {
    const delivery::Finished& end = call(name(1) + "/pg");
    EXPECT_EQ(end.ending, Ending::refused);
    EXPECT_EQ(base::to_text(end.payload), "no handler");
}

TEST_F(NamedServices, AreReachedFromAnotherMeshWhoseCacheIsOlder) {
    const std::size_t other = cluster_.add(
        "mesh2", "gateway", {}, [&](Config& config) { config.mesh->fabric_seeds = {cluster_.stack(0).addr()}; });
    apps_.emplace_back();
    run_for(5s);
    EXPECT_EQ(call("mesh1.broker/pg", other).ending, Ending::refused);
    offer(1, "/pg");
    EXPECT_EQ(call("mesh1.broker/pg", other).ending, Ending::acknowledged);
    const services::Caller caller = caller_of(cluster_.stack(1), cluster_.stack(other).id());
    EXPECT_EQ(caller.name(), name(other));
    EXPECT_FALSE(caller.is_vouched);
}

TEST_F(NamedServices, MustFitADigest) {
    EXPECT_EQ(offer(1, "/No Name"), base::Admitted::no);
    for (const char letter : {'a', 'b', 'c', 'd'})
        EXPECT_EQ(offer(1, '/' + std::string(wire::kNameMax, letter)), base::Admitted::yes);
    EXPECT_EQ(offer(1, "/e"), base::Admitted::no);
}

}  // namespace
}  // namespace grapevine::stack::streams_testing
