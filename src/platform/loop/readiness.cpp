#include "platform/loop/readiness.hpp"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <array>
#include <cerrno>
#include <span>

namespace grapevine::io {

namespace {

void control_epoll(const Fd& epoll, int operation, const Fd& socket, std::uint64_t key, SocketSet::Events wanted) {
    epoll_event event{};
    if (wanted.in) event.events |= EPOLLIN;
    if (wanted.out) event.events |= EPOLLOUT;
    event.data.u64 = key;
    ::epoll_ctl(epoll.get(), operation, socket.get(), &event);
}

}  // namespace

base::Result<ReadyFlag> ReadyFlag::create() {
    ReadyFlag flag;
    flag.fd_ = Fd(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
    if (!flag.fd_.valid()) return tl::unexpected(system_error("the queue's descriptor", "cannot be made", errno));
    return flag;
}

void ReadyFlag::set() {
    ::eventfd_write(fd(), 1);
}

void ReadyFlag::clear() {
    eventfd_t count = 0;
    ::eventfd_read(fd(), &count);
}

base::Status SocketSet::open() {
    fd_ = Fd(::epoll_create1(EPOLL_CLOEXEC));
    return fd_.valid() ? base::Status() : tl::unexpected(system_error("sockets", "cannot be waited for", errno));
}

void SocketSet::add(const Fd& socket, std::uint64_t key) {
    control_epoll(fd_, EPOLL_CTL_ADD, socket, key, {.in = true});
}

void SocketSet::change(const Fd& socket, std::uint64_t key, Events wanted) {
    control_epoll(fd_, EPOLL_CTL_MOD, socket, key, wanted);
}

void SocketSet::each_ready(const std::function<void(std::uint64_t, Events)>& visit) {
    std::array<epoll_event, kReadyMax> ready{};
    const int count = std::max(::epoll_wait(fd(), ready.data(), kReadyMax, 0), 0);
    for (const epoll_event& one : std::span(ready).first(static_cast<std::size_t>(count)))
        visit(one.data.u64, {(one.events & (EPOLLIN | EPOLLHUP | EPOLLERR)) != 0, (one.events & EPOLLOUT) != 0});
}

}  // namespace grapevine::io
