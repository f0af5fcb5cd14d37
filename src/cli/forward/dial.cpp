// `grapevine dial`, and `grapevine why` of a service, which dials it and hangs up.

#include <algorithm>
#include <array>
#include <cerrno>
#include <thread>

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "cli/command.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/process/standard_streams.hpp"
#include "services/delivery/core/delivery_types.hpp"

namespace grapevine::apps {
namespace {

base::Result<Reply> dial_service(const cli::Parsed& parsed, base::Result<Respondent>& node) {
    if (!node) return tl::unexpected(node.error());
    if (!parsed.has("--timeout")) node->timeout = delivery::kDeadlineDefault + kAnswerSlack;
    auto reply = node->ask(
        boost::json::serialize(boost::json::object{{"op", "dial"}, {"name", cli::json_text(parsed.positionals[0])}}));
    if (!reply && reply.error().code == base::ErrorCode::busy)
        reply.error().message =
            base::printable(parsed.positionals[0]) + ": not connected in time; see grapevine health";
    return reply;
}

// Copies until `from` ends or a write to `to` fails. Returns the read error of `from`, or 0.
int copy_all(int from, int to) {
    std::array<char, 65536> buffer;
    for (;;) {
        io::wait_for({from});  // Another process may have made it non-blocking.
        const io::Transfer got = io::read_some(from, buffer);
        if (got.is_end()) return got.error;
        if (!cli::write_all(to, {buffer.data(), got.bytes})) return 0;
    }
}

// A Unix socket has no reset, so ask the node how the connection ended. Do not wait for EOF from a terminal.
int await_end(const cli::Parsed& parsed, std::uint64_t number) {
    const std::string request = boost::json::serialize(boost::json::object{{"op", "dialled"}, {"number", number}});
    for (int pause_ms = 1;; pause_ms = std::min(2 * pause_ms, 500)) {
        const auto reply = ask(connect_node(parsed), request);
        if (!reply)
            return cli::fail_with({base::ErrorCode::failed, parsed.positionals[0] + ": " + reply.error().message});
        if (!flag_in(reply->value, "open") || io::is_terminal(io::kStdin)) return 0;
        io::wait_for(io::Awaited(), std::chrono::milliseconds(pause_ms));
    }
}

int run_dial(const cli::Parsed& parsed) {
    auto node = connect_node(parsed);
    const auto opened = dial_service(parsed, node);
    if (!opened) return fail_query(opened.error());
    const int socket = node->socket.fd();
    io::make_blocking(socket);
    // Each direction may block while the other goes on. The process ends without waiting for its input.
    // The thread shares the socket, and keeps it open after this function has returned.
    const auto client = std::make_shared<host::ControlClient>(std::move(node->socket));
    std::thread([client, input = socket] {
        if (const int error = copy_all(io::kStdin, input); error != 0)
            std::_Exit(cli::fail_with({base::ErrorCode::failed, "standard input: " + io::errno_text(error)}));
        io::finish_sending(input);
    }).detach();
    if (print(client->rest()) == 0) copy_all(socket, io::kStdout);
    if (const int lost = cli::closing_code(0); lost != 0) return lost;
    io::close_output();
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
