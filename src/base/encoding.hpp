#pragma once

// Text encodings of bytes. Unless said otherwise, encoders print lower case without padding. Decoders accept any case,
// refuse padding, foreign characters, impossible lengths and non-zero trailing bits (so that each byte string has one
// text), and never throw.

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "base/bytes.hpp"
#include "base/result.hpp"

namespace grapevine::base {

std::string hex_encode(ByteView bytes);
Result<Bytes> hex_decode(std::string_view text);

// RFC 4648 section 6, alphabet a-z2-7.
std::string base32_encode(ByteView bytes);
Result<Bytes> base32_decode(std::string_view text);

// z-base-32 (O'Whielacronx 2002), alphabet ybndrfg8ejkmcpqxot1uwisza345h769; names of endpoints in DNS.
std::string zbase32_encode(ByteView bytes);
Result<Bytes> zbase32_decode(std::string_view text);

// RFC 4648 section 4, padded: for bytes in JSON.
std::string base64_encode(ByteView bytes);
Result<Bytes> base64_decode(std::string_view text);

// Makes `text` safe to quote in a message: escapes control and non-ASCII bytes as \xNN, and cuts it to `limit`
// characters.
std::string printable(std::string_view text, std::size_t limit = 80);
// Returns `text` without leading and trailing spaces, tabs and line ends.
std::string_view trimmed(std::string_view text);
// Changes ASCII letters only.
std::string lower_case(std::string_view text);
// Formats each item with `text_of`, and joins the results with the separator `between`.
template <typename Range, typename TextOf = std::identity>
std::string joined(const Range& items, std::string_view between = ", ", TextOf text_of = {}) {
    std::string out;
    for (const auto& item : items)
        out.append(out.empty() ? "" : between).append(std::invoke(text_of, item));
    return out;
}

}  // namespace grapevine::base
