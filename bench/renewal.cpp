// What the renewal of tickets costs in one simulated closed mesh: the bytes that all nodes send in the minutes in which
// each renews its ticket once, less those of as many idle minutes.

#include <cstdint>

#include "bench/figures.hpp"
#include "tools/sim/operator.hpp"

namespace {

using namespace grapevine;
using namespace std::chrono_literals;

// Tickets of a day are due after 8 to 12 hours.
constexpr int kStepsOfAPeriod = 13;
constexpr auto kStep = 5s;

// Bytes that all nodes send while the wall clocks go forward by `hours` in each step.
double bytes_of_a_period(sim::Operator& closed, std::size_t nodes, std::chrono::hours hours) {
    const auto sent = [&] {
        double bytes = 0;
        for (std::size_t node = 0; node < nodes; ++node)
            bytes += static_cast<double>(closed.world().counters(node).bytes_sent);
        return bytes;
    };
    const double before = sent();
    for (int step = 0; step < kStepsOfAPeriod; ++step) {
        closed.world().skip(hours);
        closed.run_for(kStep);
    }
    return sent() - before;
}

}  // namespace

int main(int argc, char** argv) {
    const auto arguments = bench::parse_arguments(argc, argv, {.numbers = {{"--nodes", 100}}});
    const std::size_t nodes = std::max<std::size_t>(2, arguments.number("--nodes"));
    bench::Figures figures("renewal", arguments);
    sim::StackWorld world({}, 1);
    sim::Operator closed(world);
    const std::size_t issuer = closed.init("home", "hub", closed.usual_limits());
    for (std::size_t node = 1; node < nodes; ++node) {
        closed.join(closed.invite(issuer, {"worker"}));
        closed.run_for(20ms);
    }
    closed.run_for(90s);
    double renewals = 0;
    closed.world().on_event([&](std::size_t, const stack::Event& event) {
        if (std::holds_alternative<stack::TicketReplaced>(event)) ++renewals;
    });
    const double idle = bytes_of_a_period(closed, nodes, 0h), renewing = bytes_of_a_period(closed, nodes, 1h);
    const auto count = static_cast<double>(nodes);
    const double each = (renewing - idle) / count, idle_rate = idle / count / (kStepsOfAPeriod * kStep.count());
    figures.add("renewals", renewals, "");
    figures.add("bytes_of_a_node_until_all_have_renewed", each, "B");
    figures.add("idle_bytes_of_a_node", idle_rate, "B/s");
    // The usual ticket of 30 days is renewed after 10 at the earliest.
    figures.add("share_of_idle_traffic", 100 * each / (idle_rate * 10 * 86'400), "%");
    if (renewals != count) figures.fail("not each node has renewed once");
    return figures.finish();
}
