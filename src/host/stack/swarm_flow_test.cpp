// Swarms that are filled faster than links carry: nothing is lost, and one slow peer holds nobody up for ever.

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "base/blake3.hpp"
#include "host/stack/cluster_testing.hpp"
#include "kernel/transport/swarm_pacing.hpp"
#include "kernel/wire/gossip.hpp"
#include "net/quic/endpoint.hpp"

namespace grapevine::stack {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kLineBytes = 4000;

class SwarmFlowTest : public ::testing::Test {
protected:
    void join(std::size_t count) {
        for (std::size_t i = 0; i < count; ++i)
            cluster_.add(std::nullopt, "", {});
        for (std::size_t i = 0; i < count; ++i) {
            std::vector<wire::EndpointAddr> via;
            if (i > 0) via.push_back(cluster_.stack(0).addr());
            ASSERT_TRUE(cluster_.stack(i).join_swarm(swarm_, via, cluster_.now()));
            cluster_.settle(i);
        }
        cluster_.run_for(2s);
    }

    // What the first one broadcasts, as fast as it may.
    void fill() {
        while (sent_ < lines_) {
            base::Bytes line(kLineBytes, 'x');
            const std::string number = std::to_string(sent_);
            std::copy(number.begin(), number.end(), line.begin());
            const auto sent = cluster_.stack(0).broadcast(swarm_, line, cluster_.now());
            if (!sent) {
                ASSERT_EQ(sent.error().code, base::ErrorCode::exhausted) << sent.error().message;
                ++refusals_;
                break;
            }
            ++sent_;
        }
        cluster_.settle(0);
    }

    template <typename E>
    std::size_t reports(std::size_t index = 0) {
        std::size_t count = 0;
        for (const auto& event : cluster_.member(index).events)
            count += report_in<E, SwarmFlow>(event) != nullptr ? 1 : 0;
        return count;
    }

    std::size_t received(std::size_t index) {
        std::size_t count = 0;
        for (const auto& event : cluster_.member(index).events)
            count += std::holds_alternative<SwarmReceived>(event) ? 1 : 0;
        return count;
    }

    // Fills on whenever there is room, until all is sent.
    [[nodiscard]] bool send_all(base::Duration limit) {
        std::size_t rooms = 0;
        fill();
        return cluster_.run_until(
            [&] {
                if (reports<SwarmRoom>() == rooms) return sent_ == lines_;
                rooms = reports<SwarmRoom>();
                fill();
                return sent_ == lines_;
            },
            limit);
    }

    TestCluster cluster_{1};
    const base::SwarmId swarm_{base::blake3(base::as_bytes("a full swarm"))};
    std::size_t lines_ = 1000;
    std::size_t sent_ = 0;
    std::size_t refusals_ = 0;
};

TEST_F(SwarmFlowTest, AThousandLinesArriveWholeOverSeveralHops) {
    cluster_.latency = 5ms;
    join(12);
    ASSERT_TRUE(send_all(60s));
    EXPECT_GT(refusals_, 0U) << "the author was never held back";
    const auto all = [&] {
        for (std::size_t i = 1; i < cluster_.size(); ++i)
            if (received(i) < lines_) return false;
        return true;
    };
    EXPECT_TRUE(cluster_.run_until(all, 30s));
    for (std::size_t i = 1; i < cluster_.size(); ++i)
        EXPECT_EQ(received(i), lines_) << i;
}

TEST_F(SwarmFlowTest, ADeadPeerStallsNobody) {
    lines_ = 2500;
    join(3);
    cluster_.silence(2);
    const auto began = cluster_.now();
    ASSERT_TRUE(send_all(30s));
    EXPECT_LT(cluster_.now() - began, 2 * transport::kStallMax);
    EXPECT_TRUE(cluster_.run_until([&] { return received(1) == lines_; }, 10s)) << received(1);
}

// A stack, and a neighbour that is alive and reads nothing until it is told to.
class UnreadSwarm : public ::testing::Test {
protected:
    UnreadSwarm() : stack_({}, key_of(1), rng_, ledger_), reader_(reader_config(), key_of(2), rng_, ledger_) {
        stack_.start({kStackAddr}, now_);
        EXPECT_TRUE(stack_.join_swarm(swarm_, {}, now_));
        const auto connection = reader_.connect(stack_.id(), {kStackAddr}, wire::kGossipAlpn, now_);
        EXPECT_TRUE(run_until([&] { return connected_; }, 1s));
        const auto stream = reader_.open_stream(*connection, quic::Direction::unidirectional);
        base::Bytes join = wire::encode_stream_header(swarm_);
        const base::Bytes frame =
            wire::encode_frame(wire::encode(wire::SwarmMessage{wire::MembershipMessage{wire::Join{}}}));
        join.insert(join.end(), frame.begin(), frame.end());
        EXPECT_TRUE(reader_.write(*connection, *stream, join, false));
        EXPECT_TRUE(run_until([&] { return neighbors_ == 1; }, 1s));
    }
    static base::SecretKey key_of(std::uint8_t fill) { return *base::SecretKey::from_seed(base::Bytes(32, fill)); }
    static quic::Config reader_config() {
        quic::Config config;
        config.alpns = {std::string(wire::kGossipAlpn)};
        return config;
    }

    bool run_until(const std::function<bool()>& done, base::Duration limit) {
        const base::TimePoint end = now_ + limit;
        while (!done() && now_ < end) {
            std::vector<base::Bytes> to_reader, to_stack;
            stack_.flush(now_, split_into(to_reader));
            reader_.flush(now_, split_into(to_stack));
            take_events();
            now_ += 1ms;
            for (const base::Bytes& packet : to_reader)
                reader_.on_datagram({kReaderAddr, kStackAddr, quic::Ecn::not_ect, packet, 0}, now_);
            for (const base::Bytes& packet : to_stack)
                stack_.on_datagram({kStackAddr, kReaderAddr, quic::Ecn::not_ect, packet, 0}, now_);
            if (stack_.next_deadline().value_or(end) <= now_) stack_.on_deadline(now_);
            if (reader_.next_deadline().value_or(end) <= now_) reader_.on_deadline(now_);
        }
        return done();
    }
    static std::function<void(const quic::Transmit&)> split_into(std::vector<base::Bytes>& packets) {
        return [&packets](const quic::Transmit& batch) {
            const std::size_t step = batch.segment_bytes == 0 ? batch.payload.size() : batch.segment_bytes;
            for (std::size_t at = 0; at < batch.payload.size(); at += step) {
                const auto piece = batch.payload.subspan(at, std::min(step, batch.payload.size() - at));
                packets.emplace_back(piece.begin(), piece.end());
            }
        };
    }
    void take_events() {
        while (auto event = stack_.poll_event()) {
            neighbors_ += std::holds_alternative<SwarmNeighborChanged>(*event) ? 1 : 0;
            rooms_ += report_in<SwarmRoom, SwarmFlow>(*event) != nullptr ? 1 : 0;
            behind_ += report_in<SwarmPeerBehind, SwarmFlow>(*event) != nullptr ? 1 : 0;
            if (const auto* missed = report_in<SwarmPeerMissed, SwarmFlow>(*event)) missed_ = missed->messages;
        }
        while (auto event = reader_.poll_event()) {
            connected_ = connected_ || std::holds_alternative<quic::Connected>(*event);
            if (const auto* data = std::get_if<quic::StreamData>(&*event)) {
                unread_.push_back(*data);
                bytes_ += data->data.size();
            }
        }
        for (const quic::StreamData& data : reads_ ? std::exchange(unread_, {}) : std::vector<quic::StreamData>())
            reader_.consume(data.connection, data.stream, data.data.size());
    }
    [[nodiscard]] bool broadcast() {
        base::Bytes line(kLineBytes, 'x');
        const std::string number = std::to_string(++sent_);
        std::copy(number.begin(), number.end(), line.begin());
        return stack_.broadcast(swarm_, line, now_).has_value();
    }

    const base::SocketAddr kStackAddr = base::SocketAddr::v4(10, 0, 0, 1, 1);
    const base::SocketAddr kReaderAddr = base::SocketAddr::v4(10, 0, 0, 2, 2);
    const base::SwarmId swarm_{base::blake3(base::as_bytes("an unread swarm"))};
    base::TimePoint now_{1000s};
    base::Rng rng_{1};
    telemetry::Ledger ledger_;
    Stack stack_;
    quic::Endpoint reader_;
    std::vector<quic::StreamData> unread_;
    bool connected_ = false;
    bool reads_ = false;
    std::size_t neighbors_ = 0, rooms_ = 0, behind_ = 0, bytes_ = 0, sent_ = 0;
    std::optional<std::uint64_t> missed_;
};

TEST_F(UnreadSwarm, TheAuthorWaitsForAWhileAndIsToldWhatWasMissed) {
    // There is room again within kBurstTime, until the queue of the one who reads nothing is full.
    const auto is_full = [&] {
        if (broadcast()) return false;
        rooms_ = 0;
        return !run_until([&] { return rooms_ > 0; }, 2 * transport::kBurstTime);
    };
    ASSERT_TRUE(run_until(is_full, 20s));
    EXPECT_EQ(behind_, 0U);
    ASSERT_TRUE(run_until([&] { return behind_ == 1 && rooms_ > 0; }, 2 * transport::kStallMax))
        << "others wait for ever";
    EXPECT_FALSE(missed_);
    std::size_t more = 0;
    ASSERT_TRUE(run_until([&] { return (more += broadcast() ? 1 : 0) >= 3000; }, 20s));
    reads_ = true;
    ASSERT_TRUE(run_until([&] { return missed_.has_value(); }, 20s));
    EXPECT_GT(*missed_, 0U);
    EXPECT_LT(*missed_, 3000U);
}

}  // namespace
}  // namespace grapevine::stack
