#include "base/hashes.hpp"
#include "base/blake3.hpp"

#include <sodium.h>
#include <algorithm>

namespace grapevine::base {

namespace {

std::uint64_t little_endian(const std::uint8_t* bytes) {
    std::uint64_t word = 0;
    for (unsigned i = 0; i < 8; ++i)
        word |= std::uint64_t{bytes[i]} << (8 * i);
    return word;
}

}  // namespace

Hash256 blake2b(ByteView input) {
    Hash256 hash{};
    crypto_generichash(hash.data(), hash.size(), input.data(), input.size(), nullptr, 0);
    return hash;
}

std::uint64_t siphash(const SipKey& key, ByteView input) {
    std::array<std::uint8_t, crypto_shorthash_BYTES> hash{};
    crypto_shorthash(hash.data(), input.data(), input.size(), key.data());
    return little_endian(hash.data());
}

std::uint64_t checksum(ByteView input) {
    static constexpr std::string_view kKey = "grapevine: a checksum, no secret";
    static_assert(kKey.size() == crypto_onetimeauth_KEYBYTES);
    std::array<std::uint8_t, crypto_onetimeauth_BYTES> tag{};
    crypto_onetimeauth(tag.data(), input.data(), input.size(), as_bytes(kKey).data());
    return little_endian(tag.data());
}

bool same_secret(ByteView a, ByteView b) {
    return !a.empty() && a.size() == b.size() && sodium_memcmp(a.data(), b.data(), a.size()) == 0;
}

void write_mac(const Hash256& key, std::span<std::uint8_t> packet) {
    const Hash256 mac = blake3_keyed(key, packet.first(packet.size() - kMacBytes));
    std::copy_n(mac.begin(), kMacBytes, packet.last(kMacBytes).begin());
}

bool has_mac(const Hash256& key, ByteView packet) {
    if (packet.size() < kMacBytes) return false;
    const Hash256 mac = blake3_keyed(key, packet.first(packet.size() - kMacBytes));
    return same_secret(ByteView(mac).first(kMacBytes), packet.last(kMacBytes));
}

}  // namespace grapevine::base
