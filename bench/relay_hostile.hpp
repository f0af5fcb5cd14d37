#pragma once

// Measures how hostile clients of a relay affect two well-behaved ones. Datagrams go from one to the other at a steady
// rate, first undisturbed, and then beside
// - a client that never reads, and one that sends it as much as the relay accepts;
// - kUnfinished connections that never finish their handshake, and are reopened when the relay closes them.
//
// The hostile processes run at the lowest priority, so that they do harm only through the relay, and not by taking CPU
// time.

#include <poll.h>
#include <sys/resource.h>
#include <time.h>

#include <algorithm>
#include <cstring>
#include <string>
#include <string_view>
#include <vector>

#include "bench/figures.hpp"
#include "bench/relay_ends.hpp"

namespace grapevine::bench {

inline constexpr std::size_t kUnfinished = 500;
inline constexpr std::uint64_t kDatagramsPerSecond = 5'000;  // 48 Mbit/s.

inline void be_unimportant() {
    ::setpriority(PRIO_PROCESS, 0, 19);
}

inline void flood_who_does_not_read(const Server& server, base::Rng& rng) {
    be_unimportant();
    RelayEnd deaf(server, rng), flooder(server, rng);
    const base::Bytes data(50U * kDatagramBytes, 1);
    while (true)
        flooder.send(deaf.id(), data);
}

inline void never_finish_greetings(const Server& server) {
    be_unimportant();
    constexpr std::string_view kBeginning = "GET /relay HTTP/1.1\r\nHost: relay\r\n";
    const auto begin = [&] {
        io::Fd fd = server.connect();
        static_cast<void>(::send(fd.get(), kBeginning.data(), kBeginning.size(), MSG_NOSIGNAL));
        return fd;
    };
    std::vector<io::Fd> sockets;
    std::vector<pollfd> waits;
    for (std::size_t i = 0; i < kUnfinished; ++i) {
        sockets.push_back(begin());
        waits.push_back({sockets.back().get(), POLLIN, 0});
    }
    while (::poll(waits.data(), waits.size(), -1) > 0)
        for (std::size_t i = 0; i < waits.size(); ++i)
            if (waits[i].revents != 0) {
                sockets[i] = begin();
                waits[i].fd = sockets[i].get();
            }
}

// A datagram holds the time at which it was due, so that a sender who is held up does not hide a delay.
inline void send_steadily(RelayEnd& from, const base::EndpointId& to, std::uint64_t count) {
    base::Bytes datagram(kDatagramBytes);
    const double begin = wall_now();
    for (std::uint64_t i = 0; i < count; ++i) {
        const double due = begin + static_cast<double>(i) / static_cast<double>(kDatagramsPerSecond);
        const auto seconds = static_cast<time_t>(due);
        const timespec until{seconds, static_cast<long>((due - static_cast<double>(seconds)) * 1e9)};
        ::clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, nullptr);
        std::memcpy(datagram.data(), &due, sizeof due);
        from.send(to, datagram);
    }
}

inline void measure_steady(const Server& server, base::Rng& rng, double seconds, const std::string& name,
                           Figures& figures) {
    constexpr int kPatienceMs = 2000;
    RelayEnd a(server, rng), b(server, rng);
    const auto count = static_cast<std::uint64_t>(seconds * static_cast<double>(kDatagramsPerSecond));
    const Child sender([&] { send_steadily(a, b.id(), count); });
    std::vector<double> delays;
    pollfd more{b.fd(), POLLIN, 0};
    while (delays.size() < count && ::poll(&more, 1, kPatienceMs) > 0)
        b.read([&](const wire::RelayDatagrams& datagrams) {
            double due = 0;
            std::memcpy(&due, datagrams.payload.data(), sizeof due);
            delays.push_back((wall_now() - due) * 1e6);
        });
    figures.add(name + "_us_p50", percentile(delays, 0.5), "us");
    figures.add(name + "_us_p99", percentile(delays, 0.99), "us");
    figures.add(name + "_delivered_percent", static_cast<double>(delays.size()) / static_cast<double>(count) * 100,
                "%");
}

inline void measure_hostile(const Server& server, base::Rng& rng, double seconds, Figures& figures) {
    constexpr timespec kUntilTheyAreThere{1, 0};
    measure_steady(server, rng, seconds, "alone", figures);
    const Child flood([&] { flood_who_does_not_read(server, rng); });
    const Child greetings([&] { never_finish_greetings(server); });
    ::nanosleep(&kUntilTheyAreThere, nullptr);
    measure_steady(server, rng, seconds, "beside_hostile", figures);
}

}  // namespace grapevine::bench
