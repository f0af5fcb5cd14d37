#pragma once

// The head of an HTTP/1.1 request or answer (RFC 9112, sections 3 to 5), as far as a relay needs it. Header fields that
// are continued on a second line are errors, as the RFC allows.

#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kHttpHeadMax = 8192;  // Bytes, with the empty line.
inline constexpr std::size_t kHttpFieldsMax = 64;

// The head of an HTTP message. The views point into the parsed input.
struct HttpHead {
    // The three parts of the first line: method, target and version, or version, status and reason.
    std::string_view first, second, third;
    std::vector<std::pair<std::string_view, std::string_view>> fields;
    std::size_t bytes = 0;  // Size of the head. The body or frames follow.

    // Returns the first field with this name, ignoring case, or an empty string.
    [[nodiscard]] std::string_view field(std::string_view name) const;
    // Whether the list in any field with this name contains `token`, ignoring case.
    [[nodiscard]] bool has_token(std::string_view name, std::string_view token) const;
};

// Returns nullopt while the head is incomplete.
base::Result<std::optional<HttpHead>> parse_http_head(std::string_view input);

bool same_letters(std::string_view a, std::string_view b);  // ASCII case-insensitive comparison.

}  // namespace grapevine::wire
