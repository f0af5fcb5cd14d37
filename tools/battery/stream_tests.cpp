// Tests that named byte streams echo correctly, and that an unread stream does not block others.

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "cli/shared/numbers.hpp"
#include "tools/battery/battery.hpp"
#include "tools/commands/chaos/arena.hpp"

namespace grapevine::apps {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t kEchoedLeast = 64U << 10U, kEchoedMost = 1U << 20U;

constexpr std::size_t kFloodStreams = 8;  // Of each visitor.
constexpr std::size_t kFloodVisitors = 4;
constexpr base::Duration kFlood = 10s;
constexpr std::size_t kFloodBytes = 1024;        // Echoed per round.
constexpr base::Duration kHeldUp = 5s;           // A stream without an answer for this long counts as blocked.
constexpr std::size_t kUnreadBytes = 8U << 20U;  // More than all buffers and windows along the path can hold.

base::Status check_stream(Ground& ground, const Place& place, std::size_t& bytes) {
    const auto visitor = ground.visit(place);
    if (!visitor) return tl::unexpected(visitor.error());
    const auto stream = (*visitor)->open_bytes(place.name);
    if (!stream) return tl::unexpected(stream.error());
    const base::Bytes sent = ground.random_bytes(kEchoedLeast, kEchoedMost);
    (*visitor)->write(*stream, sent, node::Last::yes);
    const Visitor::Heard& heard = (*visitor)->heard(*stream);
    if (const auto over = (*visitor)->wait([&] { return heard.is_over(); }); !over) return over;
    if (heard.reset) return base::fail(place.name + ": reset a stream");
    if (heard.bytes != sent) return base::invalid(place.name + ": a stream's echo differs from the data sent");
    bytes += sent.size();
    return {};
}

// 32 streams to one node. The first one is written to, and never read.
class Flood {
public:
    Flood(Ground& ground, const Place& place) : ground_(ground), place_(place) {}

    base::Status run() {
        if (const auto opened = open(); !opened) return opened;
        std::array<Visitor*, kFloodVisitors> visitors{};
        std::transform(visitors_.begin(), visitors_.end(), visitors.begin(), [](const auto& one) { return one.get(); });
        const base::TimePoint end = now() + kFlood;
        Lane& unread = lanes_.front();
        unread.visitor->stop_reading(unread.stream);
        unread.visitor->write(unread.stream, ground_.random_bytes(kUnreadBytes, kUnreadBytes), node::Last::no);
        for (std::size_t i = 1; i < lanes_.size(); ++i)
            begin_round(lanes_[i]);
        (void)Visitor::serve(visitors, kFlood + 1s, [&] { return go_on() || now() >= end || interrupted != 0; });
        return judge();
    }
    [[nodiscard]] std::size_t rounds() const { return rounds_; }
    [[nodiscard]] base::Duration longest() const { return longest_; }

private:
    struct Lane {
        Visitor* visitor;
        quic::StreamRef stream;
        base::Bytes sent{};
        base::TimePoint since{};
    };

    [[nodiscard]] base::TimePoint now() const { return ground_.cluster().now(); }

    base::Status open() {
        for (std::size_t i = 0; i < kFloodVisitors; ++i) {
            auto visitor = ground_.visit(place_);
            if (!visitor) return tl::unexpected(visitor.error());
            for (std::size_t k = 0; k < kFloodStreams; ++k) {
                const auto stream = (*visitor)->open_bytes(place_.name);
                if (!stream) return tl::unexpected(stream.error());
                lanes_.push_back({visitor->get(), *stream});
            }
            visitors_.push_back(std::move(*visitor));
        }
        return {};
    }
    void begin_round(Lane& lane) {
        lane.sent = ground_.random_bytes(kFloodBytes, kFloodBytes);
        lane.since = now();
        lane.visitor->write(lane.stream, lane.sent, node::Last::no);
    }
    // Starts another round on each stream that got its echo. Returns true on failure.
    bool go_on() {
        for (std::size_t i = 1; i < lanes_.size() && !wrong_; ++i) {
            Lane& lane = lanes_[i];
            Visitor::Heard& heard = lane.visitor->heard(lane.stream);
            const base::Duration waited = now() - lane.since;
            if (heard.is_over()) wrong_ = base::Error{base::ErrorCode::failed, "ended a stream"};
            if (waited > kHeldUp) wrong_ = base::Error{base::ErrorCode::failed, "a stream was held up"};
            if (heard.bytes.size() < kFloodBytes) continue;
            if (heard.bytes != lane.sent)
                wrong_ = base::Error{base::ErrorCode::invalid, "the echo differs from the data sent"};
            longest_ = std::max(longest_, waited);
            ++rounds_;
            heard.bytes.clear();
            begin_round(lane);
        }
        return wrong_.has_value();
    }
    [[nodiscard]] base::Status judge() const {
        for (const auto& visitor : visitors_)
            if (visitor->lost()) return tl::unexpected(*visitor->lost());
        if (interrupted != 0) return base::fail("interrupted");
        if (wrong_) return base::fail(wrong_->code, place_.name + ": " + wrong_->message);
        for (std::size_t i = 1; i < lanes_.size(); ++i)
            if (now() - lanes_[i].since > kHeldUp) return base::fail(place_.name + ": a stream was held up");
        if (lanes_.front().visitor->unsent(lanes_.front().stream) == 0)
            return base::invalid(place_.name + ": took " + std::to_string(kUnreadBytes) +
                                 " bytes on a stream that nobody reads");
        return {};
    }

    Ground& ground_;
    const Place& place_;
    std::vector<std::unique_ptr<Visitor>> visitors_;
    std::vector<Lane> lanes_;
    std::size_t rounds_ = 0;
    base::Duration longest_{};
    std::optional<base::Error> wrong_;
};

}  // namespace

Finding stream_echo(Ground& ground) {
    std::size_t bytes = 0;
    const auto done = ground.at_each([&](const Place& place) { return check_stream(ground, place, bytes); });
    return finding(done, ground, amount_text(static_cast<double>(bytes), "By") + " there and back");
}

Finding stream_flood(Ground& ground) {
    std::string measured;
    const auto done = ground.at_one([&](const Place& place) {
        Flood flood(ground, place);
        auto status = flood.run();
        measured = std::to_string(flood.rounds()) + " round trips, the longest " +
                   nanoseconds_text(flood.longest().count()) + ", at " + place.name;
        return status;
    });
    return finding(done, ground, std::move(measured));
}

}  // namespace grapevine::apps
