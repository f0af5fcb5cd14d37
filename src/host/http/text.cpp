#include "host/http/text.hpp"

#include "base/encoding.hpp"

namespace grapevine::host {

std::optional<std::string> decode_percent(std::string_view text) {
    std::string out;
    out.reserve(text.size());
    for (std::size_t i = 0; i < text.size(); ++i) {
        if (text[i] != '%') {
            out += text[i];
            continue;
        }
        if (text.size() - i < 3) return std::nullopt;
        const auto byte = base::hex_decode(text.substr(i + 1, 2));
        if (!byte) return std::nullopt;
        out += base::as_text(*byte);
        i += 2;
    }
    return out;
}

}  // namespace grapevine::host
