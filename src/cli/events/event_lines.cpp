#include "cli/events/event_lines.hpp"

#include <array>
#include <utility>

#include <boost/json.hpp>

#include "api/toolkit/json.hpp"
#include "base/durations.hpp"
#include "base/encoding.hpp"
#include "base/json.hpp"
#include "base/parsing.hpp"
#include "base/units.hpp"
#include "base/utf8.hpp"
#include "cli/shared/json_rows.hpp"
#include "cli/shared/query.hpp"
#include "platform/net/stream_io.hpp"
#include "platform/process/standard_streams.hpp"
#include "services/admission/core/calendar.hpp"

namespace grapevine::apps {
namespace {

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

std::string gap_words(const boost::json::object& gap) {
    const auto offset = [&](std::string_view end) {
        const boost::json::object* position = object_in(gap, end);
        return std::to_string(position != nullptr ? number_in(*position, "offset") : 0);
    };
    return "gap: events of tenant " + text_in(gap, "tenant") + " by " + text_in(gap, "publisher").substr(0, 10) +
           " from offset " + offset("from") + " up to " + offset("to") + " are gone: " + text_in(gap, "reason");
}

std::string said_of(const boost::json::object& row, std::string_view key) {
    return text_in(row, "holder").empty() ? text_in(row, key) : text_in(row, "holder") + ": " + text_in(row, key);
}

}  // namespace

base::Status add_start(boost::json::object& request, std::string_view flag, const std::string& from) {
    const auto ago = base::parse_duration(flag, from, {{}, std::chrono::years(50)});
    if (from == "now" || from == "start" || (from == "last" && flag == "--from"))
        request["from"] = from;
    else if (const auto date = admission::parse_utc(from))
        request["from_unix_ms"] = *date * 1000;
    else if (ago && from.find_first_not_of("0123456789.") != std::string::npos)
        request["from_ago_ms"] = base::in_ms(*ago);
    else
        return base::invalid(std::string(flag) + " '" + base::printable(from) + "': must be start, now, " +
                             (flag == "--from" ? "last, " : "") +
                             "how long ago (10m, 2h), or a UTC time (2027-01-15T08:00:00Z)");
    return {};
}

EventLines::EventLines(const cli::Parsed& parsed, std::string received)
    : parsed_(parsed),
      is_json_(parsed.has("--json")),
      is_terminal_(io::is_terminal(io::kStdout)),
      in_(std::move(received)) {}

void EventLines::receive(int socket) {
    std::array<char, 128U << 10U> buffer;
    const io::Transfer got = io::read_some(socket, buffer);
    if (got.is_end()) code_ = cli::fail_with({base::ErrorCode::failed, "the node has gone"});
    in_.append(buffer.data(), got.bytes);
}

void EventLines::flush() {
    if (is_terminal_) out_ = without_controls(out_, is_json_ ? "\\u00" : "\\x");
    write(out_);
    out_.clear();
}

void EventLines::write(std::string_view text) {
    if (print(text) != 0) code_ = cli::closing_code(0);
}

void EventLines::take_all() {
    std::string_view rest = in_;
    for (std::size_t end = rest.find('\n'); end != std::string_view::npos && !code_; end = rest.find('\n')) {
        auto line = base::parse_json_object("node", rest.substr(0, end)).value_or(boost::json::object());
        const bool is_message = text_in(line, "event") == "message";
        const std::size_t bytes = is_message ? number_in(line, "bytes") + 1 : 0;
        if (rest.size() - end - 1 < bytes) break;
        if (is_message)
            on_event(line, rest.substr(end + 1, bytes - 1));
        else
            take_other(line);
        rest.remove_prefix(end + 1 + bytes);
    }
    in_.erase(0, in_.size() - rest.size());
    flush();
}

void EventLines::show(boost::json::object& event, std::string_view payload) {
    if (!is_json_) return out_.append(payload).push_back('\n');
    if (base::is_utf8(payload))
        event["payload"] = payload;
    else
        event["payload_base64"] = base::base64_encode(base::as_bytes(payload));
    out_ += cli::json_line(event);
}

void EventLines::take_other(const boost::json::object& line) {
    const std::string kind = text_in(line, "event");
    if (is_json_ && (kind == "gap" || kind == "caught_up")) out_ += cli::json_line(line);
    flush();
    if (code_) return;
    if (line.contains("error")) code_ = cli::fail_with(error_in(line));
    if (kind == "end") code_ = closing_code();
    if (const auto saved = kind == "cursor" ? on_cursor(text_in(line, "cursor")) : base::Status(); !saved)
        code_ = cli::fail_with(saved.error());
    if (kind == "gap") is_incomplete_ = parsed_.has("--until-caught-up");
    if (kind == "gap" && !is_json_) cli::complain(gap_words(line));
    if (kind == "complaint") cli::complain(said_of(line, "text"));
    if (kind != "caught_up") return;
    for (const boost::json::object* row :
         is_json_ ? std::vector<const boost::json::object*>() : objects_in(line, "waiting_for"))
        cli::complain("there may be more: " + said_of(*row, "why"));
    if (!parsed_.has("--until-caught-up")) return;
    if (parsed_.has("--group") && number_in(line, "unreachable") > 0 && !is_json_)
        cli::complain("there may be more: a keeper is away, or a publisher does not answer");
    is_incomplete_ = is_incomplete_ || number_in(line, "unreachable") > 0;
    has_caught_up_ = true;
    finish();
}

int EventLines::closing_code() const {
    const bool is_cut_short = parsed_.has("--until-caught-up") && !has_caught_up_ && is_interrupted();
    if (is_cut_short) cli::complain("interrupted before it had caught up");
    return is_incomplete_ || is_cut_short ? cli::exit_code(cli::Exit::not_ready) : 0;
}

std::string awaited_words(const boost::json::object& row) {
    return (text_in(row, "holder").empty() ? "" : shown_in(row, "holder") + ": ") + shown_in(row, "why");
}

}  // namespace grapevine::apps
