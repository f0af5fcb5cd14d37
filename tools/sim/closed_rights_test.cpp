// Host names, changes of rights, and what one member's word is worth, on whole nodes.

#include "tools/sim/closed_testing.hpp"

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;

class MemberRights : public ClosedMeshTest {
protected:
    base::Status amend(std::size_t issuer, std::size_t node, const services::Issuing::Amendment& amendment) {
        return w.on(issuer, [&](auto& all, auto now) { return all.issuing.amend(id(node), amendment, now); });
    }
};

TEST_F(MemberRights, AChangeSurvivesRenewalsAndRestarts) {
    const std::size_t node = member(hub), witness = member(hub);
    ASSERT_TRUE(amend(hub, node, {"nas", "db", std::vector<wire::TopicGrant>()}));
    w.run_for(kSoon);
    world.skip(13h);
    w.run_for(kSoon);
    restart(node);
    restart(witness);
    ASSERT_TRUE(meet(node, witness, 30s));
    EXPECT_EQ(ticket(node).rights(), (wire::Rights{{"db"}, {}}));
    EXPECT_EQ(world.stack(witness).node().resolve("nas").value_or(base::EndpointId()), id(node));
}

TEST_F(MemberRights, AChangeAtAnIssuerThatIsCutOffDoesNotUndoARemoval) {
    const std::size_t other = second_issuer(), node = member(hub);
    ASSERT_TRUE(meet(other, node, kSoon));
    w.run_for(kSoon);
    w.crash(other);
    ASSERT_TRUE(remove(hub, node));
    w.run_for(kSoon);
    w.crash(hub);
    w.crash(node);
    world.start(other);
    w.run_for(kSoon);
    ASSERT_TRUE(amend(other, node, {"nas"}));
    world.start(hub);
    world.start(node);
    ASSERT_TRUE(meet(hub, other, 1min));
    w.run_for(1min);
    EXPECT_FALSE(w.knows(hub, node));
    EXPECT_FALSE(w.knows(other, node));
}

TEST_F(MemberRights, ANameIsNeitherAnotherMembersNorATypeNorTheMesh) {
    const std::size_t first = member(hub), second = member(hub, "db");
    ASSERT_TRUE(amend(hub, first, {"nas"}));
    for (const std::string name : {"nas", "worker", "home", "No Name"})
        EXPECT_FALSE(amend(hub, second, {name})) << name;
    EXPECT_FALSE(amend(hub, second, {.type = "nas"}));
}

TEST_F(MemberRights, OneMemberCannotDirectPlainHttpToAnAddressOfItsChoice) {
    const std::size_t camera = member(hub);
    for (const std::string text : {"http://169.254.169.254/", "http://db.example/", "https://10.9.9.9/"}) {
        const wire::RelayUrl url = *wire::RelayUrl::parse(text);
        world.stack(camera).set_relays({url}, world.now());
        world.turn(camera);
        w.run_for(kSoon);
        const stack::RelayPlan& plan = world.process(hub).plan;
        EXPECT_FALSE(plan.may_use(url, id(camera))) << text;
        EXPECT_EQ(std::ranges::count(plan.candidate_links(), url), 0) << text;
    }
}

}  // namespace
}  // namespace grapevine::sim
