// `grapevine pub`: publishes events through a running node, and waits until they are stored.

#include <array>

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "base/json.hpp"
#include "base/parsing.hpp"
#include "cli/command.hpp"
#include "cli/events/frames.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"
#include "cli/shared/stdio.hpp"
#include "platform/files/files.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/process/standard_streams.hpp"
#include "services/topics/wire/event_batch.hpp"

namespace grapevine::apps {
namespace {

base::Result<std::string> pub_request(const cli::Parsed& parsed) {
    if (const auto valid = wire::check_topic(parsed.positionals[0]); !valid) return tl::unexpected(valid.error());
    const auto copies = base::parse_number("--copies", parsed.text("--copies", "0"), 0, 16);
    if (!copies) return tl::unexpected(copies.error());
    boost::json::object headers;
    for (const std::string& header : parsed.list("--header")) {
        const std::size_t equals = header.find('=');
        if (equals == std::string::npos) return base::invalid("--header: must be NAME=VALUE");
        headers[cli::json_text(header.substr(0, equals))] = cli::json_text(header.substr(equals + 1));
    }
    boost::json::object request{
        {"op", "pub"}, {"topic", parsed.positionals[0]}, {"copies", *copies}, {"headers", std::move(headers)}};
    if (parsed.has("--id")) request["id"] = cli::json_text(parsed.text("--id"));
    return boost::json::serialize(request);
}

// Returns nullopt if each line of standard input is to be an event.
base::Result<std::optional<std::string>> single_event(const cli::Parsed& parsed) {
    const bool has_text = parsed.positionals.size() > 1;
    if (!parsed.has("--file")) return has_text ? std::optional(parsed.positionals[1]) : std::nullopt;
    if (has_text) return base::invalid("pub: takes TEXT or --file, not both");
    auto content = parsed.text("--file") == "-"
                       ? read_stdin(wire::kEventPayloadMax)
                       : io::read_file("event", parsed.text("--file"), wire::kEventPayloadMax, io::Privacy::anyone);
    if (!content) return tl::unexpected(content.error());
    if (content->size() > wire::kEventPayloadMax) return base::invalid("event: has more than 16 MiB");
    return std::optional(std::move(*content));
}

class Publishing {
public:
    explicit Publishing(Respondent& node) : node_(node) {}

    void add(std::string_view event) {
        if (error_) return;
        append_client_frame(out_, event);
        ++added_;
    }
    void end_input() { has_input_ = false; }
    [[nodiscard]] std::uint64_t stored() const { return stored_; }
    [[nodiscard]] std::uint64_t duplicates() const { return duplicates_; }

    // Runs until all events are stored.
    base::Status run() {
        while (!is_closed_ && (has_input_ || stored_ < added_)) {
            std::array ready{io::Awaited{.fd = node_.socket.fd(), .to_write = !out_.empty()},
                             io::Awaited{has_input_ && out_.empty() ? io::kStdin : -1}};
            const auto now = std::chrono::steady_clock::now();
            if (stored_ == added_) moved_at_ = now;
            const auto left = std::chrono::ceil<std::chrono::milliseconds>(moved_at_ + node_.timeout - now);
            if (left.count() <= 0) return base::fail(base::ErrorCode::busy, "timed out");
            stored_ == added_ ? io::wait_for(ready) : io::wait_for(ready, left);
            if (stored_ == added_) moved_at_ = std::chrono::steady_clock::now();
            if (ready[1].is_ready) read_input();
            write();
            read_answers();
        }
        if (error_) return tl::unexpected(*error_);
        return {};
    }

private:
    void read_input() {
        std::array<char, Input::kReadMax> buffer;
        const io::Transfer got = io::read_some(io::kStdin, buffer);
        if (got.would_block) return;
        if (got.error != 0) error_ = io::system_error("standard input", "read", got.error);
        const auto line = [this](std::string_view text) { add(text); };
        const auto too_long = [this] {
            if (!error_)
                error_ = base::invalid("line " + std::to_string(added_ + 1) + ": has more than 16 MiB").value();
        };
        if (got.bytes > 0) lines_.push({buffer.data(), got.bytes}, line, too_long);
        if (got.is_end() && got.error == 0) lines_.finish(line, too_long);
        has_input_ = got.bytes > 0 && !error_;
    }

    // After refusing an event, the node accepts no more and sends the reason.
    void write() {
        const io::Transfer sent = io::send_some(node_.socket.fd(), base::as_bytes(out_).subspan(written_));
        written_ += sent.bytes;
        if (written_ < out_.size() && sent.error == 0) return;
        out_.clear();
        written_ = 0;
    }

    void read_answers() {
        auto line = node_.socket.try_line();
        for (; line && *line; line = node_.socket.try_line()) {
            const auto answer = base::parse_json_object("node", **line).value_or(boost::json::object());
            if (answer.contains("error")) error_ = error_in(answer);
            stored_ = std::max(stored_, number_in(answer, "stored"));
            duplicates_ = std::max(duplicates_, number_in(answer, "duplicates"));
            moved_at_ = std::chrono::steady_clock::now();
        }
        is_closed_ = !line;
        if (is_closed_ && !error_) error_ = base::Error{base::ErrorCode::failed, "the node has gone"};
    }

    Respondent& node_;
    LineSplitter lines_{wire::kEventPayloadMax};
    std::string out_;
    std::size_t written_ = 0;
    std::uint64_t added_ = 0, stored_ = 0, duplicates_ = 0;
    std::chrono::steady_clock::time_point moved_at_ = std::chrono::steady_clock::now();
    bool has_input_ = true, is_closed_ = false;
    std::optional<base::Error> error_;
};

int run_pub(const cli::Parsed& parsed) {
    const auto request = pub_request(parsed);
    if (!request) return cli::fail_with(request.error());
    const auto event = single_event(parsed);
    if (!event) return cli::fail_with(event.error());
    auto node = connect_any(parsed);
    const auto begun = node ? node->ask(*request) : tl::unexpected(node.error());
    if (!begun) return fail_query(begun.error());
    if (begun->value.contains("shut_out"))
        cli::complain("warning: the events stay on this host until the node is admitted again: " +
                      text_in(begun->value, "shut_out"));
    Publishing publishing(*node);
    if (*event) {
        publishing.add(**event);
        publishing.end_input();
    }
    base::Status done = publishing.run();
    if (parsed.has("--json"))
        (void)print(cli::json_line({{"node", text_in(begun->value, "node")},
                                    {"stored", publishing.stored()},
                                    {"duplicates", publishing.duplicates()}}));
    else if (publishing.duplicates() > 0)
        cli::complain(std::to_string(publishing.duplicates()) +
                      " events were not stored again: their ids were already used");
    if (done) return 0;
    if (done.error().code == base::ErrorCode::busy)
        done.error().message += parsed.text("--copies", "0") != "0"
                                    ? " waiting for keepers other than this node; it keeps what it has accepted, and "
                                      "'grapevine topics' shows what they lack"
                                    : " waiting for the node's disk";
    if (!*event) done.error().message += " (the first " + std::to_string(publishing.stored()) + " lines are confirmed)";
    return fail_query(done.error());
}

}  // namespace

Command pub_command() {
    return {.name = "pub",
            .arguments = {"TOPIC [TEXT]", 1, 2},
            .summary = "publish events to a topic",
            .details =
                "Without TEXT, each line of stdin is an event, without its LF or CR LF. A running node writes the "
                "events to its own log, also while it is offline. The command ends when they are on that node's disk. "
                "A topic is "
                "TENANT/PART/..., as in acme/orders/eu. --timeout is the longest wait without progress.",
            .codes = "0 on disk, 1 failed or disk full, 2 usage, 4 no such node runs, 5 not granted, 124 timed out",
            .flags = joined_flags(
                {{"--copies", cli::Arity::one, "N",
                  "also wait until N other keepers have these and all earlier events on disk", "0"},
                 {"--id", cli::Arity::one, "ID",
                  "an id that makes the log ignore duplicates, so that the command can be repeated; line N gets ID:N"},
                 {"--header", cli::Arity::many, "NAME=VALUE", "a header for each event"},
                 {"--file", cli::Arity::one, "FILE", "one event of up to 16 MiB; - is all of stdin"},
                 {"--json", cli::Arity::none, "", "one JSON object: node, stored, duplicates"}},
                query_flags()),
            .run = run_pub};
}

}  // namespace grapevine::apps
