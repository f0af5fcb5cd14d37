#pragma once

// Reads members of a JSON answer for display.

#include "base/encoding.hpp"
#include "base/json.hpp"

namespace grapevine::apps {

using base::array_in, base::flag_in, base::has_number, base::integer_in, base::number_in, base::object_in,
    base::objects_in, base::real_in, base::text_in, base::texts_in;

inline std::string text_or_dash(const boost::json::object& row, std::string_view key) {
    return base::string_member(row, key).value_or("-");
}
// Reads untrusted text, escaped so that it cannot control the terminal.
inline std::string shown_in(const boost::json::object& row, std::string_view key) {
    constexpr std::size_t kShownMax = 400;
    return base::printable(text_in(row, key), kShownMax);
}
inline std::string first_in(const boost::json::object& row, std::string_view key) {
    const std::vector<std::string> texts = texts_in(row, key);
    return texts.empty() ? "-" : texts.front();
}
template <typename Use>
void for_each_row(const boost::json::object& answer, std::string_view key, Use use) {
    for (const boost::json::object* row : objects_in(answer, key))
        use(*row);
}

}  // namespace grapevine::apps
