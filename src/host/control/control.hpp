#pragma once

// A blocking client for the control socket of a node or of the supervisor. It sends and receives lines without
// interpreting them; docs/reference/control-socket.md and docs/reference/supervisor.md describe their content.
//
// Every call has a deadline. On an event loop, use a ControlStream (control_stream.hpp).

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "host/control/node_registry.hpp"
#include "platform/files/fd.hpp"
#include "platform/net/control_socket.hpp"

namespace grapevine::host {

inline constexpr std::size_t kControlLineMax = 96U * 1024U;  // Request size limit; fits the largest message in base64.
inline constexpr std::size_t kControlAnswerMax = 16U * 1024U * 1024U;  // Bytes of an answer.

class ControlClient {
public:
    // Errors: not_found (no such directory, or no server), denied, busy (the listen backlog is full), failed.
    static base::Result<ControlClient> connect(const std::filesystem::path& data_dir, base::Duration deadline,
                                               io::ControlPeer peer = io::ControlPeer::node);
    // Like connect(), but waits while the listen backlog is full. For commands without an event loop.
    static base::Result<ControlClient> connect_patiently(const std::filesystem::path& data_dir, base::Duration deadline,
                                                         io::ControlPeer peer = io::ControlPeer::node);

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
    [[nodiscard]] int fd() const { return socket_.get(); }

private:
    ControlClient(io::Fd socket, std::string subject) : socket_(std::move(socket)), subject_(std::move(subject)) {}
    std::optional<std::string> take_line();
    enum class Direction : std::uint8_t { in, out };
    base::Status wait(Direction direction, base::TimePoint until);

    io::Fd socket_;
    std::string subject_;
    std::string buffer_;
    std::size_t searched_ = 0;
};

}  // namespace grapevine::host
