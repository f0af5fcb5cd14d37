#include "host/control/registry.hpp"

#include <type_traits>

#include <boost/json.hpp>

#include "base/json.hpp"
#include "platform/files/places.hpp"

namespace grapevine::host {

namespace json = boost::json;

std::string encode_members(const RecordMembers& members) {
    json::object object;
    for (const RecordMember& member : members)
        std::visit([&](const auto* value) { object[member.name] = json::value_from(*value); }, member.value);
    return json::serialize(object);
}

base::Status decode_members(std::string_view subject, std::string_view text, const RecordMembers& members) {
    if (text.size() > kRecordBytesMax)
        return base::invalid(std::string(subject) + ": longer than " + std::to_string(kRecordBytesMax) + " bytes");
    const auto object = base::parse_json_object(subject, text);
    if (!object) return tl::unexpected(object.error());
    for (const RecordMember& member : members) {
        const json::value* found = object->if_contains(member.name);
        const bool negative = found != nullptr && found->is_int64() && found->get_int64() < 0;
        const bool read = found != nullptr && !negative &&
                          std::visit(
                              [&](auto* value) {
                                  auto got = json::try_value_to<std::remove_pointer_t<decltype(value)>>(*found);
                                  if (got) *value = std::move(*got);
                                  return got.has_value();
                              },
                              member.value);
        if (!read && member.required)
            return base::invalid(std::string(subject) + ": '" + member.name + "' is missing or has the wrong type");
    }
    return {};
}

base::Result<std::filesystem::path> registry_dir(std::string_view folder) {
    std::filesystem::path dir = io::runtime_dir();
    auto status = io::make_private_dir("registry directory", dir);
    if (status && !folder.empty()) status = io::make_private_dir("registry directory", dir /= folder);
    return status ? base::Result<std::filesystem::path>(std::move(dir)) : tl::unexpected(status.error());
}

}  // namespace grapevine::host
