#pragma once

// The release of grapevine that a node runs, as sent in its digests and hellos. It serves operators during a rolling
// upgrade, and senders that need to know what a peer understands.
//
// It is three varints among the TrailingFields (base/wire/postcard.hpp).

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/wire/postcard.hpp"

namespace grapevine::wire {

struct Release {
    std::array<std::uint32_t, 3> numbers{};  // As in "0.2.0". All zero if unknown.

    [[nodiscard]] bool is_told() const { return *this != Release{}; }
    [[nodiscard]] std::string text() const;  // "0.2.0"; empty if unknown.
    // Accepts exactly three numbers separated by dots.
    static std::optional<Release> parse(std::string_view text);
    friend auto operator<=>(const Release&, const Release&) = default;
};

void write_release(TrailingFields& fields, const Release& release);
Release read_release(Reader& in);

}  // namespace grapevine::wire
