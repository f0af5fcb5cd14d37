#pragma once

// Lists a folder. MinGW's std::filesystem takes one with a path of more than 260 characters for missing.

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

namespace grapevine::io {

struct FolderEntry {
    std::string name;
    bool is_folder = false;
    std::uint64_t bytes = 0;  // Of a file.
};

// Adds the folders and regular files in `folder` to `entries`, in no order. Returns 0 or an errno.
int list_folder(const std::filesystem::path& folder, std::vector<FolderEntry>& entries);

}  // namespace grapevine::io
