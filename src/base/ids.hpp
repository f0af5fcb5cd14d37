#pragma once

// Strong 32-byte identifiers. Text form: 64 lower-case hex characters; an EndpointId also parses from base32 (52
// characters, any case), as iroh prints it.

#include <algorithm>
#include <array>
#include <bit>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <functional>
#include <string>
#include <string_view>

#include "base/bytes.hpp"
#include "base/result.hpp"

namespace grapevine::base {

inline constexpr std::size_t kIdBytes = 32;

// The first eight bytes as a big-endian number.
template <std::size_t Size>
std::uint64_t first_word(const std::array<std::uint8_t, Size>& bytes) {
    std::uint64_t word = 0;
    static_assert(Size >= sizeof word);
    std::memcpy(&word, bytes.data(), sizeof word);
    return std::endian::native == std::endian::little ? __builtin_bswap64(word) : word;
}

template <typename Tag>
struct Id {
    std::array<std::uint8_t, kIdBytes> bytes{};

    [[nodiscard]] ByteView view() const { return bytes; }
    [[nodiscard]] std::string hex() const;
    // The first `digits` hex characters, for names and logs.
    [[nodiscard]] std::string short_hex(std::size_t digits = 10) const { return hex().substr(0, digits); }

    // Fails unless `view` is exactly 32 bytes long. The error names `Tag::kName`.
    static Result<Id> from_bytes(ByteView view);
    static Result<Id> parse(std::string_view text);

    // Lexicographic. The first eight bytes nearly always differ, which saves a call of memcmp().
    friend std::strong_ordering operator<=>(const Id& a, const Id& b) {
        const std::uint64_t left = first_word(a.bytes), right = first_word(b.bytes);
        if (left != right) return left <=> right;
        return a == b ? std::strong_ordering::equal : a.bytes <=> b.bytes;
    }
    friend bool operator==(const Id& a, const Id& b) { return std::memcmp(&a.bytes, &b.bytes, kIdBytes) == 0; }
};

struct EndpointTag {
    static constexpr std::string_view kName = "endpoint id";
};
struct SwarmTag {
    static constexpr std::string_view kName = "swarm";
};
struct MessageTag {
    static constexpr std::string_view kName = "message id";
};

using EndpointId = Id<EndpointTag>;  // An Ed25519 public key, which is the node's address.
using SwarmId = Id<SwarmTag>;        // BLAKE3 of the mesh name, or any 32 bytes.
using MessageId = Id<MessageTag>;    // BLAKE3 of the content.

extern template struct Id<EndpointTag>;
extern template struct Id<SwarmTag>;
extern template struct Id<MessageTag>;

// Mixed into each IdHash to change the order of hash tables. The simulator compares runs with two salts, to check that
// nothing depends on that order (tools/sim/workload_process.hpp). It is 0 in every real process.
inline std::uint64_t id_hash_salt = 0;

// Ids are uniformly distributed, so eight of their bytes make a good hash. Never iterate over a table that uses it.
struct IdHash {
    template <typename Tag>
    std::size_t operator()(const Id<Tag>& id) const {
        std::uint64_t word = 0;
        std::memcpy(&word, id.bytes.data(), sizeof word);
        return static_cast<std::size_t>(word ^ id_hash_salt);
    }
};

}  // namespace grapevine::base
