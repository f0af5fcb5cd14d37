// A mesh node that sends long streams, and measures those that come: for tests of what a stream bears.
//   tests_stream_node --mesh mesh1 --seed TICKET
//   grapevine send THIS_NODE 'RECEIVER BYTES BYTES_PER_SECOND'     makes it send a stream; 0 bytes a second: no limit
//
// Each node that receives one prints JSON lines: {"event":"progress","bytes":..} for each kReportBytes, and at the end
// {"event":"received","bytes":..,"whole":..,"end":..,"longest_pause_ms":..,"pauses":[[when,ms],..]}. A pause is a time
// without new bytes, from the first byte to the last; `when` it ended is in seconds of CLOCK_MONOTONIC.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <grapevine/grapevine.hpp>

namespace {

using Clock = std::chrono::steady_clock;
using grapevine::ByteStream;

constexpr std::size_t kReportBytes = 1'000'000;
constexpr std::size_t kPatternBytes = 1'048'573;  // A prime: bytes that are lost or doubled shift all that follow.
constexpr auto kPauseMin = std::chrono::milliseconds(100);  // Shorter ones are not listed.
constexpr auto kTick = std::chrono::milliseconds(10);
constexpr auto kOpenDeadline = std::chrono::seconds(20);

const std::vector<std::uint8_t>& pattern() {
    static const std::vector<std::uint8_t> bytes = [] {
        std::vector<std::uint8_t> all(kPatternBytes);
        std::uint32_t state = 1;
        for (std::uint8_t& byte : all) {
            state = state * 1664525U + 1013904223U;
            byte = static_cast<std::uint8_t>(state >> 24U);
        }
        return all;
    }();
    return bytes;
}

// What the stream has from `offset` on, at least one byte.
std::span<const std::uint8_t> content_at(std::uint64_t offset) {
    return std::span(pattern()).subspan(static_cast<std::size_t>(offset % kPatternBytes));
}

double milliseconds(Clock::duration time) {
    return std::chrono::duration<double, std::milli>(time).count();
}

const char* name(grapevine::StreamEnd::Cause cause) {
    using Cause = grapevine::StreamEnd::Cause;
    switch (cause) {
        case Cause::finished: return "finished";
        case Cause::reset: return "reset";
        case Cause::reset_here: return "reset_here";
        case Cause::lost: return "lost";
        case Cause::leaving: return "leaving";
    }
    return "unknown";
}

class Receiver final : public grapevine::StreamListener {
public:
    void on_data(ByteStream stream, std::span<const std::uint8_t> data, bool fin) override {
        const auto now = Clock::now();
        if (received_ > 0 && !data.empty()) note_pause(now);
        heard_ = now;
        while (!data.empty()) {
            const auto expected = content_at(received_);
            const std::size_t size = std::min(expected.size(), data.size());
            whole_ =
                whole_ && std::equal(data.begin(), data.begin() + static_cast<std::ptrdiff_t>(size), expected.begin());
            const bool is_news = received_ / kReportBytes != (received_ + size) / kReportBytes;
            received_ += size;
            data = data.subspan(size);
            if (is_news) report("{\"event\":\"progress\",\"bytes\":" + std::to_string(received_) + "}");
        }
        if (fin) static_cast<void>(stream.finish());
    }

    void on_end(ByteStream, const grapevine::StreamEnd& end) override {
        std::ostringstream line;
        line << "{\"event\":\"received\",\"bytes\":" << received_ << ",\"whole\":" << (whole_ ? "true" : "false")
             << ",\"end\":\"" << name(end.cause) << "\",\"longest_pause_ms\":" << milliseconds(longest_)
             << ",\"pauses\":[" << pauses_ << "]}";
        report(line.str());
    }

private:
    static void report(const std::string& line) {
        std::printf("%s\n", line.c_str());
        std::fflush(stdout);
    }

    void note_pause(Clock::time_point now) {
        const auto pause = now - heard_;
        longest_ = std::max(longest_, pause);
        if (pause < kPauseMin) return;
        std::ostringstream entry;
        entry.precision(3);
        entry << std::fixed << (pauses_.empty() ? "" : ",") << '['
              << std::chrono::duration<double>(now.time_since_epoch()).count() << ',' << milliseconds(pause) << ']';
        pauses_ += entry.str();
    }

    std::uint64_t received_ = 0;
    bool whole_ = true;
    Clock::time_point heard_;
    Clock::duration longest_{};
    std::string pauses_;
};

struct Order {
    std::string receiver;
    std::uint64_t bytes = 0;
    std::uint64_t rate = 0;
};

class Sender final : public grapevine::StreamListener {
public:
    Sender(grapevine::Loop& loop, Order order) : loop_(loop), order_(std::move(order)) {}

    void on_open(ByteStream stream) override {
        began_ = Clock::now();
        push(stream);
        if (order_.rate > 0) tick(stream, alive_);
    }
    void on_room(ByteStream stream) override { push(stream); }
    void on_end(ByteStream, const grapevine::StreamEnd& end) override {
        std::fprintf(stderr, "sent %llu bytes: %s\n", static_cast<unsigned long long>(sent_), name(end.cause));
    }

private:
    void tick(ByteStream stream, const std::weak_ptr<int>& alive) {
        loop_.after(kTick, [this, stream, alive]() mutable {
            if (alive.expired() || sent_ == order_.bytes) return;
            push(stream);
            tick(stream, alive);
        });
    }

    // As much as is due by now, and as the send buffer takes.
    void push(ByteStream& stream) {
        std::uint64_t due = order_.bytes;
        if (order_.rate > 0) {
            const double seconds = std::chrono::duration<double>(Clock::now() - began_).count();
            due = std::min(due, static_cast<std::uint64_t>(seconds * static_cast<double>(order_.rate)));
        }
        while (sent_ < due) {
            const auto rest = content_at(sent_);
            const std::size_t size = std::min<std::size_t>(rest.size(), due - sent_);
            const auto taken = stream.write(rest.first(size));
            if (!taken) return;
            sent_ += *taken;
            if (*taken < size) return;
        }
        if (sent_ == order_.bytes) static_cast<void>(stream.finish());
    }

    grapevine::Loop& loop_;
    Order order_;
    Clock::time_point began_;
    std::uint64_t sent_ = 0;
    std::shared_ptr<int> alive_ = std::make_shared<int>();
};

grapevine::Handler take_orders(grapevine::Node& node) {
    return [&node](const grapevine::Incoming& incoming, const grapevine::Answerer& answer) {
        std::istringstream words(std::string(incoming.payload.begin(), incoming.payload.end()));
        Order order;
        words >> order.receiver >> order.bytes >> order.rate;
        if (order.bytes == 0) return answer({});  // No order.
        const std::string to = order.receiver;
        const auto opened = node.open_stream(
            to, kOpenDeadline, std::make_unique<Sender>(node.loop(), std::move(order)),
            [answer](const grapevine::Delivery& delivery) {
                const bool is_open = delivery.ending == grapevine::Delivery::Ending::acknowledged;
                answer({is_open ? grapevine::Answer::Disposition::done : grapevine::Answer::Disposition::failed, {}});
            });
        if (!opened) answer({grapevine::Answer::Disposition::failed, {}});
    };
}

}  // namespace

int main(int argc, char** argv) {
    grapevine::NodePreset preset;
    preset.type = "streamer";
    preset.on_start = [](grapevine::Node& node) -> grapevine::Status {
        if (auto served = node.serve("", take_orders(node), {.allow = {"*"}}); !served) return served;
        return node.serve_streams("", [](const grapevine::IncomingStream&) { return std::make_unique<Receiver>(); },
                                  {"*"});
    };
    return grapevine::node_main(preset, argc, argv);
}
