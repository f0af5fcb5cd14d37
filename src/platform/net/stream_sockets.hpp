#pragma once

// The TCP and Unix sockets of forwarding: listeners, and connections to backends.
//
// - A socket is reset when it is closed, also by the death of this process, unless close_in_order() was called.
// - Connections leave the last kDescriptorsKept descriptors to the node itself.
// - A backend must not be the listener of a forward, or connections could go in circles. That listener may belong to
//   another node on this host, so each holds a mark (unix_sockets.hpp), by which it is recognised.

#include <functional>
#include <memory>
#include <vector>

#include "net/wire/stream_addr.hpp"
#include "platform/loop/process_ledger.hpp"
#include "platform/loop/task.hpp"
#include "platform/net/host_resolver.hpp"

namespace grapevine::io {

inline constexpr int kDescriptorsKept = 32;
// Timeout for connecting to a backend. Allows for TCP's SYN retransmissions after one and three seconds.
inline constexpr base::Duration kBackendDialMax = std::chrono::seconds(4);

void close_in_order(Fd socket);
// Returns and clears the socket's pending error, or 0 if there is none.
int take_error(const Fd& socket);

class ForwardListener {
public:
    // Receives a client and its address, or the error that caused a client to be reset or left waiting.
    using Accepted = std::function<void(base::Result<Fd> socket, const std::string& from)>;

    // A Unix socket is accessible only to this user. A stale socket file is replaced.
    static base::Result<std::unique_ptr<ForwardListener>> open(Runtime& runtime, const wire::StreamAddr& addr,
                                                               Accepted accepted);
    ~ForwardListener();
    ForwardListener(const ForwardListener&) = delete;
    ForwardListener& operator=(const ForwardListener&) = delete;

    // Stops accepting until resume(). Clients wait in the kernel's queue meanwhile.
    void pause();
    void resume();

private:
    ForwardListener(Runtime& runtime, Accepted accepted) : runtime_(runtime), accepted_(std::move(accepted)) {}
    void accept();

    Runtime& runtime_;
    Accepted accepted_;
    ConnectionRoom room_{2};
    Fd socket_, marker_;
    std::string file_;
    FdWatch watch_;
    Task retry_;
    bool is_paused_ = false;
};

// Tries the addresses of a backend one after the other.
class BackendDial {
public:
    using Done = std::function<void(base::Result<Fd> socket)>;

    // `done` is called once, later, within kBackendDialMax. It may destroy this.
    BackendDial(Runtime& runtime, const wire::StreamAddr& backend, Done done);
    BackendDial(const BackendDial&) = delete;
    BackendDial& operator=(const BackendDial&) = delete;

private:
    void connect();
    void on_result(int error);
    void finish(base::Result<Fd> result);

    Runtime& runtime_;
    Done done_;
    std::unique_ptr<Resolver> resolver_;
    std::string path_;                    // Of a Unix socket.
    std::vector<base::SocketAddr> left_;  // Otherwise, the addresses that are still to be tried.
    Fd socket_;
    FdWatch watch_;
    Task next_, timeout_;
};

}  // namespace grapevine::io
