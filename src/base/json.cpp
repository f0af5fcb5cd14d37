#include "base/json.hpp"

#include <boost/json/parse.hpp>
#include <boost/json/parse_options.hpp>
#include <cmath>

namespace grapevine::base {

namespace json = boost::json;

namespace {

// Boost.JSON reads a number that is too large as infinity, and then writes a word that is not JSON.
bool is_finite(const json::value& value) {
    if (const json::array* items = value.if_array()) return std::ranges::all_of(*items, is_finite);
    if (const json::object* members = value.if_object())
        return std::ranges::all_of(*members, [](const auto& member) { return is_finite(member.value()); });
    return !value.is_double() || std::isfinite(value.get_double());
}

}  // namespace

Result<json::object> parse_json_object(std::string_view subject, std::string_view text) {
    json::parse_options options;
    options.max_depth = kJsonDepthMax;
    boost::system::error_code error;
    json::value value = json::parse(text, error, {}, options);
    if (error) return invalid(std::string(subject) + ": not JSON: " + error.message());
    if (!value.is_object()) return invalid(std::string(subject) + ": must be a JSON object");
    if (!is_finite(value)) return invalid(std::string(subject) + ": has a number that is out of range");
    return std::move(value.as_object());
}

std::optional<std::string> string_member(const json::object& object, std::string_view name) {
    const json::value* member = object.if_contains(name);
    if (member == nullptr || !member->is_string()) return std::nullopt;
    const json::string& text = member->get_string();
    return std::string(text.data(), text.size());
}

std::optional<std::uint64_t> unsigned_member(const json::object& object, std::string_view name) {
    const json::value* member = object.if_contains(name);
    if (member == nullptr) return std::nullopt;
    if (const std::uint64_t* number = member->if_uint64()) return *number;
    const std::int64_t* number = member->if_int64();
    return number != nullptr && *number >= 0 ? std::optional(static_cast<std::uint64_t>(*number)) : std::nullopt;
}

std::string text_in(const json::object& object, std::string_view name) {
    return string_member(object, name).value_or("");
}

std::uint64_t number_in(const json::object& object, std::string_view name) {
    return unsigned_member(object, name).value_or(0);
}

std::int64_t integer_in(const json::object& object, std::string_view name) {
    boost::system::error_code error;
    const auto number = has_number(object, name) ? object.at(name).to_number<std::int64_t>(error) : 0;
    return error ? 0 : number;
}

double real_in(const json::object& object, std::string_view name) {
    const double number = has_number(object, name) ? object.at(name).to_number<double>() : 0;
    return std::isfinite(number) ? number : 0;
}

bool has_number(const json::object& object, std::string_view name) {
    return object.contains(name) && object.at(name).is_number();
}

bool flag_in(const json::object& object, std::string_view name) {
    return object.contains(name) && object.at(name) == true;
}

const json::object* object_in(const json::object& object, std::string_view name) {
    return object.contains(name) ? object.at(name).if_object() : nullptr;
}

const json::array& array_in(const json::object& object, std::string_view name) {
    static const json::array kNone;
    const json::value* value = object.if_contains(name);
    return value != nullptr && value->is_array() ? value->get_array() : kNone;
}

std::vector<std::string> texts_in(const json::object& object, std::string_view name) {
    std::vector<std::string> out;
    for (const json::value& item : array_in(object, name))
        if (item.is_string()) out.emplace_back(item.get_string());
    return out;
}

std::vector<const json::object*> objects_in(const json::object& object, std::string_view name) {
    std::vector<const json::object*> out;
    for (const json::value& item : array_in(object, name))
        if (item.is_object()) out.push_back(&item.get_object());
    return out;
}

}  // namespace grapevine::base
