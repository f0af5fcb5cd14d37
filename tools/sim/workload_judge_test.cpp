// Each rule of workload_judge.hpp, broken on purpose.

#include "tools/sim/workload_judge.hpp"

#include <gtest/gtest.h>

namespace grapevine::sim {
namespace {

using namespace std::chrono_literals;
using delivery::Disposition;
using delivery::Ending;
using delivery::Handled;

const NodeRun kSender{0, 1};
const NodeRun kReceiver{1, 1};
const NodeRun kNextLife{1, 2};

base::TimePoint at(base::Duration since_start) {
    return base::TimePoint{} + since_start;
}

class WorkloadJudgeTest : public ::testing::Test {
protected:
    WorkloadJudgeTest() { sender_.bytes.fill(7); }

    void submit(std::uint64_t sequence, delivery::Options options = {}) {
        judge_.submitted(kSender, sender_, message(sequence),
                         {options, "mesh1.broker", delivery::MessageKind::request, sequence, 20}, at(0s));
    }
    static delivery::MessageId message(std::uint64_t sequence) {
        return {delivery::Incarnation{3}, delivery::MessageSequence{sequence}};
    }
    delivery::Handle handle(std::uint64_t sequence) const {
        delivery::Handle handle;
        handle.from = sender_;
        handle.name = "mesh1.broker";
        handle.kind = delivery::MessageKind::request;
        handle.payload = pattern_bytes(sequence, 20);
        handle.message = message(sequence);
        return handle;
    }
    void handled(std::uint64_t sequence, const NodeRun& by = kReceiver) {
        judge_.handled(by, handle(sequence));
        judge_.answered(by, handle(sequence), Disposition::done, at(1s));
    }
    void end(std::uint64_t sequence, Ending ending, Handled handled, base::Duration when = 1s) {
        const bool replied = ending == Ending::acknowledged;
        judge_.finished(kSender,
                        {delivery::MessageSequence{sequence},
                         ending,
                         handled,
                         {},
                         1,
                         replied ? pattern_bytes(sequence, 20) : base::Bytes{}},
                        at(when));
    }
    // The one finding, of which this is a part.
    void expect(std::string_view part) const {
        ASSERT_EQ(judge_.findings().size(), 1U) << part;
        EXPECT_NE(judge_.findings()[0].find(part), std::string::npos) << judge_.findings()[0];
    }

    WorkloadJudge judge_;
    base::EndpointId sender_;
};

TEST_F(WorkloadJudgeTest, NothingIsFoundWhereNothingIsWrong) {
    submit(1);
    handled(1);
    end(1, Ending::acknowledged, Handled::yes);
    submit(2);
    end(2, Ending::unreachable, Handled::no, 10s);
    submit(3, {10s, delivery::Repetition::idempotent, delivery::Ordering::none});
    handled(3);
    handled(3, kNextLife);
    end(3, Ending::acknowledged, Handled::yes);
    judge_.check_overdue(at(1h));
    EXPECT_TRUE(judge_.findings().empty());
    EXPECT_EQ(judge_.open(), 0U);
}

TEST_F(WorkloadJudgeTest, AnOutcomeThatIsMissing) {
    submit(1);
    judge_.check_overdue(at(10s));
    EXPECT_TRUE(judge_.findings().empty());
    judge_.check_overdue(at(10s + 1ms));
    expect("has no outcome");
}

TEST_F(WorkloadJudgeTest, TwoOutcomes) {
    submit(1);
    handled(1);
    end(1, Ending::acknowledged, Handled::yes);
    end(1, Ending::acknowledged, Handled::yes);
    expect("was never started or had already finished");
}

TEST_F(WorkloadJudgeTest, AnOutcomeAfterItsTime) {
    submit(1);
    end(1, Ending::deadline, Handled::no, 10s + 5ms);
    expect("5 ms late");
}

TEST_F(WorkloadJudgeTest, AnAcknowledgementOfNobody) {
    submit(1);
    judge_.handled(kReceiver, handle(1));
    end(1, Ending::acknowledged, Handled::yes);
    expect("no handler completed it");
}

TEST_F(WorkloadJudgeTest, WhatWasHandledAndIsDenied) {
    submit(1);
    handled(1);
    end(1, Ending::unreachable, Handled::no);
    expect("not handled, but was handled");
}

TEST_F(WorkloadJudgeTest, WhatIsHandledAfterItWasDenied) {
    submit(1);
    end(1, Ending::unreachable, Handled::no);
    handled(1);
    expect("after it had ended");
}

TEST_F(WorkloadJudgeTest, ASecondHandling) {
    submit(1);
    handled(1);
    handled(1, kNextLife);
    expect("is not idempotent");
}

TEST_F(WorkloadJudgeTest, ASecondHandlingByOneLife) {
    submit(1, {10s, delivery::Repetition::idempotent, delivery::Ordering::none});
    handled(1);
    handled(1);
    expect("twice");
}

TEST_F(WorkloadJudgeTest, OrderedMessagesOutOfOrder) {
    const delivery::Options ordered{10s, delivery::Repetition::unsafe, delivery::Ordering::lane};
    submit(1, ordered);
    submit(2, ordered);
    handled(2);
    handled(1);
    expect("after a later one of its lane");
}

TEST_F(WorkloadJudgeTest, AnotherPayload) {
    submit(1);
    delivery::Handle other = handle(1);
    other.payload[3] ^= 1U;
    judge_.handled(kReceiver, other);
    expect("did not arrive as it was sent");
}

TEST_F(WorkloadJudgeTest, WhoLeavesOwesNothingAnyMore) {
    judge_.begin(Promise::goodbye, kSender, 0, at(2s), "leaves");
    judge_.begin(Promise::ping, kSender, 4, at(5s), "to node 1");
    judge_.on_left(kSender, at(1s));
    expect("ping 4 (to node 1) has no outcome");
}

TEST_F(WorkloadJudgeTest, WhoCrashesIsOwedNothing) {
    submit(1);
    judge_.on_crashed(kSender);
    judge_.check_overdue(at(1h));
    EXPECT_TRUE(judge_.findings().empty());
}

TEST_F(WorkloadJudgeTest, WhoseMessageWasHandledLearnsItOnceAllIsWell) {
    submit(1, {60s, delivery::Repetition::unsafe, delivery::Ordering::none});
    handled(1);
    judge_.on_well(at(20s));
    end(1, Ending::deadline, Handled::maybe, 60s);
    expect("ended deadline, and node 1 had handled it 59000 ms before");
}

TEST_F(WorkloadJudgeTest, NobodyLearnsAnythingOfADeadReceiverOrInTheLastMoment) {
    submit(1, {60s, delivery::Repetition::unsafe, delivery::Ordering::none});
    handled(1);
    submit(2, {29s, delivery::Repetition::unsafe, delivery::Ordering::none});
    handled(2, kNextLife);
    judge_.on_well(at(20s));
    end(2, Ending::deadline, Handled::maybe, 29s);
    judge_.on_crashed(kReceiver);
    end(1, Ending::deadline, Handled::maybe, 60s);
    EXPECT_TRUE(judge_.findings().empty()) << judge_.findings()[0];
}

}  // namespace
}  // namespace grapevine::sim
