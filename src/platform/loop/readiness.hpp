#pragma once

// What an event loop can wait for besides single descriptors: a flag, and a set of many sockets.

#include <cstdint>
#include <functional>
#include <memory>

#include "platform/files/fd.hpp"
#include "platform/loop/runtime.hpp"

namespace grapevine::io {

// A flag with a descriptor that is readable while the flag is set. Threads that share it must hold a lock.
class ReadyFlag {
public:
    static base::Result<ReadyFlag> create();
    [[nodiscard]] int fd() const { return fd_.get(); }
    void set(bool is_set);

private:
    Fd fd_, writer_;
    bool is_set_ = false;
};

// Watches many sockets. On Linux a socket costs no memory here, and those that are ready are visited in one turn.
class SocketSet {
public:
    struct Events {
        bool in = false, out = false;  // A socket that has failed is reported as `in`.
        friend bool operator==(const Events&, const Events&) = default;
    };
    struct Handlers {
        std::function<void(std::uint64_t key, Events events)> visit;
        std::function<void()> after_visits;  // Only this one may remove sockets.
    };
    static constexpr int kReadyMax = 32;  // Visits in one turn.

    // Destroy the set before its sockets are closed.
    SocketSet(Runtime& runtime, Handlers handlers);
    ~SocketSet();
    base::Status open();

    // Adds a socket, initially watched for input.
    void add(const Fd& socket, std::uint64_t key);
    void change(const Fd& socket, std::uint64_t key, Events wanted);
    // Call this just before the socket is closed. On Windows, a closed socket that is still watched stops the loop.
    void remove(std::uint64_t key);

private:
    struct Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace grapevine::io
