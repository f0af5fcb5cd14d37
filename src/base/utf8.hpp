#pragma once

// UTF-8 (RFC 3629). Strings of protobuf and JSON must be valid, or receivers refuse the whole message with them.

#include <cstddef>
#include <string>
#include <string_view>

namespace grapevine::base {

// Rejects overlong forms, surrogates, and code points beyond U+10FFFF.
[[nodiscard]] bool is_utf8(std::string_view text);

// Returns `text` with every byte that is not part of a valid sequence replaced by U+FFFD.
[[nodiscard]] std::string repaired_utf8(std::string_view text);

// Truncates `text` to at most `bytes_max` bytes without splitting a code point. `text` must be valid UTF-8.
[[nodiscard]] std::string_view cut_utf8(std::string_view text, std::size_t bytes_max);

// A valid UTF-8 view of `text`, repaired if necessary. The view is valid while both `text` and this object live.
class SafeText {
public:
    explicit SafeText(std::string_view text) : view_(text) {
        if (!is_utf8(text)) view_ = repaired_ = repaired_utf8(text);
    }
    SafeText(const SafeText&) = delete;
    SafeText& operator=(const SafeText&) = delete;
    ~SafeText() = default;
    [[nodiscard]] std::string_view view() const { return view_; }

private:
    std::string repaired_;
    std::string_view view_;
};

}  // namespace grapevine::base
