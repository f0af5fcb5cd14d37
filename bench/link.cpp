// A long link between two TUN devices, for bench/forward.py: a delay, a rate with a queue, and random loss. It treats
// TCP and UDP alike. It ends when its standard input does.
//
// Usage: bench_link FD FD DELAY_US BITS_PER_SECOND LOSS_PER_MILLION

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdio>
#include <deque>
#include <random>
#include <string>
#include <string_view>

#include <poll.h>
#include <unistd.h>

namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

struct Direction {
    int from, to;
    Clock::duration delay;
    long rate, loss;
    std::minstd_rand rng;
    Clock::time_point free_at{};
    std::deque<std::pair<Clock::time_point, std::string>> packets{};

    // The queue holds one round trip, the usual rule for routers.
    void receive(Clock::time_point now) {
        std::array<char, 2048> buffer;
        for (ssize_t size = 0; (size = ::read(from, buffer.data(), buffer.size())) > 0;) {
            if (free_at - now > std::max<Clock::duration>(2 * delay, 10ms) ||
                static_cast<long>(rng() % 1'000'000) < loss)
                continue;
            free_at = std::max(free_at, now) + std::chrono::nanoseconds(size * 8'000'000'000 / rate);
            packets.emplace_back(free_at + delay, std::string(buffer.data(), static_cast<std::size_t>(size)));
        }
    }

    // Returns when the next packet is due.
    Clock::time_point deliver(Clock::time_point now) {
        for (; !packets.empty() && packets.front().first <= now; packets.pop_front())
            static_cast<void>(::write(to, packets.front().second.data(), packets.front().second.size()) > 0);
        return packets.empty() ? now + 500ms : packets.front().first;
    }
};

template <typename Number>
Number number_of(std::string_view text) {
    Number number = 0;
    std::from_chars(text.begin(), text.end(), number);
    return number;
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 6 || number_of<long>(argv[4]) <= 0) {
        std::fputs("usage: bench_link FD FD DELAY_US BITS_PER_SECOND LOSS_PER_MILLION\n", stderr);
        return 2;
    }
    Direction there{
        number_of<int>(argv[1]),  number_of<int>(argv[2]),  std::chrono::microseconds(number_of<long>(argv[3])),
        number_of<long>(argv[4]), number_of<long>(argv[5]), std::minstd_rand(1)};
    Direction back{there.to, there.from, there.delay, there.rate, there.loss, std::minstd_rand(2)};
    std::array<pollfd, 3> ready{{{there.from, POLLIN, 0}, {back.from, POLLIN, 0}, {STDIN_FILENO, POLLIN, 0}}};
    while (ready[2].revents == 0) {
        const Clock::time_point now = Clock::now();
        there.receive(now);
        back.receive(now);
        const Clock::duration left = std::min(there.deliver(now), back.deliver(now)) - now;
        const timespec wait{0, std::clamp<std::chrono::nanoseconds>(left, 100us, 500ms).count()};
        ::ppoll(ready.data(), ready.size(), &wait, nullptr);
    }
}
