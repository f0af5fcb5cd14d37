#pragma once

// Boost.JSON with our limits: one value from untrusted text, and checked access to its members.

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/value.hpp>

#include "base/result.hpp"
#include "base/units.hpp"

namespace grapevine::base {

inline constexpr std::size_t kJsonDepthMax = 8;

// Parses `text`, which must hold exactly one JSON object. Error messages begin with `subject`.
Result<boost::json::object> parse_json_object(std::string_view subject, std::string_view text);

// These return the named member, or nothing if it is missing, has another type, or is out of range.
std::optional<std::string> string_member(const boost::json::object& object, std::string_view name);
std::optional<std::uint64_t> unsigned_member(const boost::json::object& object, std::string_view name);

// Lenient readers: a member that is missing or has another type is read as empty, zero, false or null.
std::string text_in(const boost::json::object& object, std::string_view name);
std::uint64_t number_in(const boost::json::object& object, std::string_view name);
std::int64_t integer_in(const boost::json::object& object, std::string_view name);
double real_in(const boost::json::object& object, std::string_view name);
bool has_number(const boost::json::object& object, std::string_view name);
bool flag_in(const boost::json::object& object, std::string_view name);
const boost::json::object* object_in(const boost::json::object& object, std::string_view name);
const boost::json::array& array_in(const boost::json::object& object, std::string_view name);
// These return the strings, or the objects, in the named array. Items of other types are skipped.
std::vector<std::string> texts_in(const boost::json::object& object, std::string_view name);
std::vector<const boost::json::object*> objects_in(const boost::json::object& object, std::string_view name);

// A duration in whole units, never negative.
inline std::int64_t json_ms(Duration duration) {
    return std::max<std::int64_t>(in_ms(duration), 0);
}
inline std::int64_t json_us(Duration duration) {
    return std::max<std::int64_t>(in_us(duration), 0);
}

// Builds an array by applying `tell` to each element.
template <typename Range, typename Tell>
boost::json::array array_of(const Range& all, Tell tell) {
    boost::json::array out;
    for (const auto& one : all)
        out.emplace_back(std::invoke(tell, one));
    return out;
}

}  // namespace grapevine::base
