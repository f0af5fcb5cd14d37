// A publisher and a subscriber on the public interface, for bench/events.py, which describes their arguments.

#include <cstring>
#include <iostream>
#include <thread>

#include <grapevine/grapevine.hpp>

#include "bench/clocks.hpp"
#include "bench/figures.hpp"

namespace grapevine::bench {
namespace {

constexpr std::string_view kTopic = "bench/events";

template <typename Value>
Value or_exit(Result<Value> result) {
    if (result) return std::move(*result);
    std::cerr << "bench_events: " << result.error().message << '\n';
    std::exit(1);
}

NodeOptions options_of(std::string type) {
    NodeOptions options;
    options.mesh = "bench";
    options.type = std::move(type);
    options.bind = {"127.0.0.1:0"};
    return options;
}

struct Publisher {
    Node& node;
    std::uint64_t count;
    std::vector<std::uint8_t> payload;
    double rate;
    std::uint64_t made = 0;

    // A thousand at a time, so that the loop has its turns.
    void publish() {
        for (int left = rate > 0 ? 1 : 1000; left > 0 && made < count; --left) {
            const double now = wall_now();
            std::memcpy(payload.data(), &now, sizeof now);
            auto position = node.publish(kTopic, payload, {}, [is_last = made + 1 == count](const Status& stored) {
                if (!stored) std::exit(1);
                if (is_last) std::cout << "done" << std::endl;
            });
            if (!position && position.error().code == Error::Code::busy) return;
            or_exit(std::move(position));
            ++made;
        }
        const auto pause = std::chrono::nanoseconds(rate > 0 ? static_cast<std::int64_t>(1e9 / rate) : 0);
        if (made < count) node.loop().after(pause, [this] { publish(); });
    }
};

void publish(const char* folder, std::uint64_t count, std::size_t bytes, double rate) {
    Loop loop;
    NodeOptions options = options_of("publisher");
    options.data_dir = folder;
    options.events.retention_bytes = std::uint64_t{4} << 30U;
    const auto node = or_exit(Node::start(loop, options));
    Publisher publisher{*node, count, std::vector<std::uint8_t>(bytes), rate};
    node->on_publish_room([&] { publisher.publish(); });
    // So that subscribers are linked to the log when the clock starts, as they are to a server.
    or_exit(node->publish("bench/begun", {}));
    std::cout << node->ticket() << std::endl;
    const std::jthread starter([&] {
        std::cin.get();
        loop.post([&] { publisher.publish(); });
    });
    loop.run();
}

void subscribe(const char* seed, std::uint64_t count) {
    Loop loop;
    NodeOptions options = options_of("subscriber");
    options.seeds = {seed};
    const auto node = or_exit(Node::start(loop, options));
    std::uint64_t received = 0;
    std::vector<double> delays;
    const auto take = [&](Subscription& events) {
        while (const auto told = events.next()) {
            const auto* event = std::get_if<Event>(&*told);
            if (event != nullptr && event->topic != kTopic) std::cout << "ready" << std::endl;
            if (event == nullptr || event->topic != kTopic) continue;
            double sent = 0;
            std::memcpy(&sent, event->payload.data(), sizeof sent);
            if (delays.size() < 10'000) delays.push_back(wall_now() - sent);
            if (++received == count)
                std::cout << std::fixed << wall_now() << ' ' << median(delays) << ' ' << percentile(delays, 0.99)
                          << std::endl;
        }
    };
    const auto subscription = or_exit(node->subscribe("bench/*", {.from = SubscribeOptions::From::start}, take));
    loop.run();
}

}  // namespace
}  // namespace grapevine::bench

int main(int argc, char** argv) {
    const std::string_view role = argc > 1 ? argv[1] : "";
    if (role == "pub" && argc == 6)
        grapevine::bench::publish(argv[2], std::stoull(argv[3]), std::stoull(argv[4]), std::stod(argv[5]));
    else if (role == "sub" && argc == 4)
        grapevine::bench::subscribe(argv[2], std::stoull(argv[3]));
    else
        std::cerr << "usage: bench_events pub FOLDER COUNT BYTES RATE | sub TICKET COUNT\n";
    return 2;
}
