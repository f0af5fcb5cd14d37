// What a relay costs: bytes a second and processor time between two clients, the way from client to client, the memory
// of idle clients, and what well-behaved clients notice of hostile ones. The relay is another process (--port, --pid),
// which bench/relay.py starts. Without a port, the same measurements are made of a process that only copies bytes
// between two TCP connections: the floor.

#include <poll.h>
#include <sys/mman.h>
#include <sys/resource.h>

#include <algorithm>
#include <array>
#include <atomic>

#include "bench/figures.hpp"
#include "bench/relay_ends.hpp"
#include "bench/relay_hostile.hpp"
#include "platform/loop/runtime.hpp"
#include "platform/net/sockaddr.hpp"

namespace grapevine::bench {
namespace {

using Frames = RelayEnd::Frames;

// One write of the sender. At most kWritesUnderWay are not received yet, as with QUIC: neither relay has to drop any.
constexpr std::size_t kWriteBytes = 50U * kDatagramBytes;
constexpr std::size_t kWritesUnderWay = 8;
constexpr int kLostAfterMs = 200;

// One end of a connection through a server: sends to the other end, and counts what comes from there.
struct End {
    std::function<void(base::ByteView, Frames)> send;
    std::function<void()> read;
    std::function<std::uint64_t()> received;
    int fd = -1;
};

End relay_end(RelayEnd& end, const base::EndpointId& peer) {
    return {[&end, peer](base::ByteView payload, Frames frames) { end.send(peer, payload, frames); },
            [&end] { end.read(); }, [&end] { return end.received(); }, end.fd()};
}

End plain_end(Stream& stream, std::uint64_t& received) {
    return {[&stream](base::ByteView payload, Frames /*frames*/) { stream.send_all(payload); },
            [&stream, &received] { received += stream.read().size(); }, [&received] { return received; }, stream.fd()};
}

// Copies between the first two connections.
[[noreturn]] void serve_floor(const io::Fd& listener) {
    std::array<pollfd, 2> ends{};
    for (pollfd& end : ends)
        end = {::accept(listener.get(), nullptr, nullptr), POLLIN, 0};
    const io::PageMemory memory(kReadBytes);
    const std::span<std::uint8_t> buffer = memory.all();
    while (::poll(ends.data(), ends.size(), -1) > 0)
        for (std::size_t i = 0; i < ends.size(); ++i) {
            if (ends[i].revents == 0) continue;
            const ssize_t got = ::recv(ends[i].fd, buffer.data(), buffer.size(), 0);
            if (got <= 0) std::_Exit(0);
            for (ssize_t at = 0, sent = 0; at < got; at += sent) {
                sent = ::send(ends[1 - i].fd, buffer.data() + at, static_cast<std::size_t>(got - at), MSG_NOSIGNAL);
                if (sent <= 0) std::_Exit(1);
            }
        }
    std::_Exit(0);
}

std::pair<Child, std::uint16_t> start_floor() {
    const io::Fd listener(::socket(AF_INET, SOCK_STREAM, 0));
    const io::NativeAddr any = io::to_native(base::SocketAddr::v4(127, 0, 0, 1, 0));
    sockaddr_storage own{};
    socklen_t length = sizeof own;
    if (::bind(listener.get(), any.get(), any.length) != 0 || ::listen(listener.get(), 2) != 0 ||
        ::getsockname(listener.get(), reinterpret_cast<sockaddr*>(&own), &length) != 0)
        give_up("the floor");
    return {Child([&] { serve_floor(listener); }), io::from_native(reinterpret_cast<const sockaddr&>(own))->port};
}

void measure_latency(const End& a, const End& b, std::uint64_t round_trips, Figures& figures) {
    const base::Bytes datagram(kDatagramBytes, 1);
    std::vector<double> samples;
    const std::uint64_t at_a = a.received(), at_b = b.received();
    for (std::uint64_t i = 1; i <= round_trips; ++i) {
        const double begin = wall_now();
        a.send(datagram, Frames::shared);
        while (b.received() < at_b + i * kDatagramBytes)
            b.read();
        b.send(datagram, Frames::shared);
        while (a.received() < at_a + i * kDatagramBytes)
            a.read();
        samples.push_back((wall_now() - begin) / 2 * 1e6);
    }
    figures.add("one_way_us_p50", percentile(samples, 0.5), "us");
    figures.add("one_way_us_p99", percentile(samples, 0.99), "us");
}

// What the processes of one bulk share.
struct Bulk {
    std::atomic<std::uint64_t> sent = 0;  // Bytes.
    std::atomic<bool> over = false;
    std::array<int, 2> permits{};  // A pipe: each byte allows a write.

    static Bulk& open() {
        void* const memory = ::mmap(nullptr, sizeof(Bulk), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
        if (memory == MAP_FAILED) give_up("mmap");
        auto* const bulk = new (memory) Bulk;
        if (::pipe(bulk->permits.data()) != 0) give_up("pipe");
        return *bulk;
    }
    void close() {
        ::close(permits[0]);
        ::close(permits[1]);
        ::munmap(this, sizeof(Bulk));
    }
    void allow(std::size_t writes) const {
        const std::array<char, kWritesUnderWay> bytes{};
        if (::write(permits[1], bytes.data(), writes) <= 0) give_up("pipe");
    }
    // Waits for a permit, and goes on without one that was lost.
    void send(const End& from, Frames frames) {
        const base::Bytes data(kWriteBytes, 1);
        pollfd ready{permits[0], POLLIN, 0};
        std::array<char, kWritesUnderWay> taken{};
        while (!over) {
            const bool allowed = ::poll(&ready, 1, kLostAfterMs) > 0;
            const ssize_t writes = allowed ? ::read(permits[0], taken.data(), taken.size()) : 1;
            for (ssize_t i = 0; i < writes && !over; ++i) {
                from.send(data, frames);
                sent += kWriteBytes;
            }
        }
    }
};

// The sender is a process of its own, like the receiver and the server.
void measure_bulk(const Server& server, const End& a, const End& b, Frames frames, double seconds, Figures& figures) {
    Bulk& bulk = Bulk::open();
    Child sender([&] { bulk.send(a, frames); });
    const std::uint64_t first = b.received();
    const double begin = wall_now(), cpu = server.cpu();
    bulk.allow(kWritesUnderWay);
    for (std::uint64_t allowed = first; wall_now() - begin < seconds;) {
        b.read();
        for (; b.received() - allowed >= kWriteBytes; allowed += kWriteBytes)
            bulk.allow(1);
    }
    const auto bytes = static_cast<double>(b.received() - first);
    const std::string prefix = frames == Frames::shared ? "batches" : "singles";
    figures.add(prefix + "_mb_per_s", bytes / 1e6 / (wall_now() - begin), "MB/s");
    figures.add(prefix + "_cpu_s_per_gb", (server.cpu() - cpu) / bytes * 1e9, "s");
    // Nothing may be left on the way: a relay may stop to read from a client that does not read.
    bulk.over = true;
    pollfd more{b.fd, POLLIN, 0};
    while (b.received() - first < bulk.sent && ::poll(&more, 1, kLostAfterMs) > 0)
        b.read();
    sender.wait();
    while (b.received() - first < bulk.sent && ::poll(&more, 1, kLostAfterMs) > 0)
        b.read();
    const auto sent = static_cast<double>(bulk.sent);
    figures.add(prefix + "_lost_percent", (sent - static_cast<double>(b.received() - first)) / sent * 100, "%");
    bulk.close();
}

void measure_traffic(const Server& server, const End& a, const End& b, const Arguments& arguments, Figures& figures) {
    const auto seconds = static_cast<double>(arguments.number("--seconds"));
    measure_latency(a, b, arguments.number("--round-trips"), figures);
    // The child that sends has the only copy of what TLS needs to send more: so each bulk has a direction of its own.
    measure_bulk(server, a, b, Frames::shared, seconds, figures);
    measure_bulk(server, b, a, Frames::single, seconds, figures);
}

// Clients that only stay connected.
class IdleClients {
public:
    void add(const Server& server, base::Rng& rng) {
        constexpr std::size_t kClientsOfAnAddress = 20'000;
        const auto source = static_cast<std::uint8_t>(2 + clients_.size() / kClientsOfAnAddress);
        clients_.push_back(std::make_unique<RelayEnd>(server, rng, source));
        waits_.push_back({clients_.back()->fd(), POLLIN, 0});
    }
    // Answers pings, and sends some.
    void tend(int patience_ms) {
        ::poll(waits_.data(), waits_.size(), patience_ms);
        for (std::size_t i = 0; i < waits_.size(); ++i)
            clients_[i]->keep_alive(waits_[i].revents != 0);
    }

private:
    std::vector<std::unique_ptr<RelayEnd>> clients_;
    std::vector<pollfd> waits_;
};

void measure_idle(const Server& server, base::Rng& rng, const Arguments& arguments, Figures& figures) {
    constexpr std::uint64_t kTendEach = 500;
    constexpr int kTickMs = 100;
    const auto seconds = static_cast<double>(arguments.number("--idle"));
    const auto count = static_cast<double>(arguments.number("--clients"));
    IdleClients clients;
    const double memory = server.private_bytes(), begin = wall_now(), cpu = server.cpu();
    for (std::uint64_t i = 1; i <= arguments.number("--clients"); ++i) {
        clients.add(server, rng);
        if (i % kTendEach == 0) clients.tend(0);
    }
    figures.add("clients_accepted_per_s", count / (wall_now() - begin), "1/s");
    figures.add("cpu_us_to_accept_a_client", (server.cpu() - cpu) / count * 1e6, "us");
    const double idle_begin = wall_now(), idle_cpu = server.cpu();
    do
        clients.tend(kTickMs);
    while (wall_now() - idle_begin < seconds);
    figures.add("cpu_percent_for_idle_clients", (server.cpu() - idle_cpu) / (wall_now() - idle_begin) * 100, "%");
    figures.at_most("idle_client_kib", (server.private_bytes() - memory) / count / 1024, 16, "KiB");
}

void raise_open_files() {
    rlimit files{};
    ::getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max;
    ::setrlimit(RLIMIT_NOFILE, &files);
}

void measure_floor(const Arguments& arguments, Figures& figures) {
    const auto [copier, port] = start_floor();
    const Server server(copier.pid(), port, Channel::plain);
    Stream a(server.connect(), Channel::plain), b(server.connect(), Channel::plain);
    std::uint64_t at_a = 0, at_b = 0;
    measure_traffic(server, plain_end(a, at_a), plain_end(b, at_b), arguments, figures);
}

int run(const Arguments& arguments) {
    Figures figures("relay", arguments);
    raise_open_files();
    if (arguments.number("--port") == 0) {
        measure_floor(arguments, figures);
        return figures.finish();
    }
    base::Rng rng = io::seeded_rng();
    const Server server(static_cast<pid_t>(arguments.number("--pid")),
                        static_cast<std::uint16_t>(arguments.number("--port")),
                        arguments.number("--tls") != 0 ? Channel::tls : Channel::plain);
    if (arguments.number("--clients") > 0) measure_idle(server, rng, arguments, figures);
    if (arguments.number("--seconds") > 0) {
        RelayEnd a(server, rng), b(server, rng);
        measure_traffic(server, relay_end(a, b.id()), relay_end(b, a.id()), arguments, figures);
    }
    if (arguments.number("--hostile") > 0)
        measure_hostile(server, rng, static_cast<double>(arguments.number("--hostile")), figures);
    return figures.finish();
}

}  // namespace
}  // namespace grapevine::bench

int main(int argc, char** argv) {
    using namespace grapevine::bench;
    return run(parse_arguments(argc, argv,
                               {false,
                                false,
                                {{"--port", 0},
                                 {"--pid", 0},
                                 {"--tls", 0},
                                 {"--seconds", 0},
                                 {"--round-trips", 10'000},
                                 {"--clients", 0},
                                 {"--idle", 0},
                                 {"--hostile", 0}}}));
}
