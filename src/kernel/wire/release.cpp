#include "kernel/wire/release.hpp"

#include <charconv>

namespace grapevine::wire {

std::string Release::text() const {
    if (!is_told()) return {};
    return std::to_string(numbers[0]) + "." + std::to_string(numbers[1]) + "." + std::to_string(numbers[2]);
}

std::optional<Release> Release::parse(std::string_view text) {
    Release release;
    for (std::size_t i = 0; i < release.numbers.size(); ++i) {
        if (i > 0 && !text.starts_with('.')) return std::nullopt;
        if (i > 0) text.remove_prefix(1);
        const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), release.numbers.at(i));
        if (error != std::errc{}) return std::nullopt;
        text.remove_prefix(static_cast<std::size_t>(end - text.data()));
    }
    return text.empty() ? std::optional(release) : std::nullopt;
}

void write_release(TrailingFields& fields, const Release& release) {
    if (!release.is_told()) return fields.absent();
    Writer& out = fields.present();
    for (const std::uint32_t number : release.numbers)
        out.varint(number);
}

Release read_release(Reader& in) {
    if (!in.has_trailing("release")) return {};
    Release release;
    for (std::uint32_t& number : release.numbers)
        number = in.u32("release");
    return release;
}

}  // namespace grapevine::wire
