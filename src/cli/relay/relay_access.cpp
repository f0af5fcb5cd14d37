#include "cli/relay/relay_access.hpp"

#include <algorithm>
#include <string>

#include "base/encoding.hpp"
#include "base/parsing.hpp"
#include "platform/files/files.hpp"

namespace grapevine::apps {

namespace {

constexpr std::string_view kTokenWord = "token ";

bool is_plain_token(std::string_view text) {
    return !text.empty() && text.size() <= kTokenBytesMax &&
           std::all_of(text.begin(), text.end(), [](char c) { return c > 0x20 && c < 0x7f; });
}

base::Status read_access_line(std::string_view line, relay::RelayAccess& access) {
    line = base::trimmed(line.substr(0, line.find('#')));
    if (line.empty()) return {};
    if (line.starts_with(kTokenWord)) {
        const std::string_view token = base::trimmed(line.substr(kTokenWord.size()));
        if (!is_plain_token(token)) return base::invalid("a token has 1 to 256 visible ASCII characters");
        access.tokens.emplace_back(token);
        return {};
    }
    const auto id = base::EndpointId::parse(line);
    if (!id) return base::invalid("neither 'token WORD' nor a key: " + id.error().message);
    access.ids.push_back(*id);
    return {};
}

}  // namespace

base::Result<relay::RelayAccess> parse_relay_access(std::string_view text) {
    relay::RelayAccess access;
    for (std::size_t number = 1; !text.empty(); ++number)
        if (const auto status = read_access_line(base::take_until(text, '\n'), access); !status)
            return base::invalid("line " + std::to_string(number) + ": " + status.error().message);
    if (access.everyone()) return base::invalid("names no key and no token");
    std::sort(access.ids.begin(), access.ids.end());
    access.ids.erase(std::unique(access.ids.begin(), access.ids.end()), access.ids.end());
    return access;
}

base::Result<relay::RelayAccess> read_relay_access(const std::filesystem::path& file) {
    constexpr std::string_view kWhat = "access file";
    const auto text = io::read_file(kWhat, file, kAccessBytesMax, io::Privacy::owner_only);
    if (!text) return tl::unexpected(text.error());
    auto access = parse_relay_access(*text);
    if (!access) return base::invalid(io::file_subject(kWhat, file) + ": " + access.error().message);
    return access;
}

}  // namespace grapevine::apps
