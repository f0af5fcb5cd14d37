// A node that delivers to itself (mesh_delivery.hpp, rule 3), and how much one input may set off.

#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "node/mesh_delivery.hpp"
#include "node/node.hpp"

namespace grapevine::node {
namespace {

using namespace std::chrono_literals;
using delivery::Ending;

base::SecretKey key(std::uint8_t n) {
    return *base::SecretKey::from_seed(base::Bytes(32, n));
}

base::TimePoint at(base::Duration since_start) {
    return base::TimePoint{} + since_start;
}

class MeshDeliveryTest : public ::testing::Test {
protected:
    MeshDeliveryTest() : secret_(key(1)), node_(config(), secret_, rng_, ledger_) {
        Effects out;
        node_.start({}, at(0s), out);
        EXPECT_EQ(node_.serve("", {}, at(0s), out), base::Admitted::yes);
    }
    static Config config() {
        Config config;
        config.mesh = MeshConfig{};
        config.mesh->mesh = "mesh1";
        config.mesh->type = "broker";
        return config;
    }
    void submit(const std::string& name, delivery::Options options, Effects& out) {
        const auto id = node_.submit({{name}, delivery::MessageKind::request, {}, options, {}}, now_, out);
        ASSERT_TRUE(id) << name;
    }
    // Answers what comes until nothing more does; how often each ending came.
    std::size_t answer_all(Effects& effects) {
        std::size_t acknowledged = 0;
        for (std::size_t next = 0; next < effects.size(); ++next) {
            const Effect effect = effects[next];
            if (const auto* handle = effect_of<delivery::Handle>(effect))
                EXPECT_EQ(node_.answer(handle->handle, {}, now_, effects), delivery::Answered::taken);
            if (const auto* end = effect_of<delivery::Finished>(effect))
                acknowledged += end->ending == Ending::acknowledged ? 1U : 0U;
        }
        return acknowledged;
    }
    template <typename T>
    static std::size_t count(const Effects& effects) {
        return static_cast<std::size_t>(std::count_if(
            effects.begin(), effects.end(), [](const Effect& effect) { return effect_of<T>(effect) != nullptr; }));
    }

    base::Rng rng_{3};
    telemetry::Ledger ledger_;
    base::SecretKey secret_;
    Node node_;
    base::TimePoint now_ = at(1s);
};

TEST_F(MeshDeliveryTest, ANodeIsAnInstanceOfItsTypeEachTime) {
    for (const std::string& name : {std::string("mesh1.broker"), node_.own_name(), secret_.id().hex()})
        for (int round = 0; round < 3; ++round) {
            Effects out;
            submit(name, {}, out);
            EXPECT_EQ(answer_all(out), 1U) << name << ", round " << round;
            EXPECT_EQ(count<delivery::WantSession>(out), 0U);
        }
    EXPECT_EQ(node_.deliveries_in_hand(), 0U);
}

TEST_F(MeshDeliveryTest, MoreThanItsWindowHoldsGoesToItselfInTurn) {
    Effects out;
    for (int i = 0; i < 500; ++i)
        submit("mesh1.broker", {10s, delivery::Repetition::unsafe, delivery::Ordering::lane}, out);
    EXPECT_EQ(answer_all(out), 500U);
}

// Each that ends lets the next of its lane ask where to go: a chain of questions, which was one of calls.
TEST_F(MeshDeliveryTest, OneInputDoesABoundedAmountOfWork) {
    const std::size_t lane = 4000;
    const base::EndpointId peer = key(2).id();
    Effects out;
    for (std::size_t i = 0; i < lane; ++i)
        submit(peer.hex(), {10s, delivery::Repetition::unsafe, delivery::Ordering::lane}, out);
    out.clear();
    node_.on_session_down(peer, delivery::SessionEnd::refused, now_, out);
    std::size_t ended = count<delivery::Finished>(out);
    EXPECT_GT(ended, 0U);
    EXPECT_LE(ended, kWorkAtOnce);
    while (ended < lane) {
        ASSERT_EQ(node_.next_deadline(), now_ + kWorkPause) << ended;
        now_ += kWorkPause;
        out.clear();
        node_.on_deadline(now_, out);
        ASSERT_GT(count<delivery::Finished>(out), 0U);
        ended += count<delivery::Finished>(out);
    }
    EXPECT_EQ(node_.deliveries_in_hand(), 0U);
}

TEST(MeshDelivery, ANameThatWasUsedNeverMeansAnotherNode) {
    base::Rng rng{1};
    telemetry::Ledger ledger;
    const base::SecretKey secret = key(1);
    const directory::Directory directory({"mesh1", "broker", {}}, secret, rng, ledger);
    MeshDelivery mesh(directory, {}, rng);
    const std::vector<delivery::Candidate> honest{{key(2).id()}};
    std::vector<delivery::Candidate> impostor = honest;
    impostor[0].id.bytes[31] ^= 1U;
    const std::string name = "mesh2.broker." + honest[0].id.short_hex(6);
    EXPECT_TRUE(mesh.pinned(name, honest));
    EXPECT_EQ(mesh.pinned(name, impostor).error(), delivery::ResolveFailure::ambiguous);
    EXPECT_TRUE(mesh.pinned(name, honest));
    EXPECT_TRUE(mesh.pinned("mesh2.broker", honest));
    EXPECT_TRUE(mesh.pinned("mesh2.broker", impostor));
}

}  // namespace
}  // namespace grapevine::node
