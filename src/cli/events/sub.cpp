// `grapevine sub`: prints the events that a running node subscribes to, and keeps their cursor in a file.

#include <atomic>

#include <boost/json.hpp>

#include "base/parsing.hpp"
#include "cli/command.hpp"
#include "cli/events/consumer.hpp"
#include "cli/events/event_lines.hpp"
#include "cli/events/frames.hpp"
#include "cli/shared/query.hpp"
#include "platform/files/fd.hpp"
#include "platform/files/files.hpp"
#include "platform/files/lock_file.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/process/process.hpp"
#include "platform/process/standard_streams.hpp"
#include "services/topics/wire/event_cursor.hpp"

namespace grapevine::apps {
namespace {

// On a signal we half-close this socket, and the node answers with the last cursor. A second signal ends the process.
std::atomic<int> socket_to_end{-1};
std::atomic<bool> was_interrupted{false};

void end_subscription(int signal) {
    if (signal != 0) was_interrupted = true;
    io::finish_sending(socket_to_end.load());
}

base::Result<std::string> sub_request(const cli::Parsed& parsed) {
    if (const auto valid = wire::check_pattern(parsed.positionals[0]); !valid) return tl::unexpected(valid.error());
    boost::json::object request{{"op", "sub"}, {"pattern", parsed.positionals[0]}, {"cursor", parsed.has("--cursor")}};
    if (parsed.has("--count")) {
        const auto count = base::parse_number("--count", parsed.text("--count"), 1, std::uint64_t{1} << 53U);
        if (!count) return tl::unexpected(count.error());
        request["count"] = *count;
    }
    auto added = add_start(request, "--from", parsed.text("--from", parsed.has("--group") ? "start" : "now"));
    if (added) added = add_group(request, parsed);
    if (!added) return tl::unexpected(added.error());
    return boost::json::serialize(request);
}

// Resolves a symbolic link, so that saving replaces its target.
std::string cursor_path(const cli::Parsed& parsed) {
    std::error_code error;
    std::string path = parsed.text("--cursor");
    if (!std::filesystem::is_symlink(path, error) || !std::filesystem::exists(path, error)) return path;
    const std::filesystem::path target = std::filesystem::canonical(path, error);
    return error ? path : target.string();
}

// Locks a separate file, because each save replaces the cursor file.
class CursorLock {
public:
    explicit CursorLock(const std::string& cursor) : cursor_(cursor), path_(cursor + ".lock") {}
    ~CursorLock() {
        if (is_held_) io::remove_file(path_);
    }
    CursorLock(const CursorLock&) = delete;
    CursorLock& operator=(const CursorLock&) = delete;

    // Loops, because the previous holder may remove the lock file after this process has opened it.
    base::Status take() {
        const std::string subject = io::file_subject("cursor file", cursor_);
        for (int tries = 0; !is_held_; is_held_ = io::is_still_at(file_, path_)) {
            if (++tries > kLockTriesMax)
                return base::invalid(subject + ": must be a regular file");  // NUL, on Windows.
            auto lock = io::take_lock(subject, path_);
            if (!lock)
                return base::fail(lock.error().code == base::ErrorCode::busy
                                      ? subject + ": another `grapevine sub` uses it"
                                      : lock.error().message);
            file_ = std::move(*lock);
        }
        return {};
    }

private:
    static constexpr int kLockTriesMax = 100;

    std::string cursor_, path_;
    io::Fd file_;
    bool is_held_ = false;
};

// Returns an empty string if there is no cursor yet.
base::Result<std::string> read_cursor_file(const cli::Parsed& parsed) {
    if (!parsed.has("--cursor")) return std::string();
    auto text = io::read_file("cursor file", parsed.text("--cursor"), wire::kCursorTextMax, io::Privacy::anyone);
    if (!text) return text.error().code == base::ErrorCode::not_found ? std::string() : text;
    if (const auto cursor = wire::parse_cursor(*text, parsed.positionals[0]); !cursor && !text->empty())
        return base::invalid(io::file_subject("cursor file", parsed.text("--cursor")) + ": " + cursor.error().message);
    return text;
}

class Subscribing final : private EventLines {
public:
    Subscribing(const cli::Parsed& parsed, int socket, std::string received)
        : EventLines(parsed, std::move(received)), socket_(socket) {}

    int run() {
        while (take_all(), !code())
            receive(socket_);
        return *code();
    }

private:
    void on_event(boost::json::object& event, std::string_view payload) override { show(event, payload); }
    void finish() override { end_subscription(0); }
    [[nodiscard]] bool is_interrupted() const override { return was_interrupted; }

    // All events before `cursor` are written. Pipes and terminals cannot be synced.
    base::Status on_cursor(const std::string& cursor) override {
        if (auto synced = io::sync_output(); !synced) return synced;
        const auto saved = io::write_file_atomically("cursor file", cursor_path(parsed()), cursor + '\n', 0600,
                                                     io::Durability::synced);
        return saved ? base::Status() : base::fail(saved.error().message);
    }

    int socket_;
};

int run_sub(const cli::Parsed& parsed) {
    const auto request = sub_request(parsed);
    if (!request) return cli::fail_with(request.error());
    CursorLock lock(cursor_path(parsed));
    if (const auto held = parsed.has("--cursor") ? lock.take() : base::Status(); !held)
        return cli::fail_with(held.error());
    const auto cursor = read_cursor_file(parsed);
    if (!cursor) return cli::fail_with(cursor.error());
    auto node = parsed.has("--group") ? connect_any(parsed) : connect_any_mesh(parsed);
    const auto begun = node ? node->ask(*request) : tl::unexpected(node.error());
    if (!begun) return fail_query(begun.error());
    const int socket = node->socket.fd();
    io::make_blocking(socket);
    if (parsed.has("--group")) return run_consumer(parsed, socket, node->socket.rest());
    std::string frame;
    if (parsed.has("--cursor")) append_client_frame(frame, *cursor);
    (void)io::write_fully(socket, frame);  // If the node is gone, the next read reports it.
    socket_to_end = socket;
    io::on_first_interrupt(end_subscription);
    return Subscribing(parsed, socket, node->socket.rest()).run();
}

}  // namespace

Command sub_command() {
    return {
        .name = "sub",
        .arguments = {"PATTERN", 1, 1},
        .summary = "print the events of all topics that match",
        .details =
            "In a pattern, * stands for one part and a last ** for the rest: 'acme/**'. Each event is printed as a "
            "line, once, and in its publisher's order. Missing events are reported on stderr. With --cursor the "
            "command resumes where it stopped; only after kill -9 or a power cut may the last events come again. On a "
            "terminal, control codes are escaped. The members of a --group share the events, at least once, and a "
            "keeper remembers how far they are. A command of --exec gets the payload on stdin, and $GRAPEVINE_TOPIC, "
            "$GRAPEVINE_KEY, $GRAPEVINE_ATTEMPT and $GRAPEVINE_HEADERS; its exit code 0 acknowledges.",
        .codes =
            "0 done or interrupted, 1 failed, 2 usage or bad cursor, 3 --until-caught-up met a gap, was interrupted, "
            "or a keeper is away or a holder does not answer, 4 no such node runs, or no keeper for a group, 5 not "
            "granted at the start, or the node was removed",
        .flags = joined_flags(
            {{"--from", cli::Arity::one, "WHEN",
              "start, now, last (the newest event of each topic and publisher, and then as now), how long ago (10m), "
              "or a UTC time (2027-01-15T08:00:00Z) (default: now, and start for a new group)"},
             {"--cursor", cli::Arity::one, "FILE", "resume from this file if it exists, and keep it up to date"},
             {"--group", cli::Arity::one, "NAME", "share the events with the other members of this consumer group"},
             {"--exec", cli::Arity::one, "COMMAND", "in a group: run it for each event"},
             {"--jobs", cli::Arity::one, "N", "how many commands run at once", "1"},
             {"--ack-wait", cli::Arity::one, "TIME", "in a group: an event that takes longer has failed", "30s"},
             {"--attempts", cli::Arity::one, "N",
              "in a group: after this many failures an event goes to TENANT/dead-letters/NAME", "5"},
             {"--count", cli::Arity::one, "N", "end after N events"},
             {"--until-caught-up", cli::Arity::none, "", "end when there is nothing more at present"},
             {"--json", cli::Arity::none, "", "one JSON object a line; its `event` is message, gap or caught_up"}},
            query_flags()),
        .run = run_sub};
}

}  // namespace grapevine::apps
