// `grapevine sub`: prints the events that a running node subscribes to, and keeps their cursor in a file.

#include <array>
#include <atomic>

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "base/json.hpp"
#include "base/parsing.hpp"
#include "base/units.hpp"
#include "base/utf8.hpp"
#include "cli/command.hpp"
#include "cli/events/frames.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"
#include "platform/files/fd.hpp"
#include "platform/files/files.hpp"
#include "platform/files/lock_file.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/process/process.hpp"
#include "platform/process/standard_streams.hpp"
#include "services/admission/core/calendar.hpp"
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

base::Status add_start(boost::json::object& request, const std::string& from) {
    const auto ago = base::parse_duration("--from", from, {{}, std::chrono::years(50)});
    if (from == "now" || from == "start")
        request["from"] = from;
    else if (const auto date = admission::parse_utc(from))
        request["from_unix_ms"] = *date * 1000;
    else if (ago && from.find_first_not_of("0123456789.") != std::string::npos)
        request["from_ago_ms"] = base::in_ms(*ago);
    else
        return base::invalid("--from '" + base::printable(from) +
                             "': must be start, now, how long ago (10m, 2h), or a UTC time (2027-01-15T08:00:00Z)");
    return {};
}

base::Result<std::string> sub_request(const cli::Parsed& parsed) {
    if (const auto valid = wire::check_pattern(parsed.positionals[0]); !valid) return tl::unexpected(valid.error());
    boost::json::object request{{"op", "sub"}, {"pattern", parsed.positionals[0]}, {"cursor", parsed.has("--cursor")}};
    if (parsed.has("--count")) {
        const auto count = base::parse_number("--count", parsed.text("--count"), 1, std::uint64_t{1} << 53U);
        if (!count) return tl::unexpected(count.error());
        request["count"] = *count;
    }
    if (const auto added = add_start(request, parsed.text("--from", "now")); !added)
        return tl::unexpected(added.error());
    return boost::json::serialize(request);
}

// Resolves a symbolic link, so that saving replaces its target.
std::string cursor_path(const cli::Parsed& parsed) {
    std::error_code error;
    const std::string path = parsed.text("--cursor");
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

// Escapes control codes, so that a publisher cannot control the terminal. C1 controls take two bytes in UTF-8.
std::string without_controls(std::string_view text, std::string_view escape) {
    const std::string valid = base::repaired_utf8(text);
    std::string out;
    for (std::size_t i = 0; i < valid.size(); ++i) {
        const bool is_c1 = valid[i] == '\xc2' && static_cast<std::uint8_t>(valid[i + 1]) < 0xa0;
        const auto byte = static_cast<std::uint8_t>(valid[is_c1 ? ++i : i]);
        if (is_c1 || byte == 0x7f || (byte < 0x20 && byte != '\n' && byte != '\t'))
            out.append(escape).append(base::hex_encode({&byte, 1}));
        else
            out += valid[i];
    }
    return out;
}

// Returns an empty string if there is no cursor yet.
base::Result<std::string> read_cursor_file(const cli::Parsed& parsed) {
    if (!parsed.has("--cursor")) return std::string();
    auto text = io::read_file("cursor file", parsed.text("--cursor"), wire::kCursorTextMax, io::Privacy::anyone);
    if (!text) return text.error().code == base::ErrorCode::not_found ? std::string() : text;
    if (const auto cursor = wire::parse_cursor(*text, parsed.positionals[0]); !cursor && !text->empty())
        return base::invalid(io::file_subject("cursor file", parsed.text("--cursor")) + ": " + cursor.error().message);
    return text;
}

std::string gap_words(const boost::json::object& gap) {
    const auto offset = [&](std::string_view end) {
        const boost::json::object* position = object_in(gap, end);
        return std::to_string(position != nullptr ? number_in(*position, "offset") : 0);
    };
    return "gap: events of tenant " + text_in(gap, "tenant") + " by " + text_in(gap, "publisher").substr(0, 10) +
           " from offset " + offset("from") + " up to " + offset("to") + " are gone: " + text_in(gap, "reason");
}

class Subscribing {
public:
    Subscribing(const cli::Parsed& parsed, int socket, std::string received)
        : parsed_(parsed), is_json_(parsed.has("--json")), socket_(socket), in_(std::move(received)) {}

    int run() {
        std::array<char, 128U << 10U> buffer;
        for (;;) {
            take_all();
            flush();
            if (code_) return *code_;
            const io::Transfer got = io::read_some(socket_, buffer);
            if (got.is_end()) return cli::fail_with({base::ErrorCode::failed, "the node has gone"});
            in_.append(buffer.data(), got.bytes);
        }
    }

private:
    void flush() {
        if (is_terminal_) out_ = without_controls(out_, is_json_ ? "\\u00" : "\\x");
        if (print(out_) != 0) code_ = cli::closing_code(0);
        out_.clear();
    }

    void take_all() {
        std::string_view rest = in_;
        for (std::size_t end = rest.find('\n'); end != std::string_view::npos && !code_; end = rest.find('\n')) {
            auto line = base::parse_json_object("node", rest.substr(0, end)).value_or(boost::json::object());
            const bool is_message = text_in(line, "event") == "message";
            const std::size_t bytes = is_message ? number_in(line, "bytes") + 1 : 0;
            if (rest.size() - end - 1 < bytes) break;
            if (is_message)
                show_event(line, rest.substr(end + 1, bytes - 1));
            else
                take_other(line);
            rest.remove_prefix(end + 1 + bytes);
        }
        in_.erase(0, in_.size() - rest.size());
    }

    void show_event(boost::json::object& event, std::string_view payload) {
        if (!is_json_) return out_.append(payload).push_back('\n');
        if (base::is_utf8(payload))
            event["payload"] = payload;
        else
            event["payload_base64"] = base::base64_encode(base::as_bytes(payload));
        out_ += cli::json_line(event);
    }

    void take_other(const boost::json::object& line) {
        const std::string kind = text_in(line, "event");
        if (is_json_ && (kind == "gap" || kind == "caught_up")) out_ += cli::json_line(line);
        flush();
        if (code_) return;
        if (line.contains("error")) code_ = cli::fail_with(error_in(line));
        if (kind == "end") code_ = closing_code();
        if (kind == "cursor") save(text_in(line, "cursor"));
        if (kind == "gap") is_incomplete_ = parsed_.has("--until-caught-up");
        if (kind == "gap" && !is_json_) cli::complain(gap_words(line));
        if (kind == "complaint") cli::complain(text_in(line, "holder") + ": " + text_in(line, "text"));
        if (kind != "caught_up") return;
        for (const boost::json::object* row :
             is_json_ ? std::vector<const boost::json::object*>() : objects_in(line, "waiting_for"))
            cli::complain("there may be more: " + joined_words(text_in(*row, "holder"), text_in(*row, "why")));
        if (!parsed_.has("--until-caught-up")) return;
        is_incomplete_ = is_incomplete_ || number_in(line, "unreachable") > 0;
        has_caught_up_ = true;
        end_subscription(0);
    }

    [[nodiscard]] int closing_code() const {
        const bool is_cut_short = parsed_.has("--until-caught-up") && !has_caught_up_ && was_interrupted;
        if (is_cut_short) cli::complain("interrupted before it had caught up");
        return is_incomplete_ || is_cut_short ? cli::exit_code(cli::Exit::not_ready) : 0;
    }

    static std::string joined_words(const std::string& holder, const std::string& why) {
        return holder.empty() ? why : holder + ": " + why;
    }

    // Call after writing all events before `cursor`. Pipes and terminals cannot be synced.
    void save(const std::string& cursor) {
        if (const auto synced = io::sync_output(); !synced) {
            code_ = cli::fail_with(synced.error());
            return;
        }
        const auto saved =
            io::write_file_atomically("cursor file", cursor_path(parsed_), cursor + '\n', 0600, io::Durability::synced);
        if (!saved) code_ = cli::fail_with({base::ErrorCode::failed, saved.error().message});
    }

    const cli::Parsed& parsed_;
    bool is_json_;
    bool is_terminal_ = io::is_terminal(io::kStdout);
    int socket_;
    std::string in_, out_;
    bool is_incomplete_ = false, has_caught_up_ = false;
    std::optional<int> code_;
};

int run_sub(const cli::Parsed& parsed) {
    const auto request = sub_request(parsed);
    if (!request) return cli::fail_with(request.error());
    CursorLock lock(cursor_path(parsed));
    if (const auto held = parsed.has("--cursor") ? lock.take() : base::Status(); !held)
        return cli::fail_with(held.error());
    const auto cursor = read_cursor_file(parsed);
    if (!cursor) return cli::fail_with(cursor.error());
    auto node = connect_any_mesh(parsed);
    const auto begun = node ? node->ask(*request) : tl::unexpected(node.error());
    if (!begun) return fail_query(begun.error());
    const int socket = node->socket.fd();
    io::make_blocking(socket);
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
            "terminal, control codes are escaped.",
        .codes =
            "0 done or interrupted, 1 failed, 2 usage or bad cursor, 3 --until-caught-up met a gap, was interrupted, "
            "or a keeper is away or a holder does not answer, 4 no such node runs, 5 not granted",
        .flags = joined_flags(
            {{"--from", cli::Arity::one, "WHEN", "start, now, how long ago (10m), or a UTC time (2027-01-15T08:00:00Z)",
              "now"},
             {"--cursor", cli::Arity::one, "FILE", "resume from this file if it exists, and keep it up to date"},
             {"--count", cli::Arity::one, "N", "end after N events"},
             {"--until-caught-up", cli::Arity::none, "", "end when there is nothing more at present"},
             {"--json", cli::Arity::none, "", "one JSON object a line; its `event` is message, gap or caught_up"}},
            query_flags()),
        .run = run_sub};
}

}  // namespace grapevine::apps
