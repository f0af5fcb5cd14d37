#include "platform/net/host_resolver.hpp"

#include <algorithm>
#include <cctype>
#include <map>
#include <optional>
#include <utility>

#include <ares.h>

#include "base/ip_text.hpp"
#include "platform/loop/process_ledger.hpp"
#include "platform/loop/task.hpp"
#include "platform/net/sockaddr.hpp"

namespace grapevine::io {

namespace {

using Addresses = std::vector<base::SocketAddr>;

bool is_localhost(std::string host) {
    std::transform(host.begin(), host.end(), host.begin(), [](unsigned char c) { return std::tolower(c); });
    if (!host.empty() && host.back() == '.') host.pop_back();
    return host == "localhost" || host.ends_with(".localhost");
}

Addresses localhost(std::uint16_t port) {
    return {base::SocketAddr::v4(127, 0, 0, 1, port),
            base::SocketAddr::v6({0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1}, port)};
}

struct Answer {
    Addresses addresses{};
    base::Bytes message{};  // The response to a TXT query.
};

Addresses addresses(const ares_addrinfo& info) {
    Addresses found;
    for (const ares_addrinfo_node* node = info.nodes; node != nullptr; node = node->ai_next) {
        const auto address = from_native(*node->ai_addr);
        if (address && found.size() < Resolver::kAddressesMax) found.push_back(*address);
    }
    return found;
}

}  // namespace

class Resolver::Impl {
public:
    Impl(Runtime& runtime, ResolverOptions options) : runtime_(runtime), options_(std::move(options)) {}
    ~Impl() { cancel(); }
    Impl(const Impl&) = delete;
    Impl& operator=(const Impl&) = delete;

    using Outcome = base::Result<Answer>;
    using Settled = std::function<void(Outcome)>;

    void lookup(const std::string& host, std::uint16_t port, base::TimePoint deadline, Settled done);
    void lookup_txt(const std::string& name, base::TimePoint deadline, Settled done);
    void cancel();

private:
    struct Socket {
        FdWatch watch;
        HeldFd held;  // c-ares opens and closes it.
        bool writing = false;
    };
    // Returns false if the lookup already has its result.
    bool begin(const std::string& host, Settled done);
    bool open(base::TimePoint deadline);
    base::Status open_channel();
    void ask(std::uint16_t port);
    void process(ares_socket_t readable, ares_socket_t writable);
    void settle();
    void arm_timer();
    void on_socket(int fd, bool reads, bool writes);
    void wait_writable(int fd);
    void on_answer(int status, ares_addrinfo* info);
    void on_text(int status, base::ByteView message);
    void finish_later(Outcome outcome);
    void close_channel();

    Runtime& runtime_;
    ResolverOptions options_;
    std::string host_;
    Settled done_;
    std::optional<Outcome> outcome_;
    ares_channel channel_ = nullptr;
    std::map<int, Socket> sockets_;
    Task timer_;
    Task deadline_;
    Task report_;
};

bool Resolver::Impl::begin(const std::string& host, Settled done) {
    cancel();
    host_ = host;
    done_ = std::move(done);
    if (!host.empty() && host.size() <= kHostBytesMax && host.find('\0') == std::string::npos) return true;
    finish_later(base::invalid("host '" + host.substr(0, 64) + "': not a host name"));
    return false;
}

bool Resolver::Impl::open(base::TimePoint deadline) {
    if (const auto opened = open_channel(); !opened) {
        finish_later(tl::unexpected(opened.error()));
        return false;
    }
    deadline_.at(runtime_, deadline, {},
                 [this] { finish_later(base::fail("host '" + host_ + "': no name server answered in time")); });
    return true;
}

void Resolver::Impl::lookup(const std::string& host, std::uint16_t port, base::TimePoint deadline, Settled done) {
    if (!begin(host, std::move(done))) return;
    if (const auto ip = base::parse_ip(host)) return finish_later(Answer{{base::SocketAddr{ip->family, ip->ip, port}}});
    if (is_localhost(host)) return finish_later(Answer{localhost(port)});
    if (open(deadline)) ask(port);
}

// c-ares 1.28 deprecates ares_query(), but 1.18 lacks its replacement.
void Resolver::Impl::lookup_txt(const std::string& name, base::TimePoint deadline, Settled done) {
    constexpr int kClassIn = 1, kTypeTxt = 16;
    if (!begin(name, std::move(done)) || !open(deadline)) return;
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
    ares_query(
        channel_, name.c_str(), kClassIn, kTypeTxt,
        [](void* self, int status, int, unsigned char* message, int size) {
            static_cast<Impl*>(self)->on_text(status, {message, static_cast<std::size_t>(size)});
        },
        this);
#pragma GCC diagnostic pop
    settle();
}

void Resolver::Impl::cancel() {
    report_.cancel();
    done_ = nullptr;
    outcome_.reset();
    close_channel();
}

// Closing calls on_answer() for the pending query, and on_socket() for the sockets.
void Resolver::Impl::close_channel() {
    timer_.cancel();
    deadline_.cancel();
    if (auto* const channel = std::exchange(channel_, nullptr); channel != nullptr) ares_destroy(channel);
    sockets_.clear();
}

base::Status Resolver::Impl::open_channel() {
    [[maybe_unused]] static const int started = ares_library_init(ARES_LIB_INIT_ALL);
    ares_options options{};
    options.sock_state_cb = [](void* self, ares_socket_t fd, int reads, int writes) {
        static_cast<Impl*>(self)->on_socket(static_cast<int>(fd), reads != 0, writes != 0);
    };
    options.sock_state_cb_data = this;
    options.timeout = static_cast<int>(std::chrono::milliseconds(2000).count());
    static_assert(kTryTimeout == std::chrono::milliseconds(2000));
    options.tries = kTries;
    int status = ares_init_options(&channel_, &options, ARES_OPT_SOCK_STATE_CB | ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES);
    if (status == ARES_SUCCESS && !options_.servers.empty())
        status = ares_set_servers_ports_csv(channel_, options_.servers.c_str());
    if (status != ARES_SUCCESS) return base::fail("host '" + host_ + "': " + ares_strerror(status));
    return {};
}

void Resolver::Impl::ask(std::uint16_t port) {
    ares_addrinfo_hints hints{};
    hints.ai_family = AF_UNSPEC;
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_flags = ARES_AI_NUMERICSERV;
    const std::string service = std::to_string(port);
    ares_getaddrinfo(
        channel_, host_.c_str(), service.c_str(), &hints,
        [](void* self, int status, int, ares_addrinfo* info) { static_cast<Impl*>(self)->on_answer(status, info); },
        this);
    settle();
}

// The final callback during close_channel(), when channel_ is null, is ignored.
void Resolver::Impl::on_answer(int status, ares_addrinfo* info) {
    if (channel_ != nullptr && !outcome_) {
        if (status != ARES_SUCCESS || info == nullptr)
            outcome_ = base::fail("host '" + host_ + "': " + ares_strerror(status));
        else if (Addresses found = addresses(*info); found.empty())
            outcome_ = base::fail("host '" + host_ + "': has no address");
        else
            outcome_ = Answer{std::move(found)};
    }
    if (info != nullptr) ares_freeaddrinfo(info);
}

void Resolver::Impl::on_text(int status, base::ByteView message) {
    if (channel_ == nullptr || outcome_) return;
    if (status == ARES_SUCCESS)
        outcome_ = Answer{{}, {message.begin(), message.end()}};
    else
        outcome_ = base::fail("host '" + host_ + "': " + ares_strerror(status));
}

void Resolver::Impl::on_socket(int fd, bool reads, bool writes) {
    const auto it = sockets_.find(fd);
    if (!reads && !writes) {  // It is about to be closed.
        if (it != sockets_.end()) sockets_.erase(it);
        return;
    }
    if (it == sockets_.end()) {
        auto watch = runtime_.watch(fd, [this, fd] { process(fd, ARES_SOCKET_BAD); });
        if (!watch) return;  // The query will time out.
        sockets_.emplace(fd, Socket{std::move(*watch), HeldFd(fd), false});
    }
    sockets_.find(fd)->second.writing = writes;
}

void Resolver::Impl::wait_writable(int fd) {
    sockets_.at(fd).watch.when_writable([this, fd] { process(ARES_SOCKET_BAD, fd); });
}

void Resolver::Impl::process(ares_socket_t readable, ares_socket_t writable) {
    if (channel_ == nullptr) return;
    ares_process_fd(channel_, readable, writable);
    settle();
}

void Resolver::Impl::settle() {
    if (outcome_) return finish_later(std::move(*outcome_));
    for (const auto& [fd, socket] : sockets_)
        if (socket.writing) wait_writable(fd);
    arm_timer();
}

void Resolver::Impl::arm_timer() {
    timer_.cancel();
    timeval time{};
    if (ares_timeout(channel_, nullptr, &time) == nullptr) return;
    const base::Duration wait = std::chrono::seconds(time.tv_sec) + std::chrono::microseconds(time.tv_usec);
    timer_.after(runtime_, wait, std::chrono::milliseconds(10), [this] { process(ARES_SOCKET_BAD, ARES_SOCKET_BAD); });
}

void Resolver::Impl::finish_later(Outcome outcome) {
    close_channel();
    outcome_.reset();
    report_.at(runtime_, runtime_.now(), {}, [this, outcome = std::move(outcome)]() mutable {
        const Settled done = std::exchange(done_, nullptr);
        if (done) done(std::move(outcome));
    });
}

Resolver::Resolver(Runtime& runtime, ResolverOptions options)
    : impl_(std::make_unique<Impl>(runtime, std::move(options))) {}
Resolver::~Resolver() = default;

void Resolver::lookup(const std::string& host, std::uint16_t port, base::TimePoint deadline, Done done) {
    impl_->lookup(host, port, deadline, [done = std::move(done)](base::Result<Answer> outcome) {
        if (outcome)
            done(std::move(outcome->addresses));
        else
            done(tl::unexpected(outcome.error()));
    });
}
void Resolver::lookup_txt(const std::string& name, base::TimePoint deadline, DoneText done) {
    impl_->lookup_txt(name, deadline, [done = std::move(done)](base::Result<Answer> outcome) {
        if (outcome)
            done(std::move(outcome->message));
        else
            done(tl::unexpected(outcome.error()));
    });
}
void Resolver::cancel() {
    impl_->cancel();
}

}  // namespace grapevine::io
