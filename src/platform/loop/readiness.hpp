#pragma once

// Descriptors that an event loop can watch in place of something else: a flag, or many sockets.

#include <cstdint>
#include <functional>
#include "platform/files/fd.hpp"

namespace grapevine::io {

// A flag with a descriptor that is readable while the flag is set. Safe from any thread.
class ReadyFlag {
public:
    static base::Result<ReadyFlag> create();
    [[nodiscard]] int fd() const { return fd_.get(); }
    void set();
    void clear();

private:
    Fd fd_;
};

// A set of sockets, with a descriptor that is readable while any of them is ready. A socket costs no memory here, and
// leaves the set when it is closed.
class SocketSet {
public:
    struct Events {
        bool in = false, out = false;  // A socket that has failed is always reported as `in`.
        friend bool operator==(const Events&, const Events&) = default;
    };
    static constexpr int kReadyMax = 32;

    base::Status open();
    [[nodiscard]] int fd() const { return fd_.get(); }
    // Adds a socket, initially watched for input. each_ready() identifies it by `key`.
    void add(const Fd& socket, std::uint64_t key);
    void change(const Fd& socket, std::uint64_t key, Events wanted);
    // Visits up to kReadyMax sockets, without waiting.
    void each_ready(const std::function<void(std::uint64_t key, Events events)>& visit);

private:
    Fd fd_;
};

}  // namespace grapevine::io
