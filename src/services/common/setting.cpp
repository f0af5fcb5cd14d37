#include "services/common/setting.hpp"

#include <algorithm>
#include "base/encoding.hpp"
#include "base/parsing.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::services {

namespace {

tl::unexpected<base::Error> refuse(const Setting& setting, const std::string& why) {
    return base::invalid(std::string(setting.flag) + ": " + why);
}

}  // namespace

std::vector<std::string> split_list(std::string_view text) {
    std::vector<std::string> items;
    while (!text.empty())
        if (const std::string_view item = base::take_until(text, ','); !item.empty()) items.emplace_back(item);
    return items;
}

bool is_name(std::string_view text) {
    return wire::parse_name("", text).has_value();
}

base::Status check_name(const Setting& setting, const std::string& text) {
    if (is_name(text)) return {};
    return refuse(setting, "'" + base::printable(text) +
                               "' is not a name: at most 63 of a-z, 0-9 and '-', not beginning with '-'");
}

base::Status check_given(const Setting& setting, const std::string& text) {
    if (text.empty()) return refuse(setting, "must not be empty");
    return {};
}

base::Status check_switch(const Setting& setting, const std::string& text) {
    if (text == "true" || text == "false" || text == "0" || text == "1") return {};
    return refuse(setting, "'" + base::printable(text) + "' is none of true|false");
}

base::Status check_choice(const Setting& setting, const std::string& text) {
    for (std::string_view rest = setting.value; !rest.empty();)
        if (base::take_until(rest, '|') == text) return {};
    return refuse(setting, "'" + base::printable(text) + "' is none of " + std::string(setting.value));
}

base::Status check_size(const Setting& setting, const std::string& text, std::uint64_t low, std::uint64_t high) {
    const auto size = base::parse_size(setting.flag, text);
    if (!size) return tl::unexpected(size.error());
    if (low <= *size && *size <= high) return {};
    const std::uint64_t limit = std::clamp(*size, low, high);
    const std::string written = limit % 1024 == 0 ? std::to_string(limit / 1024) + "KiB" : std::to_string(limit) + "B";
    return refuse(setting,
                  "'" + base::printable(text) + "' is " + (*size < low ? "less" : "more") + " than " + written);
}

}  // namespace grapevine::services
