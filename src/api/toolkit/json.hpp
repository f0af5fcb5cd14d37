#pragma once

// Builds the JSON that programs print. It makes sure that Boost.JSON gets only valid UTF-8.

#include <string>
#include <string_view>
#include <vector>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/string.hpp>

namespace grapevine {
namespace [[gnu::visibility("hidden")]] cli {

// Converts arbitrary bytes to a JSON string. Invalid UTF-8 (RFC 3629) becomes U+FFFD, because JSON text must be UTF-8
// (RFC 8259 section 8.1), and Boost.JSON does not check that when it writes.
boost::json::string json_text(std::string_view text);
boost::json::array json_texts(const std::vector<std::string>& texts);

// The object and a newline, members in the order in which they were added.
std::string json_line(const boost::json::object& object);

}  // namespace cli
}  // namespace grapevine
