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

TEST_F(Programs, OfOneHostTakeOnlyTheirShareOfAHub) {
    admission::Gatekeeper& gate = w.services(hub).admission.state().gatekeeper();
    const auto is_admitted = [&](std::size_t principal, std::size_t number) {
        const base::EndpointId program{base::blake3(base::as_bytes(std::to_string(number)))};
        const base::Bytes shown = w.services(principal).issuing.derive_ticket(program)->envelope;
        return std::holds_alternative<admission::Grant>(
            gate.judge({program, admission::Use::member, wire::kProgramType, shown}, world.now(), world.wall()));
    };
    const std::size_t most = admission::Config{}.programs_max;
    for (std::size_t number = 0; number < most; ++number)
        ASSERT_TRUE(is_admitted(laptop, number));
    EXPECT_FALSE(is_admitted(laptop, most));
    EXPECT_TRUE(is_admitted(laptop, 0));
    EXPECT_TRUE(is_admitted(hub, most));
    for (std::size_t number = 0; number <= most; ++number)
        gate.release({{base::blake3(base::as_bytes(std::to_string(number)))}, admission::Use::member});
}

TEST_F(Programs, HaveATypeThatNoMemberCanGet) {
    EXPECT_FALSE(w.try_invite(hub, {std::string(wire::kProgramType)}));
    EXPECT_FALSE(
        w.on(hub, [&](auto& all, auto now) { return all.issuing.amend(id(laptop), {.type = "program"}, now); }));
}

}  // namespace
}  // namespace grapevine::sim
