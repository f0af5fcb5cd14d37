// Many leaves in one process, for bench/leaves.py: bench_fleet TOKEN FIRST COUNT SECONDS.
//
// Each joins with the token, has a loopback address of its own, and publishes its monotonic clock every SECONDS. The
// program prints "joined" when all have tickets, and starts them after a line on stdin.

#include <chrono>
#include <iostream>
#include <string>
#include <vector>

#include <grapevine/node.hpp>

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
    for (std::size_t i = 0; i < tickets.size(); ++i)
        loop.after(std::chrono::nanoseconds(every) * i / count, [&, i] {
            NodeStart start(loop, tickets[i].options, std::nullopt);
            start.set_key(tickets[i].key);
            auto node = start.run({});
            if (!node) std::exit(fail(node.error().message));
            report_after(*nodes.emplace_back(std::move(*node)), {}, every);
        });
    loop.run();
}
