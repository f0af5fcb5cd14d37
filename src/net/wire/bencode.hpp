#pragma once

// Bencoding (BEP 3), as far as messages of the BitTorrent DHT need it: integers, strings, lists and dictionaries.
//
// The decoder refuses non-canonical input: leading zeros, "-0", unsorted or duplicate keys, and trailing bytes. So a
// value that was decoded is encoded to the same bytes, and a signature over it stays good.

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.hpp"
#include "base/result.hpp"

namespace grapevine::wire {

inline constexpr std::size_t kBencodeDepthMax = 8;
inline constexpr std::size_t kBencodeItemsMax = 256;  // In all lists and dictionaries together.

struct Bencode {
    using List = std::vector<Bencode>;
    using Dictionary = std::map<std::string, Bencode, std::less<>>;
    std::variant<std::int64_t, std::string, List, Dictionary> value;

    // Returns a dictionary's entry, or null if this is not a dictionary or has no such entry of type `Kind`.
    template <typename Kind>
    [[nodiscard]] const Kind* get(std::string_view key) const {
        const auto* dictionary = std::get_if<Dictionary>(&value);
        if (dictionary == nullptr) return nullptr;
        const auto entry = dictionary->find(key);
        return entry == dictionary->end() ? nullptr : std::get_if<Kind>(&entry->second.value);
    }
    [[nodiscard]] const Bencode* at(std::string_view key) const;
    friend bool operator==(const Bencode&, const Bencode&) = default;
};

std::string encode(const Bencode& value);
base::Result<Bencode> decode_bencode(base::ByteView bytes);

}  // namespace grapevine::wire
