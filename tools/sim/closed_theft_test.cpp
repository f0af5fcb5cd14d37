// Random histories of a stolen hub, on whole nodes. Whatever the thief has done, and whenever the nodes were off, those
// that the revocation keeps are members again, and the thief's are not.

#include "services/admission/core/authority.hpp"
#include "tools/sim/closed_testing.hpp"

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;

class Theft : public ClosedMeshTest, public ::testing::WithParamInterface<int> {
protected:
    bool chooses(const std::string& what) {
        const bool is_chosen = rng.index(2) == 0;
        if (is_chosen) history += what + "; ";
        return is_chosen;
    }

    void harm(std::size_t node) {
        const std::string name = std::to_string(node);
        const auto amend = [&](const admission::Amendment& amendment) {
            (void)w.on(hub, [&](auto& all, auto now) { return all.issuing.amend(id(node), amendment, now); });
            w.run_for(2s);
        };
        if (chooses("renames " + name)) amend({"taken-" + name});
        if (chooses("narrows " + name)) amend({.topics = std::vector<wire::TopicGrant>()});
        if (chooses("removes " + name)) (void)remove(hub, node);
        w.run_for(kSoon);
    }

    // As `grapevine remove --authority` does it: the nodes stay with the tickets that the witness knows.
    std::vector<wire::AdmissionTicket> known_tickets() {
        std::vector<wire::AdmissionTicket> tickets{ticket(witness)};
        for (const std::size_t node : honest)
            tickets.push_back(wire::read_ticket(w.services(witness).issuing.roster().find(id(node))->ticket)->value);
        return tickets;
    }

    void revoke(const base::SecretKey& authority, const std::vector<wire::AdmissionTicket>& kept) {
        const auto all_records =
            admission::revoke_issuer(authority, ticket(hub).issuance->certificate.value, kept, {}, world.wall());
        for (const wire::SignedRecord& one : *all_records)
            ASSERT_TRUE(w.on(witness, [&](auto& all, auto now) { return all.records.publish(one.envelope, now); }));
    }

    std::string state_of(std::size_t node) {
        std::string text = "node " + std::to_string(node) + " has " + std::to_string(records(node).size()) + " records";
        for (const telemetry::HealthIssue& issue : world.process(node).health.issues())
            text += "\n" + issue.text;
        return text;
    }

    void let_tickets_expire_maybe(const std::string& when) {
        if (chooses("two days pass " + when)) world.skip(48h);
        w.run_for(rng.between(0s, 40s));
    }

    base::Rng rng{static_cast<std::uint64_t>(GetParam())};
    std::string history;
    std::size_t witness = member(hub, "gateway");
    std::vector<std::size_t> honest{member(hub), member(hub), member(hub)};
};

TEST_P(Theft, TheNodesThatTheRevocationKeepsComeBack) {
    if (chooses("the witness is an issuer, and there is a leaf")) {
        w.delegate(witness, w.usual_limits());
        honest.push_back(leaf(hub));
    }
    const base::SecretKey& former = w.authority_of(hub);
    const bool has_next = chooses("all trust a new authority");
    const base::SecretKey& next = has_next ? w.authority_of(w.init("home", "unused", w.usual_limits())) : former;
    std::vector<std::size_t> all_honest = honest;
    all_honest.push_back(witness);
    for (const std::size_t node : all_honest)
        ASSERT_TRUE(w.on(node, [&](auto& all, auto now) { return all.admission.trust(next.id(), now); }));
    w.run_for(1min);

    const std::size_t accomplice = member(hub);
    std::vector<std::size_t> off;
    const auto switch_off = [&](std::size_t node) { w.crash(node), off.push_back(node); };
    if (chooses("the witness is off")) switch_off(witness);
    for (const std::size_t node : honest)
        harm(node);
    if (off.empty() && chooses("removes the witness")) (void)remove(hub, witness);
    w.run_for(kSoon);
    const bool was_witness_off = !off.empty();
    off.clear();
    for (const std::size_t node : honest)
        if (chooses(std::to_string(node) + " goes off")) switch_off(node);
    if (chooses("the hub goes off")) w.crash(hub);
    if (was_witness_off) world.start(witness);
    let_tickets_expire_maybe("before the revocation");

    world.installed(witness).admission.authority = next.id().hex();
    w.delegate(witness, w.usual_limits());
    w.run_for(rng.between(0s, 10s));
    const std::vector<wire::AdmissionTicket> kept = known_tickets();
    revoke(former, kept);
    let_tickets_expire_maybe("after it");
    if (has_next) revoke(next, kept);
    for (const std::size_t node : off)
        world.start(node);

    SCOPED_TRACE(history);
    for (int day = 0; day < 2; ++day, world.skip(25h), w.run_for(1min)) {
        for (const std::size_t node : honest) {
            const auto is_back = [&] {
                const admission::Gatekeeper& own = w.services(node).admission.state().gatekeeper();
                return !own.has_lost_own() && own.records().is_revoked(former.id(), id(hub)) &&
                       w.knows(node, witness) && std::ranges::any_of(all_honest, [&](std::size_t other) {
                           return other != node && w.services(other).admission.is_member(id(node));
                       });
            };
            ASSERT_TRUE(w.run_until(is_back, 15min)) << "day " << day << ": " << state_of(node);
        }
        EXPECT_FALSE(w.knows(witness, hub) || w.knows(witness, accomplice));
    }
}

INSTANTIATE_TEST_SUITE_P(Seeds, Theft, ::testing::Range(0, 32));
// Among them: a running thief has the nodes to itself, and a node has forgotten all members.
INSTANTIATE_TEST_SUITE_P(Rare, Theft, ::testing::Values(114, 140, 193, 269, 378, 492, 516));

}  // namespace
}  // namespace grapevine::sim
