#include "platform/loop/readiness.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <map>
#include <span>
#include <utility>

#if GRAPEVINE_LINUX
#include <sys/epoll.h>
#include <sys/eventfd.h>
#endif

#include "platform/net/stream_io.hpp"

namespace grapevine::io {

#if GRAPEVINE_LINUX

base::Result<ReadyFlag> ReadyFlag::create() {
    ReadyFlag flag;
    flag.fd_ = Fd(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
    if (!flag.fd_.valid()) return tl::unexpected(system_error("the queue's descriptor", "cannot be made", errno));
    return flag;
}

void ReadyFlag::set(bool is_set) {
    if (std::exchange(is_set_, is_set) == is_set) return;
    eventfd_t count = 0;
    is_set ? ::eventfd_write(fd(), 1) : ::eventfd_read(fd(), &count);
}

struct SocketSet::Impl {
    Runtime& runtime;
    Handlers handlers;
    Fd epoll{};
    FdWatch watch{};

    void control(int operation, const Fd& socket, std::uint64_t key, Events wanted) const {
        epoll_event event{};
        if (wanted.in) event.events |= EPOLLIN;
        if (wanted.out) event.events |= EPOLLOUT;
        event.data.u64 = key;
        ::epoll_ctl(epoll.get(), operation, socket.get(), &event);
    }

    void visit_ready() const {
        std::array<epoll_event, kReadyMax> ready{};
        const int count = std::max(::epoll_wait(epoll.get(), ready.data(), kReadyMax, 0), 0);
        for (const epoll_event& one : std::span(ready).first(static_cast<std::size_t>(count)))
            handlers.visit(one.data.u64,
                           {(one.events & (EPOLLIN | EPOLLHUP | EPOLLERR)) != 0, (one.events & EPOLLOUT) != 0});
        handlers.after_visits();
    }
};

base::Status SocketSet::open() {
    impl_->epoll = Fd(::epoll_create1(EPOLL_CLOEXEC));
    if (!impl_->epoll.valid()) return tl::unexpected(system_error("sockets", "cannot be waited for", errno));
    auto watch = impl_->runtime.watch(impl_->epoll.get(), [this] { impl_->visit_ready(); });
    if (!watch) return tl::unexpected(watch.error());
    impl_->watch = std::move(*watch);
    return {};
}

void SocketSet::add(const Fd& socket, std::uint64_t key) {
    impl_->control(EPOLL_CTL_ADD, socket, key, {.in = true});
}

void SocketSet::change(const Fd& socket, std::uint64_t key, Events wanted) {
    impl_->control(EPOLL_CTL_MOD, socket, key, wanted);
}

void SocketSet::remove(std::uint64_t) {}  // Closing the socket does it.

#else

base::Result<ReadyFlag> ReadyFlag::create() {
    auto ends = socket_pair();
    if (!ends) return tl::unexpected(ends.error());
    ReadyFlag flag;
    flag.fd_ = std::move(ends->first);
    flag.writer_ = std::move(ends->second);
    return flag;
}

void ReadyFlag::set(bool is_set) {
    if (std::exchange(is_set_, is_set) == is_set) return;
    std::array<std::uint8_t, 1> byte{};
    if (is_set) {
        send_some(writer_.get(), byte);
        return;
    }
    while (receive_some(fd(), byte).would_block)
        wait_for({fd()});  // On Windows the pair is a TCP connection, and the byte may still be under way.
}

struct SocketSet::Impl {
    struct Member {
        FdWatch watch;
        bool wants_out = false;
    };
    Runtime& runtime;
    Handlers handlers;
    std::map<std::uint64_t, Member> members{};

    void visit(std::uint64_t key, Events events) const {
        handlers.visit(key, events);
        handlers.after_visits();
    }

    void await_room(std::uint64_t key) {
        const auto member = members.find(key);
        if (member == members.end() || !member->second.wants_out) return;
        member->second.watch.when_writable([this, key] {
            if (members.at(key).wants_out) visit(key, {.out = true});
            await_room(key);
        });
    }
};

base::Status SocketSet::open() {
    return {};
}

void SocketSet::add(const Fd& socket, std::uint64_t key) {
    auto watch = impl_->runtime.watch(socket.get(), [this, key] { impl_->visit(key, {.in = true}); });
    impl_->members[key] = {std::move(watch).value_or(FdWatch())};
}

void SocketSet::change(const Fd&, std::uint64_t key, Events wanted) {
    Impl::Member& member = impl_->members.at(key);
    wanted.in ? member.watch.resume_reading() : member.watch.pause_reading();
    member.wants_out = wanted.out;
    impl_->await_room(key);
}

void SocketSet::remove(std::uint64_t key) {
    impl_->members.erase(key);
}

#endif

SocketSet::SocketSet(Runtime& runtime, Handlers handlers) : impl_(new Impl{runtime, std::move(handlers)}) {}
SocketSet::~SocketSet() = default;

}  // namespace grapevine::io
