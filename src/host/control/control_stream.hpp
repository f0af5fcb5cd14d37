#pragma once

// A client of a control socket on an event loop. The handler gets each line, and at the end one error: the connection
// could not be made, or was closed. It is never called before open() or ask() returns, nor after close(). It may close,
// reopen or destroy the stream.

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "host/control/control.hpp"
#include "platform/loop/task.hpp"

namespace grapevine::host {

class ControlStream {
public:
    static constexpr base::Duration kSendDeadline = std::chrono::milliseconds(500);  // Timeout for a connect or a send.
    using Handler = std::function<void(const base::Result<std::string>& line)>;

    // `runtime` outlives the stream.
    explicit ControlStream(io::Runtime& runtime, io::ControlPeer peer = io::ControlPeer::node)
        : runtime_(runtime), peer_(peer) {}

    // Connects, and sends the requests at once. Closes an earlier connection.
    void open(const ControlRoute& route, const std::vector<std::string>& requests, Handler handler);
    // Like open(), for one request and one answer. Fails with `busy` if no answer arrives within `deadline`.
    void ask(const ControlRoute& route, const std::string& request, base::Duration deadline, Handler handler);
    void close();
    // Whether the handler is still to be called.
    [[nodiscard]] bool is_open() const { return handler_ != nullptr; }

private:
    base::Status connect(const ControlRoute& route, const std::vector<std::string>& requests);
    void read();
    void finish(const base::Result<std::string>& last);

    io::Runtime& runtime_;
    io::ControlPeer peer_;
    Handler handler_;
    std::optional<ControlClient> client_;
    io::FdWatch watch_;
    io::Task next_;      // Passes a buffered line, or a connect error, to the handler.
    io::Task deadline_;  // Pending while ask() waits.
};

}  // namespace grapevine::host
