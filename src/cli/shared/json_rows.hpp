#pragma once

// Reads members of a JSON answer for display. A member that is missing or has another type is read as empty, zero or
// "-".

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <boost/json/object.hpp>

namespace grapevine::apps {

std::string text_in(const boost::json::object& row, std::string_view key);
std::string text_or_dash(const boost::json::object& row, std::string_view key);
// Reads untrusted text, escaped so that it cannot control the terminal.
std::string shown_in(const boost::json::object& row, std::string_view key);
std::uint64_t number_in(const boost::json::object& row, std::string_view key);
std::int64_t integer_in(const boost::json::object& row, std::string_view key);
double real_in(const boost::json::object& row, std::string_view key);
bool has_number(const boost::json::object& row, std::string_view key);
bool flag_in(const boost::json::object& row, std::string_view key);
// Null: there is none.
const boost::json::object* object_in(const boost::json::object& row, std::string_view key);
// The members of a list that are strings, or objects.
std::vector<std::string> texts_in(const boost::json::object& row, std::string_view key);
std::vector<const boost::json::object*> objects_in(const boost::json::object& row, std::string_view key);
std::string first_in(const boost::json::object& row, std::string_view key);

template <typename Use>
void for_each_row(const boost::json::object& answer, std::string_view key, Use use) {
    for (const boost::json::object* row : objects_in(answer, key))
        use(*row);
}

}  // namespace grapevine::apps
