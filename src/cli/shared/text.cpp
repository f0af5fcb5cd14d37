#include "cli/shared/text.hpp"

#include <algorithm>
#include <cstdint>

#include "base/utf8.hpp"
#include "platform/process/standard_streams.hpp"

namespace grapevine::apps {
namespace {

constexpr std::string_view kReplacement = "\xEF\xBF\xBD";

struct Character {
    std::string_view bytes;
    char32_t code = 0;
};

// Decodes the first character of non-empty, valid UTF-8.
Character first_of(std::string_view text) {
    const auto lead = static_cast<std::uint8_t>(text[0]);
    const std::size_t whole = lead < 0x80 ? 1 : lead < 0xE0 ? 2 : lead < 0xF0 ? 3 : 4;
    const std::size_t length = std::min(whole, text.size());
    char32_t code = length == 1 ? lead : lead & (0xFFU >> (length + 1));
    for (std::size_t i = 1; i < length; ++i)
        code = (code << 6U) | (static_cast<std::uint8_t>(text[i]) & 0x3FU);
    return {text.substr(0, length), code};
}

// Invisible characters and bidirectional controls.
bool is_invisible(char32_t code) {
    return code == 0xAD || code == 0x61C || code == 0x115F || code == 0x1160 || code == 0x3164 || code == 0xFFA0 ||
           (code >= 0x17B4 && code <= 0x17B5) || (code >= 0x180B && code <= 0x180F) ||
           (code >= 0x200B && code <= 0x200F) || (code >= 0x2028 && code <= 0x202E) ||
           (code >= 0x2060 && code <= 0x206F) || (code >= 0xFE00 && code <= 0xFE0F) || code == 0xFEFF ||
           (code >= 0xFFF0 && code <= 0xFFFB) || (code >= 0xE0000 && code <= 0xE0FFF);
}

// Returns the character's width in columns, or a negative number if it must not be shown.
int columns_of(char32_t code) {
    if (code < 0x20 || (code >= 0x7F && code < 0xA0) || is_invisible(code)) return -1;
    return code < 0x7F ? 1 : io::character_width(code);
}

struct Step {
    std::string_view bytes;
    std::size_t columns = 0;
};

// Returns the first unit of `text`: one of our colour codes, or a character.
Step step_of(std::string_view text) {
    if (text.starts_with("\x1b[")) return {text.substr(0, std::min(text.find('m'), text.size() - 1) + 1), 0};
    const Character character = first_of(text);
    const int columns = columns_of(character.code);
    return {character.bytes, columns < 0 ? 1 : static_cast<std::size_t>(columns)};
}

}  // namespace

std::string harmless(std::string_view text) {
    const base::SafeText safe(text);
    std::string out;
    std::size_t marks = kMarksMax;  // Drops combining marks before the first character.
    for (std::string_view rest = safe.view(); !rest.empty();) {
        const Character character = first_of(rest);
        rest.remove_prefix(character.bytes.size());
        const int width = columns_of(character.code);
        if (width == 0 && marks >= kMarksMax) continue;
        marks = width == 0 ? marks + 1 : 0;
        out += width < 0 ? kReplacement : character.bytes;
    }
    return out;
}

std::size_t display_width(std::string_view text) {
    std::size_t width = 0;
    while (!text.empty()) {
        const Step step = step_of(text);
        width += step.columns;
        text.remove_prefix(step.bytes.size());
    }
    return width;
}

std::string cut_to(std::string_view text, std::size_t columns, std::string_view mark) {
    if (columns == 0 || display_width(text) <= columns) return columns == 0 ? std::string() : std::string(text);
    std::string out;
    std::size_t left = columns - mark.size();
    for (Step step = step_of(text); step.columns <= left; step = step_of(text)) {
        left -= step.columns;
        out += step.bytes;
        text.remove_prefix(step.bytes.size());
    }
    out += mark;
    return out.find('\x1b') == std::string::npos ? out : out + "\x1b[0m";
}

std::string filled_to(std::string_view text, std::size_t columns, Align align) {
    std::string out = cut_to(text, columns);
    const std::string space(columns - display_width(out), ' ');
    return align == Align::left ? out + space : space + out;
}

std::string ascii_only(std::string_view text) {
    std::string out;
    while (!text.empty()) {
        const Character character = first_of(text);
        out += character.code < 0x7F ? std::string(character.bytes) : std::string(display_width(character.bytes), '?');
        text.remove_prefix(character.bytes.size());
    }
    return out;
}

}  // namespace grapevine::apps
