#pragma once

// Files of ASCII text that a user has saved, such as tokens and tickets. PowerShell and Notepad may write them in
// UTF-16, or with a byte order mark.

#include <cstddef>
#include <filesystem>
#include <string>
#include <string_view>
#include <utility>

#include "platform/files/files.hpp"

namespace grapevine::io {

// Removes a byte order mark. After that of UTF-16LE it also removes all zero bytes, which turns ASCII text into ASCII.
inline std::string to_ascii(std::string text) {
    if (text.starts_with("\xef\xbb\xbf")) return text.substr(3);
    if (!text.starts_with("\xff\xfe")) return text;
    std::erase(text, '\0');
    return text.substr(2);
}

inline base::Result<std::string> read_ascii_file(std::string_view kind, const std::filesystem::path& path,
                                                 std::size_t bytes_max) {
    auto text = read_file(kind, path, bytes_max, Privacy::anyone);
    if (text) *text = to_ascii(std::move(*text));
    return text;
}

}  // namespace grapevine::io
