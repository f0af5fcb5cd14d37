#pragma once

// A load generator. It submits messages to a name at a given rate, and counts their outcomes and latencies.
//
// Rules
//  1. The load is open loop: the rate alone decides when each message is due. Latency counts from that moment, so it
//     includes the time that a message waited for its turn (no coordinated omission). Above 1,000 messages a second,
//     those of one millisecond are all due at its start.
//  2. At most `unanswered_max` messages are in flight. Further ones, and those that the node does not accept, are
//     submitted later. Any that are left at the end are reported as not submitted.
//  3. With rate 0 the load is closed loop: `unanswered_max` messages are always in flight, and latency counts from
//     submission.
//  4. When its time is over, the producer waits for the last outcomes. A message that has none two seconds after its
//     deadline counts as lost.

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>

#include <grapevine/node.hpp>

namespace grapevine {

struct ProducerOptions {
    std::string name{};                     // As Node::send takes it.
    std::uint32_t rate = 1000;              // Messages a second, up to 1,000,000; 0: a closed loop.
    std::chrono::milliseconds duration{0};  // Up to 30 days; 0: until stop().
    std::size_t size = 200;                 // Bytes of a message, up to 60 KiB.
    enum class Kind { send, request };
    Kind kind = Kind::send;
    DeliveryOptions delivery{};
    std::uint32_t unanswered_max = 2048;           // Limit on messages in flight; 1 to 16384.
    std::chrono::milliseconds report_every{1000};  // At least 10 ms; 0: only the final report.
    // If not empty, each outcome is appended to this file in 18 bytes: incarnation and sequence of the message (big
    // endian), Delivery::Ending, Delivery::Handled.
    std::filesystem::path outcomes_file{};
};

// Latency of acknowledged messages, from due time to outcome. Accurate to 1.6 %.
struct LatencySummary {
    std::uint64_t count = 0;
    std::chrono::nanoseconds p50{0}, p90{0}, p99{0}, p999{0}, max{0};
};

struct ProducerReport {
    static constexpr std::size_t kEndings = static_cast<std::size_t>(Delivery::Ending::cancelled) + 1;

    std::chrono::nanoseconds elapsed{0};  // Since the start.
    std::uint64_t due = 0;                // Messages due so far; with rate 0, those submitted.
    std::uint64_t submitted = 0;
    std::uint64_t unanswered = 0;  // Submitted, with no outcome yet. In the final report, these are lost.
    std::array<std::uint64_t, kEndings> ended{};  // By Delivery::Ending.
    double acknowledged_per_s = 0;  // Since the previous report. In the final report, over the whole submission period.
    LatencySummary interval{};      // Since the report before.
    LatencySummary whole{};
    std::string error{};  // Why it ended early: the node refused the message as invalid, or a file's error.

    [[nodiscard]] std::uint64_t count(Delivery::Ending ending) const { return ended[static_cast<std::size_t>(ending)]; }
};

class Producer {
public:
    using Listener = std::function<void(const ProducerReport&)>;

    // Starts at once. `on_end` is called once, last, and may destroy the producer. `node` must outlive the producer.
    static Result<std::unique_ptr<Producer>> start(Node& node, const ProducerOptions& options, Listener on_report,
                                                   Listener on_end);
    // Messages in flight continue, but their outcomes are not reported.
    ~Producer();
    Producer(const Producer&) = delete;
    Producer& operator=(const Producer&) = delete;

    // Ends the run as if its duration had elapsed.
    void stop();

private:
    class Impl;
    explicit Producer(std::unique_ptr<Impl> impl);
    std::unique_ptr<Impl> impl_;
};

}  // namespace grapevine
