#include "tools/console/http/http_target.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "host/http/text.hpp"

namespace grapevine::httpd {
namespace {

// Percent-decodes `text`, rejecting NUL bytes.
std::optional<std::string> decoded(std::string_view text) {
    auto out = host::decode_percent(text);
    return out && out->find('\0') == std::string::npos ? std::move(out) : std::nullopt;
}

base::Status parse_parameters(std::string query, HttpTarget& out) {
    std::replace(query.begin(), query.end(), '+', ' ');
    std::string_view text = query;
    while (!text.empty()) {
        const std::size_t end = text.find('&');
        const std::string_view item = text.substr(0, end);
        text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
        if (item.empty()) continue;
        const std::size_t equals = item.find('=');
        auto name = decoded(item.substr(0, equals));
        auto value = decoded(equals == std::string_view::npos ? std::string_view() : item.substr(equals + 1));
        if (!name || !value) return base::invalid("target: a broken escape in the query");
        if (out.parameters.size() == HttpTarget::kParametersMax)
            return base::invalid("target: more than " + std::to_string(HttpTarget::kParametersMax) + " parameters");
        out.parameters.emplace_back(std::move(*name), std::move(*value));
    }
    return {};
}

}  // namespace

base::Result<HttpTarget> HttpTarget::parse(std::string_view text) {
    if (text.size() > kBytesMax) return base::invalid("target: longer than " + std::to_string(kBytesMax) + " bytes");
    if (!text.starts_with('/') || text.find('\0') != std::string_view::npos)
        return base::invalid("target: is not an absolute path");
    const std::size_t question = text.find('?');
    auto path = decoded(text.substr(0, question));
    if (!path) return base::invalid("target: a broken escape in the path");
    HttpTarget out;
    out.path = std::move(*path);
    if (question != std::string_view::npos) {
        if (auto parsed = parse_parameters(std::string(text.substr(question + 1)), out); !parsed)
            return tl::unexpected(parsed.error());
    }
    return out;
}

}  // namespace grapevine::httpd
