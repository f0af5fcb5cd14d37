#pragma once

// Hashes by libsodium, for bulk data and for short keys. All give the same value on every machine.

#include <array>
#include <cstdint>

#include "base/bytes.hpp"

namespace grapevine::base {

using Hash256 = std::array<std::uint8_t, 32>;
using SipKey = std::array<std::uint8_t, 16>;

// BLAKE2b-256 (RFC 7693). On large inputs it is about twice as fast as our portable BLAKE3.
[[nodiscard]] Hash256 blake2b(ByteView input);
// SipHash-2-4 (Aumasson, Bernstein 2012).
[[nodiscard]] std::uint64_t siphash(const SipKey& key, ByteView input);
// Detects damage, but not forgery: 64 bits of Poly1305 (RFC 8439) under a fixed key.
[[nodiscard]] std::uint64_t checksum(ByteView input);

// Compares secrets in a time that depends only on their lengths. An empty secret equals nothing.
[[nodiscard]] bool same_secret(ByteView a, ByteView b);

// A message authentication code (MAC) is a keyed BLAKE3 hash, truncated to kMacBytes. It fills the last bytes of
// `packet`, and covers all bytes before it.
inline constexpr std::size_t kMacBytes = 16;
void write_mac(const Hash256& key, std::span<std::uint8_t> packet);
[[nodiscard]] bool has_mac(const Hash256& key, ByteView packet);

}  // namespace grapevine::base
