// Tests a service that is added to whole nodes from outside: the example in src/services/echo.

#include <algorithm>
#include <deque>

#include <gtest/gtest.h>

#include "host/stack/cluster_testing.hpp"
#include "host/stack/modules.hpp"
#include "services/echo/echo.hpp"

namespace grapevine::stack {
namespace {

using namespace std::chrono_literals;
using services::Echo;

// Takes the tag of Echo and breaks its rules: it answers nothing, and never ends the streams that it opens.
class RudeEcho final : public transport::StreamService {
public:
    RudeEcho(const node::Context& context, transport::StreamTable& table)
        : kernel_(context.kernel), streams_(table, *this) {}

    void connect(const base::EndpointId& peer, base::TimePoint now) {
        const node::Kernel::Input input(kernel_, now);
        streams_.connect(peer);
    }
    void open(const base::EndpointId& peer, std::size_t size, base::TimePoint now) {
        const node::Kernel::Input input(kernel_, now);
        const auto id = streams_.open(streams_.session_to(peer).value());
        ASSERT_TRUE(id && streams_.write(*id, base::Bytes(1 + size, Echo::kTag)));
    }
    std::size_t resets = 0;

private:
    [[nodiscard]] bool takes_stream(std::uint8_t tag) const override { return tag == Echo::kTag; }
    void on_data(const quic::StreamData& event) override {
        streams_.consume({event.connection, event.stream}, event.data.size());
    }
    void on_reset(const quic::StreamReset& /*event*/) override { ++resets; }

    node::Kernel& kernel_;
    transport::Streams streams_;
};

// Nodes 0 and 1 have the service; nodes 2 and 3 do not.
class AddedService : public testing::Test {
protected:
    using Reports = std::vector<base::Result<base::Bytes>>;

    void SetUp() override {
        if (std::ranges::count(modules(), "Echo", &services::Module::title) > 0) GTEST_SKIP() << "every node has echo";
        cluster.add("mesh", "node", {});
        for (int more = 0; more < 3; ++more)
            cluster.add("mesh", "node", {0});
        echo = &cluster.stack(0).add_service<Echo>();
        cluster.stack(1).add_service<Echo>();
        ASSERT_TRUE(cluster.run_until([&] { return cluster.converged({0, 1, 2, 3}); }, 30s));
    }
    // Invariant 1, for each echo of each test.
    void TearDown() override {
        cluster.run_for(40s);
        for (const Reports& reports : sent)
            EXPECT_EQ(reports.size(), 1U);
    }

    base::EndpointId id(std::size_t index) { return cluster.member(index).key->id(); }
    static base::Bytes pattern(std::size_t size) {
        base::Bytes bytes(size);
        std::ranges::generate(bytes, [n = size]() mutable { return static_cast<std::uint8_t>(n++ % 251); });
        return bytes;
    }
    // From node 0.
    const Reports& send(std::size_t to, std::size_t size) {
        Reports& reports = sent.emplace_back();
        echo->send(
            id(to), pattern(size), [&reports](auto result) { reports.push_back(std::move(result)); }, cluster.now());
        cluster.settle(0);
        return reports;
    }
    // "ok" if pattern(size) came back; otherwise the error up to its colon.
    std::string outcome(const Reports& reports, std::size_t size) {
        if (!cluster.run_until([&] { return !reports.empty(); }, 6s)) return "no report";
        if (reports[0]) return *reports[0] == pattern(size) ? "ok" : "other bytes";
        return reports[0].error().message.substr(0, reports[0].error().message.find(':'));
    }
    std::string ask(std::size_t to, std::size_t size) { return outcome(send(to, size), size); }
    // Node `from` opens streams to node 1.
    RudeEcho& pester(std::size_t from, std::size_t streams, std::size_t size) {
        auto& rude = cluster.stack(from).add_service<RudeEcho>();
        rude.connect(id(1), cluster.now());
        cluster.settle(from);
        cluster.run_for(100ms);
        for (std::size_t n = 0; n < streams; ++n)
            rude.open(id(1), size, cluster.now());
        cluster.settle(from);
        cluster.run_for(500ms);
        return rude;
    }

    std::deque<Reports> sent;
    TestCluster cluster{1};
    Echo* echo = nullptr;
};

TEST_F(AddedService, EchoesUpTo64KiB) {
    EXPECT_EQ(ask(1, 0), "ok");
    EXPECT_EQ(ask(1, 5), "ok");
    EXPECT_EQ(ask(1, Echo::kBytesMax), "ok");
    EXPECT_EQ(ask(1, Echo::kBytesMax + 1), "more than 64 KiB");
    cluster.run_for(60s);  // The session is closed as idle.
    EXPECT_EQ(ask(1, 5), "ok");
}

TEST_F(AddedService, EchoesMoreAtOnceThanASessionHasStreams) {
    cluster.loss = 0.01;
    for (std::size_t n = 0; n < 300; ++n)
        send(1, n * 20);
    for (std::size_t n = 0; n < 300; ++n)
        EXPECT_EQ(outcome(sent[n], n * 20), "ok") << n;
}

TEST_F(AddedService, TheReportMaySendAgain) {
    Reports& second = sent.emplace_back();
    const auto again = [&](auto) {
        echo->send(id(1), pattern(2), [&](auto result) { second.push_back(std::move(result)); }, cluster.now());
    };
    echo->send(id(1), pattern(1), again, cluster.now());
    cluster.settle(0);
    EXPECT_EQ(outcome(second, 2), "ok");
}

TEST_F(AddedService, ANodeAnswersItself) {
    EXPECT_EQ(ask(0, 5), "ok");
}

TEST_F(AddedService, APeerWithoutTheServiceResets) {
    for (int n = 0; n < 150; ++n)
        ASSERT_EQ(ask(2, 5), "reset") << n;
    EXPECT_EQ(ask(2, 0), "reset");
    EXPECT_EQ(ask(2, Echo::kBytesMax), "reset");
}

// As a frame, the tag and these bytes would announce 2 MB, which ends the session.
TEST_F(AddedService, APeerWithoutTheServiceDoesNotParseTheStream) {
    Reports& reports = sent.emplace_back();
    echo->send(id(2), {0xff, 0xff, 0x7f}, [&](auto result) { reports.push_back(std::move(result)); }, cluster.now());
    cluster.settle(0);
    EXPECT_EQ(outcome(reports, 0), "reset");
}

TEST_F(AddedService, ADeadPeerIsUnreachable) {
    ASSERT_EQ(ask(1, 5), "ok");
    cluster.silence(1);
    EXPECT_EQ(ask(1, 5), "peer unreachable");  // On its session.
    cluster.silence(2);
    EXPECT_EQ(ask(2, 5), "peer unreachable");  // While dialling.
}

TEST_F(AddedService, APeerThatDoesNotAnswerTimesOut) {
    cluster.stack(2).add_service<RudeEcho>();
    const base::TimePoint began = cluster.now();
    EXPECT_EQ(ask(2, 5), "timeout");
    EXPECT_EQ(cluster.now() - began, Echo::kTimeout);
}

TEST_F(AddedService, ALeavingNodeFinishesWhatItCanAndFailsTheRest) {
    cluster.stack(2).add_service<RudeEcho>();
    const Reports& answered = send(1, 5);
    const Reports& unanswered = send(2, 5);
    cluster.stack(0).leave(cluster.now());
    EXPECT_EQ(ask(1, 5), "this node leaves");
    EXPECT_EQ(outcome(answered, 5), "ok");
    EXPECT_EQ(outcome(unanswered, 5), "this node leaves");
    cluster.run_for(5s);
    EXPECT_EQ(ask(1, 5), "this node leaves");
}

TEST_F(AddedService, APeerThatLeavesFailsTheEcho) {
    cluster.stack(2).add_service<RudeEcho>();
    const Reports& reports = send(2, 5);
    cluster.run_for(100ms);
    cluster.stack(2).leave(cluster.now());
    cluster.settle(2);
    EXPECT_EQ(outcome(reports, 5), "peer unreachable");
}

// Invariant 2.
TEST_F(AddedService, AStreamThatIsTooLongIsReset) {
    EXPECT_EQ(pester(2, 1, Echo::kBytesMax).resets, 0U);
    EXPECT_EQ(pester(3, 1, Echo::kBytesMax + 1).resets, 1U);
}

TEST_F(AddedService, StreamsOfPeersAreLimitedInNumberAndTime) {
    const RudeEcho& first = pester(2, Echo::kServedMax / 2, 1);
    const RudeEcho& second = pester(3, Echo::kServedMax / 2, 1);
    for (int n = 0; n < 150; ++n)
        ASSERT_EQ(ask(1, 5), "reset") << n;
    cluster.run_for(Echo::kTimeout);
    EXPECT_EQ(first.resets + second.resets, Echo::kServedMax);
    EXPECT_EQ(ask(1, 5), "ok");
}

}  // namespace
}  // namespace grapevine::stack
