#pragma once

// Descriptors that an event loop can watch in place of something else: a flag, or many sockets.

#include <cstdint>
#include <functional>
#include "platform/files/fd.hpp"

namespace grapevine::io {

// Readable while it is set. Safe from any thread.
class ReadyFlag {
public:
    static base::Result<ReadyFlag> create();
    [[nodiscard]] int fd() const { return fd_.get(); }
    void set();
    void clear();

private:
    Fd fd_;
};

// Readable while one of its sockets is ready. A socket costs no memory here, and leaves the set when it is closed.
class SocketSet {
public:
    struct Events {
        bool in = false, out = false;  // A socket that has failed is always reported as `in`.
        friend bool operator==(const Events&, const Events&) = default;
    };
    static constexpr int kReadyMax = 32;

    base::Status open();
    [[nodiscard]] int fd() const { return fd_.get(); }
    // `key` names the socket to the visitor of each_ready(). At first it waits for input.
    void add(const Fd& socket, std::uint64_t key);
    void change(const Fd& socket, std::uint64_t key, Events wanted);
    // Visits up to kReadyMax sockets, without waiting.
    void each_ready(const std::function<void(std::uint64_t key, Events events)>& visit);

private:
    Fd fd_;
};

}  // namespace grapevine::io
