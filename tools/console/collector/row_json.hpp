#pragma once

// Converts attributes and ids to the forms in which the store keeps them.

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "telemetry/otlp/decode.hpp"

namespace grapevine::console {

struct AttributesJson {
    std::string text;     // A JSON object. For duplicate keys, the first wins.
    std::size_t cut = 0;  // Attributes left out because the text would be longer than `bytes_max`.
};
AttributesJson attributes_json(const otlp::RowAttributes& attributes, std::size_t bytes_max);

// [["<trace>","<span>"],..], empty text for none.
std::string links_json(const std::vector<std::pair<std::string, std::string>>& links);

std::string numbers_json(const std::vector<double>& numbers);
std::string numbers_json(const std::vector<std::uint64_t>& numbers);

// Decodes hex. Returns an empty string if it is invalid.
std::string bytes_of_hex(std::string_view hex);

}  // namespace grapevine::console
