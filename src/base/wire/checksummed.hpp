#pragma once

// A checksum for saved values, so that a damaged one is not taken for another: eight bytes of base::checksum(), and
// then the body.

#include <optional>
#include <string_view>

#include "base/wire/postcard.hpp"

namespace grapevine::wire {

[[nodiscard]] base::Bytes with_checksum(base::ByteView body);
// Returns the body if the checksum matches.
[[nodiscard]] std::optional<base::ByteView> behind_checksum(base::ByteView bytes);
// Returns a reader of the body. It has already failed if the checksum does not match.
[[nodiscard]] Reader checked_reader(std::string_view subject, base::ByteView bytes);

}  // namespace grapevine::wire
