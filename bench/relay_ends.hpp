#pragma once

// The relay process that bench_relay measures, and its clients. Each client has a blocking socket, with TLS if the
// relay requires it.

#include <fcntl.h>
#include <gnutls/gnutls.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "bench/clocks.hpp"
#include "net/relay/relay_client.hpp"
#include "platform/files/fd.hpp"
#include "platform/loop/page_memory.hpp"
#include "platform/net/sockaddr.hpp"

namespace grapevine::bench {

inline constexpr std::uint16_t kDatagramBytes = 1200;
inline constexpr std::size_t kReadBytes = 256U * 1024U;

[[noreturn]] inline void give_up(const char* what) {
    std::perror(what);
    std::exit(1);
}

inline base::TimePoint loop_time() {
    return base::TimePoint(std::chrono::duration_cast<base::Duration>(std::chrono::duration<double>(wall_now())));
}

// Runs `work`, and ends with this object at the latest.
class Child {
public:
    explicit Child(const std::function<void()>& work) : pid_(::fork()) {
        if (pid_ < 0) give_up("fork");
        if (pid_ > 0) return;
        ::prctl(PR_SET_PDEATHSIG, SIGKILL);
        work();
        std::_Exit(0);
    }
    ~Child() {
        if (pid_ <= 0) return;
        ::kill(pid_, SIGKILL);
        wait();
    }
    Child(Child&& other) noexcept : pid_(std::exchange(other.pid_, 0)) {}
    Child(const Child&) = delete;
    Child& operator=(const Child&) = delete;
    void wait() { ::waitpid(std::exchange(pid_, 0), nullptr, 0); }
    [[nodiscard]] pid_t pid() const { return pid_; }

private:
    pid_t pid_;
};

enum class Channel : std::uint8_t { plain, tls };

// A process that listens on loopback.
class Server {
public:
    Server(pid_t pid, std::uint16_t port, Channel channel) : pid_(pid), port_(port), channel_(channel) {
        if (::clock_getcpuclockid(pid, &clock_) != 0) give_up("--pid");
    }
    // A loopback address has 28,000 ports for connections to one server, and closed ones are taken for a minute.
    [[nodiscard]] io::Fd connect(std::uint8_t source = 1) const {
        io::Fd fd(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
        const int on = 1;
        ::setsockopt(fd.get(), IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof on);
        ::setsockopt(fd.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
        const io::NativeAddr own = io::to_native(base::SocketAddr::v4(127, 0, 0, source, 0));
        const io::NativeAddr its = io::to_native(base::SocketAddr::v4(127, 0, 0, 1, port_));
        if (::bind(fd.get(), own.get(), own.length) != 0) give_up("bind");
        if (::connect(fd.get(), its.get(), its.length) != 0) give_up("connect");
        return fd;
    }
    [[nodiscard]] std::string url() const {
        return (channel_ == Channel::tls ? "https://127.0.0.1:" : "http://127.0.0.1:") + std::to_string(port_) + "/";
    }
    [[nodiscard]] Channel channel() const { return channel_; }
    [[nodiscard]] double cpu() const {
        timespec time{};
        if (::clock_gettime(clock_, &time) != 0) give_up("the server ended");
        return seconds_of(time);
    }
    [[nodiscard]] double private_bytes() const {
        std::ifstream file("/proc/" + std::to_string(pid_) + "/smaps_rollup");
        std::string word;
        double kilobytes = 0;
        while (file >> word)
            if (word == "Private_Dirty:") file >> kilobytes;
        return kilobytes * 1024;
    }

private:
    pid_t pid_;
    std::uint16_t port_;
    Channel channel_;
    clockid_t clock_{};
};

// Does not check the certificate: its own process started the relay.
class Stream {
public:
    Stream(io::Fd fd, Channel channel) : fd_(std::move(fd)) {
        if (channel == Channel::plain) return;
        static gnutls_certificate_credentials_t nobody = [] {
            gnutls_certificate_credentials_t made = nullptr;
            ::gnutls_certificate_allocate_credentials(&made);
            return made;
        }();
        ::gnutls_init(&tls_, GNUTLS_CLIENT | GNUTLS_NO_SIGNAL);
        ::gnutls_set_default_priority(tls_);
        ::gnutls_credentials_set(tls_, GNUTLS_CRD_CERTIFICATE, nobody);
        ::gnutls_transport_set_int(tls_, fd_.get());
        int status = 0;
        while ((status = ::gnutls_handshake(tls_)) != 0)
            if (::gnutls_error_is_fatal(status) != 0) give_up(::gnutls_strerror(status));
    }
    ~Stream() {
        if (tls_ != nullptr) ::gnutls_deinit(tls_);
    }
    Stream(const Stream&) = delete;
    Stream& operator=(const Stream&) = delete;

    void send_all(base::ByteView bytes) {
        while (!bytes.empty()) {
            const ssize_t sent = tls_ != nullptr ? ::gnutls_record_send(tls_, bytes.data(), bytes.size())
                                                 : ::send(fd_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
            if (sent <= 0) give_up("send");
            bytes = bytes.subspan(static_cast<std::size_t>(sent));
        }
    }
    // Waits for something, which is valid until the next call for any stream.
    std::span<std::uint8_t> read() {
        static const io::PageMemory memory(kReadBytes);
        const std::span<std::uint8_t> buffer = memory.all();
        ssize_t got = 0;
        do
            got = tls_ != nullptr ? ::gnutls_record_recv(tls_, buffer.data(), buffer.size())
                                  : ::recv(fd_.get(), buffer.data(), buffer.size(), 0);
        while (got == GNUTLS_E_AGAIN || got == GNUTLS_E_INTERRUPTED);
        if (got <= 0) give_up("the server closed a connection");
        return buffer.first(static_cast<std::size_t>(got));
    }
    [[nodiscard]] int fd() const { return fd_.get(); }

private:
    io::Fd fd_;
    gnutls_session_t tls_ = nullptr;
};

// Connected and accepted. One process may send while another one reads.
class RelayEnd {
public:
    RelayEnd(const Server& server, base::Rng& rng, std::uint8_t source = 1)
        : key_(base::SecretKey::generate()),
          stream_(server.connect(source), server.channel()),
          client_({server.url()}, like_iroh(), key_, rng, loop_time()) {
        while (!client_.accepted()) {
            flush();
            read();
        }
        flush();
    }
    // Cut into datagrams of kDatagramBytes, which share a frame, or have one each.
    enum class Frames : std::uint8_t { shared, single };
    void send(const base::EndpointId& peer, base::ByteView payload, Frames frames = Frames::shared) {
        const std::size_t step = frames == Frames::shared ? payload.size() : kDatagramBytes;
        for (; !payload.empty(); payload = payload.subspan(std::min(step, payload.size())))
            client_.send({peer, 0, kDatagramBytes, payload.first(std::min(step, payload.size()))});
        flush();
    }
    template <typename OnDatagrams>
    void read(const OnDatagrams& on_datagrams) {
        client_.put(stream_.read(), loop_time());
        while (auto event = client_.next())
            if (const auto* datagrams = std::get_if<wire::RelayDatagrams>(&*event)) on_datagrams(*datagrams);
    }
    void read() {
        read([](const wire::RelayDatagrams& /*datagrams*/) {});
    }
    // What a client does that only stays connected: answers pings, and sends its own.
    void keep_alive(bool readable) {
        if (readable) read();
        if (client_.next_deadline() <= loop_time()) client_.on_deadline(loop_time());
        flush();
    }
    [[nodiscard]] const base::EndpointId& id() const { return key_.id(); }
    [[nodiscard]] std::uint64_t received() const { return client_.counters().bytes_received; }
    [[nodiscard]] int fd() const { return stream_.fd(); }

private:
    static relay::RelayClientConfig like_iroh() {
        relay::RelayClientConfig config;
        config.probe = relay::RelayClientConfig::Probe::answers;
        return config;
    }
    void flush() {
        if (client_.outgoing().empty()) return;
        stream_.send_all(client_.outgoing());
        client_.sent(client_.outgoing().size());
    }
    base::SecretKey key_;
    Stream stream_;
    relay::RelayClient client_;
};

}  // namespace grapevine::bench
