// `grapevine dial`, and `grapevine why` of a service, which dials it and hangs up.

#include <algorithm>
#include <array>
#include <cerrno>
#include <thread>

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>
#include <boost/json.hpp>

#include "cli/command.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"
#include "cli/toolkit/json.hpp"
#include "services/delivery/core/delivery_types.hpp"

namespace grapevine::apps {
namespace {

base::Result<Reply> dial_service(const cli::Parsed& parsed, base::Result<Respondent>& node) {
    if (!node) return tl::unexpected(node.error());
    if (!parsed.has("--timeout")) node->timeout = delivery::kDeadlineDefault + kAnswerSlack;
    return node->ask(
        boost::json::serialize(boost::json::object{{"op", "dial"}, {"name", cli::json_text(parsed.positionals[0])}}));
}

// Until `from` ends, or `to` fails. Returns the error of `from`, or 0.
int copy_all(int from, int to) {
    std::array<char, 65536> buffer;
    for (;;) {
        pollfd ready{from, POLLIN, 0};  // Whoever shares it may have made it non-blocking.
        ::poll(&ready, 1, -1);
        const ssize_t got = ::read(from, buffer.data(), buffer.size());
        if (got < 0 && (errno == EAGAIN || errno == EINTR)) continue;
        if (got <= 0) return got == 0 ? 0 : errno;
        if (!cli::write_all(to, {buffer.data(), static_cast<std::size_t>(got)})) return 0;
    }
}

// A Unix socket has no reset, so ask the node how the connection ended. Do not wait for EOF from a terminal.
int await_end(const cli::Parsed& parsed, std::uint64_t number) {
    const std::string request = boost::json::serialize(boost::json::object{{"op", "dialled"}, {"number", number}});
    for (int pause_ms = 1;; pause_ms = std::min(2 * pause_ms, 500)) {
        const auto reply = ask(connect_node(parsed), request);
        if (!reply)
            return cli::fail_with({base::ErrorCode::failed, parsed.positionals[0] + ": " + reply.error().message});
        if (!flag_in(reply->value, "open") || ::isatty(STDIN_FILENO) != 0) return 0;
        ::poll(nullptr, 0, pause_ms);
    }
}

int run_dial(const cli::Parsed& parsed) {
    auto node = connect_node(parsed);
    const auto opened = dial_service(parsed, node);
    if (!opened) return fail_query(opened.error());
    const int socket = node->socket.fd();
    ::fcntl(socket, F_SETFL, 0);
    // Each direction may block while the other goes on. The process ends without waiting for its input.
    std::thread([input = ::dup(socket)] {
        if (const int error = copy_all(STDIN_FILENO, input); error != 0)
            ::_exit(cli::fail_with({base::ErrorCode::failed, "standard input: " + io::errno_text(error)}));
        ::shutdown(input, SHUT_WR);
    }).detach();
    if (print(node->socket.rest()) == 0) copy_all(socket, STDOUT_FILENO);
    if (const int lost = cli::closing_code(0); lost != 0) return lost;
    ::dup2(io::Fd(::open("/dev/null", O_WRONLY | O_CLOEXEC)).get(), STDOUT_FILENO);  // Its reader sees the end.
    return await_end(parsed, number_in(opened->value, "number"));
}

}  // namespace

int run_why_service(const cli::Parsed& parsed) {
    auto node = connect_node(parsed);
    return show_reply(parsed, dial_service(parsed, node), [](const boost::json::object& row) {
        const std::string path = row.contains("path") ? ", by " + shown_in(row, "path") : "";
        return text_in(row, "name") + ": works: " + text_in(row, "peer") + " has accepted a connection" + path + '\n';
    });
}

Command dial_command() {
    return {.name = "dial",
            .arguments = {"NAME", 1, 1},
            .summary = "connect stdin and stdout to a service",
            .details =
                "As in `ssh -o ProxyCommand='grapevine dial home.db/ssh' db`. A running node makes the connection, "
                "and must be allowed to. The command ends when both directions have ended; on a terminal, when the "
                "service has.",
            .codes = "0 done, 1 failed or was reset, 2 usage, 4 nobody offers it, 5 not allowed, 124 timed out",
            .flags = query_flags(),
            .run = run_dial};
}

}  // namespace grapevine::apps
