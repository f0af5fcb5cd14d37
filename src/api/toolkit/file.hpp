#pragma once

// The configuration file: TOML, flat, keys as settings_table() names them.

#include <cstdint>
#include <filesystem>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace grapevine {
namespace [[gnu::visibility("hidden")]] cli {

inline constexpr std::size_t kConfigFileBytesMax = 256 * 1024;
inline constexpr std::size_t kConfigLineBytesMax = 16 * 1024;  // Limits the parser's recursion over the parts of a key.
inline constexpr std::size_t kConfigListMax = 256;             // Items of one array.

struct FileValue {
    std::vector<std::string> items;  // One for a string, number or truth value; any number for an array of strings.
    std::uint32_t line = 0;
};
using FileValues = std::map<std::string, FileValue, std::less<>>;

// Fails if the file is unreadable, exceeds the limits or is not TOML, or has a key that is not in `keys` or a value of
// the wrong type. Errors name the file, line and key.
base::Result<FileValues> read_config_file(const std::filesystem::path& path, std::span<const std::string_view> keys);
base::Result<FileValues> parse_config(std::string_view text, const std::string& path,
                                      std::span<const std::string_view> keys);

}  // namespace cli
}  // namespace grapevine
