#pragma once

// A blocking client for the control socket of a node or of the supervisor. It sends and receives lines without
// interpreting them; docs/reference/control-socket.md and docs/reference/supervisor.md describe their content.
//
// Every call has a deadline. On an event loop, use a ControlStream (control_stream.hpp).

#include <concepts>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "host/control/node_registry.hpp"
#include "host/control/remote_answer.hpp"
#include "platform/files/fd.hpp"
#include "platform/net/control_socket.hpp"

namespace grapevine::host {

inline constexpr std::size_t kControlLineMax = 96U * 1024U;  // Request size limit; fits the largest message in base64.
inline constexpr std::size_t kControlAnswerMax = 16U * 1024U * 1024U;  // Bytes of an answer.

// The way to a control server: the socket in a directory, and from there perhaps on to another node.
struct ControlRoute {
    ControlRoute() = default;
    template <std::convertible_to<std::filesystem::path> Path>
    ControlRoute(const Path& directory, std::string node = {}) : data_dir(directory), remote(std::move(node)) {}

    std::filesystem::path data_dir;
    std::string remote;                                 // That node's name or id; empty for the local server itself.
    std::string shown_as{};                             // What errors call it, if not `remote`.
    base::Duration patience = std::chrono::seconds(8);  // How long the local node tries to reach it.
    std::size_t line_max = kControlAnswerMax;
};

// Lines of a remote node have passed checked_remote_line(). If that node cannot be reached or refuses, the first read
// fails with the reason.
class ControlClient {
public:
    // Errors: not_found (no such directory, or no server), denied, busy (the listen backlog is full), failed.
    static base::Result<ControlClient> connect(const ControlRoute& route, base::Duration deadline,
                                               io::ControlPeer peer = io::ControlPeer::node);
    // Like connect(), but waits while the listen backlog is full. For commands without an event loop.
    static base::Result<ControlClient> connect_patiently(const ControlRoute& route, base::Duration deadline,
                                                         io::ControlPeer peer = io::ControlPeer::node);

    // Turns this connection to a local node into one to `route.remote`.
    base::Status go_on_to(const ControlRoute& route, base::Duration deadline);

    // Sends a request, one JSON object without a newline. Succeeds even if the server has closed the socket;
    // next_line() then returns the server's reason (too many clients) or an error.
    base::Status send(std::string_view request, base::Duration deadline);
    // The next line, without its newline. Errors: the node closed the socket, or the deadline passed (code busy).
    base::Result<std::string> next_line(base::Duration deadline);
    // Like next_line(), but never waits. Returns nullopt if no complete line has arrived.
    base::Result<std::optional<std::string>> try_line();
    // send(), then next_line().
    base::Result<std::string> ask(std::string_view request, base::Duration deadline);

    // The bytes buffered after the last line.
    [[nodiscard]] const std::string& rest() const { return buffer_; }
    [[nodiscard]] bool is_remote() const { return remote_.has_value(); }
    [[nodiscard]] int fd() const { return socket_.get(); }

private:
    ControlClient(io::Fd socket, std::string subject) : socket_(std::move(socket)), subject_(std::move(subject)) {}
    std::optional<std::string> take_line();
    base::Result<std::optional<std::string>> read_line();
    enum class Direction : std::uint8_t { in, out };
    base::Status wait(Direction direction, base::TimePoint until);

    io::Fd socket_;
    std::string subject_;
    std::string buffer_;
    std::size_t searched_ = 0;
    std::size_t line_max_ = kControlAnswerMax;
    std::optional<RemoteNode> remote_;  // Its id is empty until the local node has reached it.
    Subject subject_of_answer_ = Subject::other;
};

}  // namespace grapevine::host
