// Programs that their host's node admits with a derived ticket, on whole nodes.

#include "base/blake3.hpp"
#include "host/stack/stack_view.hpp"
#include "tools/sim/closed_testing.hpp"

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;

class Programs : public ClosedMeshTest {
protected:
    std::size_t program_of(std::size_t principal) {
        const std::size_t node = world.add({"home", std::string(wire::kProgramType), {}, {}, {}, {}});
        Installation& own = world.installed(node);
        own.admission.authority = world.installed(hub).admission.authority;
        own.admission.tickets = {wire::admission_text(w.services(principal).issuing.derive_ticket(id(node)).value())};
        own.seeds = {world.stack(principal).addr()};
        world.start(node);
        return node;
    }
    bool attaches(std::size_t node, base::Duration limit = kSoon) {
        return w.run_until([&] { return world.stack(node).has_neighbor(); }, limit);
    }

    std::size_t laptop = member(hub, "laptop");
};

TEST_F(Programs, AttachToTheirHostsNodeWhileTheIssuerIsAway) {
    w.crash(hub);
    const std::size_t program = program_of(laptop);
    ASSERT_TRUE(attaches(program));
    EXPECT_EQ(world.stack(program).node().mesh_neighbors(), std::vector{id(laptop)});
    EXPECT_EQ(w.services(laptop).issuing.roster().find(id(program)), nullptr);
}

TEST_F(Programs, AreAllowedWhatTheirHostsNodeIs) {
    const std::size_t program = program_of(laptop);
    ASSERT_TRUE(attaches(program));
    w.on(program, [&](auto& all, auto now) {
        return all.delivery.submit({{"home.gateway"}, delivery::MessageKind::request, {}, {}, {}}, now,
                                   [](const auto&) {});
    });
    ASSERT_TRUE(w.run_until([&] { return stack::caller_of(world.stack(hub), id(program)).is_vouched; }, kSoon));
    const services::Caller caller = stack::caller_of(world.stack(hub), id(program));
    for (const std::string& who : std::vector<std::string>{"home", "home.laptop", id(laptop).hex()})
        EXPECT_TRUE(caller.is_among({who})) << who;
    for (const std::string& who : std::vector<std::string>{"home.program", "home.gateway", id(program).hex()})
        EXPECT_FALSE(caller.is_among({who})) << who;
}

TEST_F(Programs, DoNotConfirmTheClockOfTheirHost) {
    w.crash(hub);
    const std::size_t program = program_of(laptop);
    for (const std::size_t node : {laptop, program}) {
        world.set_clock(node, std::chrono::days(400));
        restart(node);
    }
    w.run_for(1min);
    const services::MeshAdmission& state = w.services(laptop).admission.state();
    EXPECT_FALSE(state.clock().is_trusted(state.reading(world.now())));
}

TEST_F(Programs, GoWithTheirHostsNode) {
    const std::size_t program = program_of(laptop);
    ASSERT_TRUE(attaches(program));
    w.crash(laptop);
    ASSERT_TRUE(w.run_until([&] { return w.services(hub).parent.size() == 1; }, 2min));
    ASSERT_TRUE(remove(hub, laptop));
    w.run_for(1s);
    EXPECT_FALSE(w.services(hub).admission.is_member(id(program)));
    EXPECT_FALSE(attaches(program, 2min));
}

TEST_F(Programs, KeepNoRightThatTheirHostsNodeHasLost) {
    const std::size_t program = program_of(laptop);
    ASSERT_TRUE(attaches(program));
    const admission::Amendment narrower{.topics = std::vector<wire::TopicGrant>()};
    ASSERT_TRUE(w.on(hub, [&](auto& all, auto now) { return all.issuing.amend(id(laptop), narrower, now); }));
    w.run_for(kSoon);
    EXPECT_FALSE(attaches(program, 2min));
    EXPECT_TRUE(records(hub).removals_of(id(program)).empty()) << "no issuer has signed it a ticket of its own";
    const wire::SignedTicket next = w.services(laptop).issuing.derive_ticket(id(program)).value();
    EXPECT_TRUE(next.value.topics.empty());
    ASSERT_TRUE(w.on(program, [&](auto& all, auto now) { return all.admission.take_ticket(next, now); }));
    EXPECT_TRUE(attaches(program, 1min));
}

TEST_F(Programs, OfOneHostHaveALimitedNumberOfSessions) {
    services::MeshAdmission& gate = w.services(hub).admission.state();
    const auto program = [](std::size_t number) {
        return base::EndpointId{base::blake3(base::as_bytes(std::to_string(number)))};
    };
    const auto is_greeted = [&](std::size_t principal, std::size_t number) {
        wire::Hello hello{1, "home", std::string(wire::kProgramType)};
        hello.ticket = w.services(principal).issuing.derive_ticket(program(number))->envelope;
        hello.is_leaf = true;
        return gate.greet(program(number), hello, node::Caller::them, world.now()).standing == node::PeerRole::member;
    };
    for (std::size_t number = 0; number < services::kProgramsMax; ++number) {
        ASSERT_TRUE(is_greeted(laptop, number));
        gate.session_began(program(number), node::PeerRole::member);
    }
    EXPECT_FALSE(is_greeted(laptop, 1000));
    EXPECT_TRUE(is_greeted(laptop, 0));
    EXPECT_TRUE(is_greeted(hub, 1001));
    EXPECT_FALSE(is_greeted(hub, 0)) << "a program cannot change its principal";
    gate.session_ended(program(0), node::PeerRole::member);
    EXPECT_TRUE(is_greeted(laptop, 1000));
}

TEST_F(Programs, CannotHaveTheKeyOfARemovedMember) {
    const std::size_t stolen = member(hub);
    ASSERT_TRUE(remove(hub, stolen));
    w.run_for(kSoon);
    const wire::SignedTicket derived = w.services(member(hub)).issuing.derive_ticket(id(stolen)).value();
    EXPECT_NE(records(hub).voiding(derived.authority, derived.value), nullptr);
}

TEST_F(Programs, HaveATypeThatNoMemberCanGet) {
    EXPECT_FALSE(w.try_invite(hub, {std::string(wire::kProgramType)}));
    EXPECT_FALSE(
        w.on(hub, [&](auto& all, auto now) { return all.issuing.amend(id(laptop), {.type = "program"}, now); }));
}

}  // namespace
}  // namespace grapevine::sim
