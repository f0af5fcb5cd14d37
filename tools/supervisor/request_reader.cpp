#include "tools/supervisor/request_reader.hpp"

#include "base/encoding.hpp"
#include "base/json.hpp"

namespace grapevine::apps {

const boost::json::value* RequestReader::find(std::string_view name) {
    asked_.emplace(name);
    return object_.if_contains(name);
}

void RequestReader::refuse(std::string message, base::ErrorCode code) {
    if (!wrong_) wrong_ = {code, std::move(message)};
}

void RequestReader::refuse(std::string_view name, const std::string& rule) {
    refuse("request: '" + std::string(name) + "' must be " + rule);
}

std::string RequestReader::code(std::string_view name) {
    return has(name) ? base::text_in(object_, name) : "";
}

std::string RequestReader::text(std::string_view name) {
    const boost::json::value* value = find(name);
    if (value == nullptr || !value->is_string()) refuse(name, "a string");
    return code(name);
}

std::string RequestReader::text(std::string_view name, std::size_t bytes_max) {
    std::string value = code(name);
    if (value.empty() || value.size() > bytes_max)
        refuse(name, "a string of 1 to " + std::to_string(bytes_max) + " bytes");
    return value;
}

std::vector<std::string> RequestReader::texts(std::string_view name) {
    std::vector<std::string> texts;
    const boost::json::value* list = find(name);
    if (list == nullptr) return texts;
    if (!list->is_array() || !std::ranges::all_of(list->get_array(), &boost::json::value::is_string))
        refuse("request: '" + std::string(name) + "' must be a list of strings");
    else
        for (const boost::json::value& text : list->get_array())
            texts.emplace_back(text.get_string());
    return texts;
}

bool RequestReader::flag(std::string_view name) {
    const boost::json::value* value = find(name);
    if (value != nullptr && !value->is_bool()) refuse(name, "true or false");
    return value != nullptr && value->is_bool() && value->get_bool();
}

std::uint64_t RequestReader::number(std::string_view name, Range range, std::uint64_t absent) {
    if (!has(name)) return absent;
    const auto value = base::unsigned_member(object_, name);
    if (value && *value >= range.low && *value <= range.high) return *value;
    refuse(name, "a number " + (range.low == 0 ? "up" : "from " + std::to_string(range.low)) + " to " +
                     std::to_string(range.high));
    return absent;
}

base::Status RequestReader::status() const {
    for (const auto& member : object_)
        if (!asked_.contains(std::string_view(member.key())))
            return base::invalid("request: unknown member '" + base::printable(member.key()) + "'");
    return wrong_ ? base::Status(tl::unexpected(*wrong_)) : base::Status();
}

}  // namespace grapevine::apps
