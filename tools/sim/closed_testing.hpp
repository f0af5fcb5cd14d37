#pragma once

// For tests of closed meshes with issuers: an Operator, and what the tests ask of it again and again.

#include <gtest/gtest.h>

#include "tools/sim/operator.hpp"

namespace grapevine::sim {

class ClosedMeshTest : public ::testing::Test {
protected:
    static constexpr base::Duration kSoon = std::chrono::seconds(5);

    void TearDown() override {
        world.stop_all();
        EXPECT_EQ(world.faults(), std::vector<std::string>());
    }

    std::size_t member(std::size_t issuer, const std::string& type = "worker") {
        const std::size_t node = w.join(w.invite(issuer, {type, wire::all_topics()}));
        EXPECT_TRUE(meet(node, issuer, kSoon));
        return node;
    }
    std::size_t leaf(std::size_t issuer) {
        const std::size_t node = w.join(w.invite(issuer, {.type = "sensor", .is_leaf = true}));
        EXPECT_EQ(verdict(node), wire::Verdict::granted);
        restart(node);
        EXPECT_TRUE(w.run_until([&] { return world.stack(node).has_neighbor(); }, kSoon));
        return node;
    }
    std::size_t second_issuer() {
        const std::size_t node = member(hub);
        w.delegate(node, w.usual_limits());
        w.run_for(kSoon);
        return node;
    }
    bool meet(std::size_t one, std::size_t other, base::Duration limit) {
        return w.run_until([&] { return w.knows(one, other) && w.knows(other, one); }, limit);
    }
    // What the node was told last; `granted` if it has a ticket and was not refused since.
    std::optional<wire::Verdict> verdict(std::size_t node) {
        w.run_for(kSoon);
        if (const auto& refusal = w.services(node).renewal.refusal()) return refusal->verdict;
        return w.saved_ticket(node).empty() ? std::nullopt : std::optional(wire::Verdict::granted);
    }
    base::Status remove(std::size_t issuer, std::size_t node) {
        return w.on(issuer, [&](auto& all, auto now) { return all.issuing.remove(id(node), now); });
    }
    void restart(std::size_t node) {
        w.crash(node);
        world.start(node);
    }
    const base::EndpointId& id(std::size_t node) { return world.id(node); }
    wire::AdmissionTicket ticket(std::size_t node) { return wire::read_ticket(w.saved_ticket(node))->value; }
    const admission::Records& records(std::size_t node) {
        return w.services(node).admission.state().gatekeeper().records();
    }

    StackWorld world{{}, 7};
    Operator w{world};
    std::size_t hub = w.init("home", "gateway", w.usual_limits());
};

}  // namespace grapevine::sim
