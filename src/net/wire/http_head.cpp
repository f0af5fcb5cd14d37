#include "net/wire/http_head.hpp"

#include <algorithm>
#include <string>

#include "base/encoding.hpp"
#include "base/parsing.hpp"

namespace grapevine::wire {

namespace {

constexpr std::string_view kLineEnd = "\r\n";

bool has_controls(std::string_view text) {
    return std::any_of(text.begin(), text.end(), [](char c) {
        const auto byte = static_cast<unsigned char>(c);
        return (byte < 0x20 && c != '\t') || byte == 0x7f;
    });
}

std::string_view take_line(std::string_view& rest) {
    const std::size_t end = rest.find(kLineEnd);
    const std::string_view line = rest.substr(0, end);
    rest.remove_prefix(end + kLineEnd.size());
    return line;
}

base::Status read_first_line(std::string_view line, HttpHead& head) {
    const std::size_t a = line.find(' ');
    const std::size_t b = a == std::string_view::npos ? a : line.find(' ', a + 1);
    head.first = line.substr(0, a);
    if (a != std::string_view::npos) head.second = line.substr(a + 1, b == std::string_view::npos ? b : b - a - 1);
    if (b != std::string_view::npos) head.third = line.substr(b + 1);
    const bool http = head.first.starts_with("HTTP/1.") || head.third.starts_with("HTTP/1.");
    if (!http || head.second.empty()) return base::invalid("HTTP: the first line is not HTTP/1.1");
    return {};
}

base::Status read_field(std::string_view line, HttpHead& head) {
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos || colon == 0 || line.find_first_of(" \t") < colon)
        return base::invalid("HTTP: a header field has no name");
    if (head.fields.size() >= kHttpFieldsMax)
        return base::invalid("HTTP: more than " + std::to_string(kHttpFieldsMax) + " header fields");
    head.fields.emplace_back(line.substr(0, colon), base::trimmed(line.substr(colon + 1)));
    return {};
}

}  // namespace

bool same_letters(std::string_view a, std::string_view b) {
    return a.size() == b.size() && base::lower_case(a) == base::lower_case(b);
}

std::string_view HttpHead::field(std::string_view name) const {
    for (const auto& [key, value] : fields)
        if (same_letters(key, name)) return value;
    return {};
}

bool HttpHead::has_token(std::string_view name, std::string_view token) const {
    for (const auto& [key, value] : fields) {
        if (!same_letters(key, name)) continue;
        for (std::string_view rest = value; !rest.empty();)
            if (same_letters(base::trimmed(base::take_until(rest, ',')), token)) return true;
    }
    return false;
}

base::Result<std::optional<HttpHead>> parse_http_head(std::string_view input) {
    const std::size_t end = input.substr(0, kHttpHeadMax).find("\r\n\r\n");
    if (end == std::string_view::npos) {
        if (input.size() >= kHttpHeadMax)
            return base::invalid("HTTP: the head is longer than " + std::to_string(kHttpHeadMax) + " bytes");
        return std::nullopt;
    }
    HttpHead head;
    head.bytes = end + 2 * kLineEnd.size();
    std::string_view rest = input.substr(0, end + kLineEnd.size());
    if (const auto status = read_first_line(take_line(rest), head); !status) return tl::unexpected(status.error());
    while (!rest.empty()) {
        const std::string_view line = take_line(rest);
        if (has_controls(line)) return base::invalid("HTTP: a header field has a control character");
        if (const auto status = read_field(line, head); !status) return tl::unexpected(status.error());
    }
    return head;
}

}  // namespace grapevine::wire
