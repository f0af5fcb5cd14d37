// Many leaves in one process, for bench/leaves.py: bench_fleet TOKEN FIRST COUNT SECONDS.
//
// Each joins with the token, has a loopback address of its own, and publishes its monotonic clock every SECONDS. The
// program prints "joined" when all have tickets, and starts them after a line on stdin, each when the one before has
// attached. Starting a node costs more than attaching it, so at a fixed rate this process would be the bottleneck.

#include <chrono>
#include <iostream>
#include <string>
#include <vector>

#include <functional>
#include <grapevine/node.hpp>
#include <utility>

#include "api/cpp/joining.hpp"
#include "api/cpp/node_start.hpp"
#include "platform/loop/runtime.hpp"
#include "platform/process/process.hpp"

namespace {

using namespace grapevine;

void report_after(Node& node, std::chrono::nanoseconds delay, std::chrono::seconds every) {
    node.loop().after(delay, [&node, every] {
        const std::string reading = std::to_string(std::chrono::steady_clock::now().time_since_epoch().count());
        if (const auto done = node.publish("farm/temp", base::as_bytes(reading)); !done)
            std::cerr << done.error().message << '\n';
        report_after(node, every, every);
    });
}

int fail(const std::string& message) {
    std::cerr << "bench_fleet: " << message << '\n';
    return 1;
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 5) return fail("takes TOKEN FIRST COUNT SECONDS");
    const int first = std::stoi(argv[2]), count = std::stoi(argv[3]);
    const std::chrono::seconds every(std::stoi(argv[4]));
    io::raise_descriptor_limit();
    std::vector<Joined> tickets;
    for (int i = first; i < first + count; ++i) {
        NodeOptions options;
        options.token = argv[1];
        options.bind = {"127." + std::to_string(1 + i / 256) + '.' + std::to_string(i % 256) + ".1:0"};
        auto joined = join_mesh(options);
        if (!joined) return fail(joined.error().error.message);
        tickets.push_back(std::move(*joined));
    }
    std::cout << "joined" << std::endl;
    std::cin.get();

    Loop loop;
    loop.runtime().log().set_filter(*telemetry::Filter::parse("off"));
    std::vector<std::unique_ptr<Node>> nodes;
    const auto began = std::chrono::steady_clock::now();
    const std::function<void()> start_next = [&] {
        const std::size_t i = nodes.size();
        if (i == tickets.size()) return;
        NodeStart start(loop, tickets[i].options, std::nullopt);
        start.set_key(tickets[i].key);
        auto started = start.run({});
        if (!started) std::exit(fail(started.error().message));
        Node& node = *nodes.emplace_back(std::move(*started));
        node.on_event([&, is_first = true](const NodeEvent& event) mutable {
            if (event.kind == NodeEvent::Kind::neighbor_up && std::exchange(is_first, false))
                loop.after({}, start_next);
        });
        const std::chrono::nanoseconds period = every;
        const auto phase = period * static_cast<std::int64_t>(i) / count;
        report_after(node, (phase + period - (std::chrono::steady_clock::now() - began) % period) % period, every);
    };
    loop.after({}, start_next);
    loop.run();
}
