// Attacks real nodes on this machine, over real sockets, under many keys. tests/attacks.py runs it.
//   tests_attacker ATTACK MESH KEYS ACTS_PER_SECOND NETWORKS SECONDS THIRD_PARTY TICKET...
//
// tools/sim/attacks.cpp lists the attacks. Each key has a socket of its own, at 127.1.N.1 with N below NETWORKS. An act
// dials a node if the key has no connection with it, and otherwise does what the attack is about. At the end, or after
// SIGTERM, the program prints {"acts":..,"bytes_sent":..}. It sends to loopback addresses only.

#include <netinet/in.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <memory>
#include <string>
#include <vector>

#include "base/assert.hpp"
#include "platform/net/sockaddr.hpp"
#include "tools/sim/hostile_peer.hpp"

namespace {

using namespace grapevine;  // NOLINT(google-build-using-namespace): the program is about nothing else.
using namespace std::chrono_literals;

base::TimePoint now() {
    return base::TimePoint(std::chrono::steady_clock::now().time_since_epoch());
}

sockaddr_in native(const base::SocketAddr& address) {
    sockaddr_in out{};
    out.sin_family = AF_INET;
    out.sin_port = htons(address.port);
    std::memcpy(&out.sin_addr, address.ip.data(), sizeof out.sin_addr);
    return out;
}

base::SocketAddr from_native(const sockaddr_in& address) {
    base::SocketAddr out;
    std::memcpy(out.ip.data(), &address.sin_addr, sizeof address.sin_addr);
    out.port = ntohs(address.sin_port);
    return out;
}

std::uint64_t bytes_sent = 0;

// One key, and its socket.
class Stranger {
public:
    Stranger(sim::Campaign& campaign, const base::SocketAddr& host, telemetry::Ledger& ledger)
        : socket_(socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0)),
          peer_(campaign, *base::SecretKey::from_seed(campaign.random_bytes(32)), bind_to(host), ledger) {}
    Stranger(const Stranger&) = delete;
    Stranger& operator=(const Stranger&) = delete;
    ~Stranger() { close(socket_); }
    [[nodiscard]] int descriptor() const { return socket_; }

    void act() {
        peer_.act(now());
        flush();
    }

    void receive() {
        std::array<std::uint8_t, 2048> buffer;
        sockaddr_in from{};
        socklen_t length = sizeof from;
        ssize_t bytes = 0;
        while ((bytes = recvfrom(socket_, buffer.data(), buffer.size(), 0, reinterpret_cast<sockaddr*>(&from),
                                 &length)) > 0)
            peer_.on_datagram(from_native(from), {buffer.data(), static_cast<std::size_t>(bytes)}, now());
        flush();
    }

    void expire(base::TimePoint time) {
        if (peer_.endpoint.next_deadline().value_or(base::TimePoint::max()) > time) return;
        peer_.endpoint.on_deadline(time);
        flush();
    }

private:
    [[nodiscard]] base::SocketAddr bind_to(const base::SocketAddr& host) const {
        sockaddr_in local = native(host);
        socklen_t length = sizeof local;
        GRAPEVINE_ASSERT(bind(socket_, reinterpret_cast<sockaddr*>(&local), length) == 0, "a socket for each key");
        getsockname(socket_, reinterpret_cast<sockaddr*>(&local), &length);
        return from_native(local);
    }

    void flush() {
        peer_.flush(now(), [this](const quic::Transmit& batch) { send(batch); });
    }

    void send(const quic::Transmit& batch) const {
        if (!batch.remote.is_loopback()) return;
        const sockaddr_in to = native(batch.remote);
        const std::size_t step = batch.segment_bytes == 0 ? batch.payload.size() : batch.segment_bytes;
        for (std::size_t at = 0; at < batch.payload.size(); at += step) {
            const std::size_t bytes = std::min(step, batch.payload.size() - at);
            if (sendto(socket_, &batch.payload[at], bytes, 0, reinterpret_cast<const sockaddr*>(&to), sizeof to) > 0)
                bytes_sent += bytes;
        }
    }

    int socket_;
    sim::HostilePeer peer_;
};

volatile std::sig_atomic_t is_told_to_end = 0;

// Returns the number of acts. Those for which the machine has no time are left out.
std::uint64_t run(const std::vector<std::unique_ptr<Stranger>>& strangers, std::int64_t rate, base::Duration length) {
    const int poller = epoll_create1(0);
    for (const auto& stranger : strangers) {
        epoll_event readable{EPOLLIN, {stranger.get()}};
        epoll_ctl(poller, EPOLL_CTL_ADD, stranger->descriptor(), &readable);
    }
    std::uint64_t acts = 0;
    const base::TimePoint end = now() + length;
    base::TimePoint act_at = now(), expire_at = now();
    for (base::TimePoint time = now(); time < end && is_told_to_end == 0; time = now()) {
        for (act_at = std::max(act_at, time - 100ms); act_at <= time; act_at += base::Duration(1s) / rate)
            strangers[acts++ % strangers.size()]->act();
        if (time >= expire_at) {
            expire_at = time + 20ms;
            for (const auto& stranger : strangers)
                stranger->expire(time);
        }
        std::array<epoll_event, 512> ready;
        const int count = epoll_wait(poller, ready.data(), static_cast<int>(ready.size()), 5);
        for (const epoll_event& event : std::span(ready).first(static_cast<std::size_t>(std::max(count, 0))))
            static_cast<Stranger*>(event.data.ptr)->receive();
    }
    close(poller);
    return acts;
}

}  // namespace

int main(int argc, char** argv) {
    const std::vector<std::string> words(argv + 1, argv + argc);
    sim::Campaign campaign;
    campaign.attack = words.size() < 8 ? nullptr : sim::find_attack(words[0]);
    if (campaign.attack == nullptr) {
        std::fputs("usage: tests_attacker ATTACK MESH KEYS RATE NETWORKS SECONDS THIRD_PARTY TICKET...\n", stderr);
        return 2;
    }
    campaign.unix_time_at_zero = std::chrono::system_clock::now().time_since_epoch() - now().time_since_epoch();
    campaign.rng = base::Rng(static_cast<std::uint64_t>(now().time_since_epoch().count()));
    campaign.mesh = words[1];
    campaign.third_party = base::SocketAddr::parse(words[6]).value();
    GRAPEVINE_ASSERT(campaign.third_party.is_loopback(), "the third party is on this machine");
    for (const std::string& ticket : std::span(words).subspan(7))
        campaign.nodes.push_back(wire::parse_ticket(ticket).value());
    rlimit descriptors{};
    getrlimit(RLIMIT_NOFILE, &descriptors);
    descriptors.rlim_cur = descriptors.rlim_max;
    setrlimit(RLIMIT_NOFILE, &descriptors);
    std::signal(SIGTERM, [](int) { is_told_to_end = 1; });
    telemetry::Ledger ledger;
    std::vector<std::unique_ptr<Stranger>> strangers;
    for (int n = 0; n < std::stoi(words[2]); ++n) {
        const auto host = base::SocketAddr::v4(127, 1, static_cast<std::uint8_t>(n % std::stoi(words[4])), 1, 0);
        strangers.push_back(std::make_unique<Stranger>(campaign, host, ledger));
    }
    std::puts(R"({"event":"ready"})");
    std::fflush(stdout);
    const std::uint64_t acts = run(strangers, std::stoi(words[3]), std::chrono::seconds(std::stoi(words[5])));
    const std::string last =
        R"({"event":"ended","acts":)" + std::to_string(acts) + R"(,"bytes_sent":)" + std::to_string(bytes_sent) + "}";
    std::puts(last.c_str());
}
