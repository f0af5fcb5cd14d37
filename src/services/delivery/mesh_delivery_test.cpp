// A node that delivers to itself, and how much one input may set off.

#include <algorithm>
#include <cstdlib>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "kernel/node/node.hpp"
#include "services/delivery/delivery.hpp"
#include "services/delivery/mesh_delivery.hpp"

namespace grapevine::services {
namespace {

using namespace std::chrono_literals;
using delivery::Ending;

base::SecretKey key(std::uint8_t n) {
    return *base::SecretKey::from_seed(base::Bytes(32, n));
}

base::TimePoint at(base::Duration since_start) {
    return base::TimePoint{} + since_start;
}

class MeshDeliveryTest : public ::testing::Test, private Lookups, private Locator, private Carrier {
protected:
    MeshDeliveryTest() {
        node_.add(delivery_);
        delivery_.set_carrier(*this);
        node_.start({}, at(0s));
        EXPECT_EQ(delivery_.serve("", {}, at(0s)), base::Admitted::yes);
    }
    static node::Config config() {
        node::Config config;
        config.mesh = node::MeshConfig{};
        config.mesh->mesh = "mesh1";
        config.mesh->type = "broker";
        return config;
    }
    void submit(const std::string& name, delivery::Options options) {
        ASSERT_TRUE(delivery_.submit({{name}, delivery::MessageKind::request, {}, options, {}}, now_)) << name;
    }
    // Answers what comes until nothing more does. Returns how many messages were acknowledged.
    std::size_t answer_all() {
        std::size_t acknowledged = 0;
        for (std::size_t next = 0; next < reports_.size(); ++next) {
            const DeliveryReport report = reports_[next];
            if (const auto* handle = std::get_if<delivery::Handle>(&report))
                EXPECT_EQ(delivery_.answer(handle->handle, {}, now_), delivery::Answered::taken);
            if (const auto* end = std::get_if<delivery::Finished>(&report))
                acknowledged += end->ending == Ending::acknowledged ? 1U : 0U;
        }
        reports_.clear();
        return acknowledged;
    }
    std::size_t take_finished() {
        return static_cast<std::size_t>(std::ranges::count_if(std::exchange(reports_, {}), [](const auto& report) {
            return std::holds_alternative<delivery::Finished>(report);
        }));
    }

    base::Rng rng_{3};
    telemetry::Ledger ledger_;
    base::SecretKey secret_ = key(1);
    node::Effects ignored_;
    node::Node node_{config(), secret_, rng_, ledger_, ignored_};
    DeliverySpans spans_{nullptr, node_.tracer(), {}};
    std::vector<DeliveryReport> reports_;
    std::size_t carried_ = 0;
    Delivery delivery_{
        node_.context(), {}, *this, spans_, [this](DeliveryReport report) { reports_.push_back(std::move(report)); }};
    base::TimePoint now_ = at(1s);

private:
    void carry(Request) override { ++carried_; }
    void find(std::string_view name, Traced, Lookups::OnDone) override {
        ADD_FAILURE() << name << " is of the own mesh";
    }
    void forget(const base::EndpointId&) override {}
    [[nodiscard]] Locator& locator() override { return *this; }
    [[nodiscard]] bool needs_search(std::string_view, Reuse) const override { return false; }
    [[nodiscard]] bool may_miss(std::string_view) const override { return false; }
    void search(std::string_view, std::optional<base::TimePoint>, Locator::OnDone) override { std::abort(); }
    [[nodiscard]] const fabric::Backbone& backbone() const override { std::abort(); }
    void on_backbone_change(std::function<void(const fabric::Effects&)>) override {}
};

TEST_F(MeshDeliveryTest, ANodeIsAnInstanceOfItsTypeEachTime) {
    for (const std::string& name : {std::string("mesh1.broker"), node_.own_name(), secret_.id().hex()})
        for (int round = 0; round < 3; ++round) {
            submit(name, {});
            EXPECT_EQ(answer_all(), 1U) << name << ", round " << round;
            EXPECT_EQ(carried_, 0U);
        }
    EXPECT_FALSE(delivery_.is_busy());
}

TEST_F(MeshDeliveryTest, MoreThanItsWindowHoldsGoesToItselfInTurn) {
    for (int i = 0; i < 500; ++i)
        submit("mesh1.broker", {10s, delivery::Repetition::unsafe, delivery::Ordering::lane});
    EXPECT_EQ(answer_all(), 500U);
}

// Each that ends lets the next of its lane ask where to go: a chain of queries, which was one of calls.
TEST_F(MeshDeliveryTest, OneInputDoesABoundedAmountOfWork) {
    const std::size_t lane = 4000;
    const base::EndpointId peer = key(2).id();
    for (std::size_t i = 0; i < lane; ++i)
        submit(peer.hex(), {10s, delivery::Repetition::unsafe, delivery::Ordering::lane});
    {
        const node::Kernel::Input input(node_, now_);
        delivery_.on_session_down(peer, delivery::SessionEnd::refused);
    }
    std::size_t ended = take_finished();
    EXPECT_GT(ended, 0U);
    EXPECT_LE(ended, node::kWorkAtOnce);
    while (ended < lane) {
        ASSERT_EQ(node_.next_deadline(), now_ + node::kWorkPause) << ended;
        now_ += node::kWorkPause;
        node_.on_deadline(now_);
        const std::size_t more = take_finished();
        ASSERT_GT(more, 0U);
        ended += more;
    }
    EXPECT_FALSE(delivery_.is_busy());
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
}  // namespace grapevine::services
