#pragma once

// Encryption with a shared key, for a small message that is not empty: XSalsa20 and Poly1305 by libsodium. A box is
// its random nonce, the MAC and the encrypted message.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.hpp"
#include "base/rng.hpp"

namespace grapevine::base {

using BoxKey = std::array<std::uint8_t, 32>;
inline constexpr std::size_t kBoxOverhead = 24 + 16;

Bytes seal_box(ByteView message, const BoxKey& key, Rng& rng);
// Returns nullopt if the box is damaged or was sealed with another key.
std::optional<Bytes> open_box(ByteView box, const BoxKey& key);

}  // namespace grapevine::base
