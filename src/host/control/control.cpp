#include "host/control/control.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <ctime>
#include <thread>

#include <boost/json/serialize.hpp>

#include "platform/files/files.hpp"
#include "platform/loop/clock.hpp"
#include "platform/net/control_socket.hpp"
#include "platform/net/stream_io.hpp"
#include "services/common/operation.hpp"

namespace grapevine::host {

namespace {

constexpr auto kQueueFullPause = std::chrono::milliseconds(10);

}  // namespace

base::Result<ControlClient> ControlClient::connect(const ControlRoute& route, base::Duration deadline,
                                                   io::ControlPeer peer) {
    auto socket = io::connect_control_socket(route.data_dir, peer);
    if (!socket) return tl::unexpected(socket.error());
    const std::string_view who = peer == io::ControlPeer::node ? "node at" : "supervisor at";
    ControlClient client(std::move(*socket), io::file_subject(who, route.data_dir));
    if (const auto status = client.wait(Direction::out, io::read_clock() + deadline); !status)
        return tl::unexpected(status.error());
    client.line_max_ = route.line_max;
    if (const auto sent = route.remote.empty() ? base::Status() : client.go_on_to(route, deadline); !sent)
        return tl::unexpected(sent.error());
    return client;
}

base::Status ControlClient::go_on_to(const ControlRoute& route, base::Duration deadline) {
    const std::int64_t patience_ms = std::clamp<std::int64_t>(base::in_ms(route.patience), 1, 60'000);
    const boost::json::object request{{"op", "connect"}, {"node", route.remote}, {"deadline_ms", patience_ms}};
    const base::Status sent = send(boost::json::serialize(request), deadline);
    subject_ = route.shown_as.empty() ? route.remote : route.shown_as;
    remote_.emplace();
    return sent;
}

base::Result<ControlClient> ControlClient::connect_patiently(const ControlRoute& route, base::Duration deadline,
                                                             io::ControlPeer peer) {
    const base::TimePoint until = io::read_clock() + deadline;
    auto client = connect(route, deadline, peer);
    while (!client && client.error().code == base::ErrorCode::busy && io::read_clock() < until) {
        // style: allow sleep, because the kernel does not signal when the backlog has room, and nothing else runs here.
        std::this_thread::sleep_for(kQueueFullPause);
        client = connect(route, until - io::read_clock(), peer);
    }
    return client;
}

base::Status ControlClient::wait(Direction direction, base::TimePoint until) {
    while (true) {
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - io::read_clock());
        const bool reads = direction == Direction::in;
        if (io::wait_for({fd(), reads, !reads}, std::max(left, {}))) return {};
        if (left.count() <= 0) return base::fail(base::ErrorCode::busy, subject_ + ": no answer in time");
    }
}

base::Status ControlClient::send(std::string_view request, base::Duration deadline) {
    if (request.size() + 1 > kControlLineMax)
        return base::invalid("request: longer than " + std::to_string(kControlLineMax) + " bytes");
    if (remote_) {
        if (has_secret(request))
            return base::fail(base::ErrorCode::denied,
                              subject_ + ": a secret key is not sent to another host; type this there");
        subject_of_answer_ = subject_of_answer(request);
    }
    const base::TimePoint until = io::read_clock() + deadline;
    const std::string line = std::string(request) + '\n';
    std::string_view rest = line;
    while (!rest.empty()) {
        const io::Transfer sent = io::send_some(fd(), base::as_bytes(rest));
        rest.remove_prefix(sent.bytes);
        if (sent.error == EPIPE || sent.error == ECONNRESET) return {};
        if (sent.error != 0) return tl::unexpected(io::system_error(subject_, "cannot be asked", sent.error));
        if (!sent.would_block) continue;
        if (auto status = wait(Direction::out, until); !status) return status;
    }
    return {};
}

std::optional<std::string> ControlClient::take_line() {
    const std::size_t end = buffer_.find('\n', searched_);
    if (end == std::string::npos) {
        searched_ = buffer_.size();
        return std::nullopt;
    }
    std::string line = buffer_.substr(0, end);
    buffer_.erase(0, end + 1);
    searched_ = 0;
    return line;
}

base::Result<std::optional<std::string>> ControlClient::try_line() {
    auto line = read_line();
    if (!line || !*line || !remote_) return line;
    if (!remote_->id.empty()) return checked_remote_line(**line, *remote_, subject_of_answer_);
    const auto reached = services::decode_control_answer(subject_, **line);
    if (!reached) return base::fail(reached.error().code, subject_ + ": " + reached.error().message);
    remote_ = {base::text_in(*reached, "name"), base::text_in(*reached, "id"), base::text_in(*reached, "host")};
    return try_line();
}

base::Result<std::optional<std::string>> ControlClient::read_line() {
    while (true) {
        if (auto line = take_line()) return line;
        if (buffer_.size() > line_max_)
            return base::invalid(subject_ + ": answered more than " + std::to_string(line_max_) + " bytes");
        std::array<char, 16384> chunk;
        const io::Transfer got = io::read_some(fd(), chunk);
        if (got.would_block) return std::optional<std::string>();
        if (remote_ && got.is_end()) return base::fail(subject_ + ": the connection has ended");
        if (got.error != 0) return tl::unexpected(io::system_error(subject_, "cannot be read", got.error));
        if (got.is_end()) return base::fail(subject_ + ": closed the control socket");
        buffer_.append(chunk.data(), got.bytes);
    }
}

base::Result<std::string> ControlClient::next_line(base::Duration deadline) {
    const base::TimePoint until = io::read_clock() + deadline;
    while (true) {
        auto line = try_line();
        if (!line) return tl::unexpected(line.error());
        if (*line) return std::move(**line);
        if (const auto status = wait(Direction::in, until); !status) return tl::unexpected(status.error());
    }
}

base::Result<std::string> ControlClient::ask(std::string_view request, base::Duration deadline) {
    if (const auto status = send(request, deadline); !status) return tl::unexpected(status.error());
    return next_line(deadline);
}

}  // namespace grapevine::host
