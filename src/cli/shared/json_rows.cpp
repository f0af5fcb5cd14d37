#include "cli/shared/json_rows.hpp"

#include <cmath>

#include <boost/json/value.hpp>

#include "base/encoding.hpp"
#include "base/json.hpp"

namespace grapevine::apps {
namespace {

using boost::json::object;

constexpr std::size_t kShownMax = 400;

template <typename Number>
Number to_number(const object& row, std::string_view key) {
    boost::json::error_code error;
    const auto number = has_number(row, key) ? row.at(key).to_number<Number>(error) : Number{};
    return error ? Number{} : number;
}

// Calls `use` with each member of a list.
template <typename Use>
void for_each_in(const object& row, std::string_view key, Use use) {
    const boost::json::value* list = row.if_contains(key);
    if (list == nullptr || !list->is_array()) return;
    for (const boost::json::value& item : list->get_array())
        use(item);
}

}  // namespace

std::string text_in(const object& row, std::string_view key) {
    return base::string_member(row, key).value_or("");
}

std::string text_or_dash(const object& row, std::string_view key) {
    return base::string_member(row, key).value_or("-");
}

std::string shown_in(const object& row, std::string_view key) {
    return base::printable(text_in(row, key), kShownMax);
}

std::uint64_t number_in(const object& row, std::string_view key) {
    return base::unsigned_member(row, key).value_or(0);
}

std::int64_t integer_in(const object& row, std::string_view key) {
    return to_number<std::int64_t>(row, key);
}

double real_in(const object& row, std::string_view key) {
    const double number = to_number<double>(row, key);
    return std::isfinite(number) ? number : 0;
}

bool has_number(const object& row, std::string_view key) {
    const boost::json::value* value = row.if_contains(key);
    return value != nullptr && value->is_number();
}

bool flag_in(const object& row, std::string_view key) {
    const boost::json::value* value = row.if_contains(key);
    return value != nullptr && value->is_bool() && value->get_bool();
}

const object* object_in(const object& row, std::string_view key) {
    const boost::json::value* value = row.if_contains(key);
    return value != nullptr ? value->if_object() : nullptr;
}

std::vector<std::string> texts_in(const object& row, std::string_view key) {
    std::vector<std::string> out;
    for_each_in(row, key, [&](const boost::json::value& item) {
        if (item.is_string()) out.emplace_back(item.get_string());
    });
    return out;
}

std::vector<const object*> objects_in(const object& row, std::string_view key) {
    std::vector<const object*> out;
    for_each_in(row, key, [&](const boost::json::value& item) {
        if (item.is_object()) out.push_back(&item.get_object());
    });
    return out;
}

std::string first_in(const object& row, std::string_view key) {
    const std::vector<std::string> texts = texts_in(row, key);
    return texts.empty() ? "-" : texts.front();
}

}  // namespace grapevine::apps
