#include "cli/shared/programs.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <string>
#include <system_error>
#include <vector>

namespace grapevine::apps {
namespace {

namespace fs = std::filesystem;

std::vector<fs::path> program_folders() {
    std::vector<fs::path> folders;
    if (const auto own = program_dir()) folders.push_back(*own);
    const char* variable = std::getenv("PATH");
    for (std::string_view rest = variable != nullptr ? variable : ""; !rest.empty();) {
        const std::string_view entry = rest.substr(0, rest.find(':'));
        if (entry.starts_with('/')) folders.emplace_back(entry);
        rest.remove_prefix(std::min(entry.size() + 1, rest.size()));
    }
    return folders;
}

}  // namespace

base::Result<fs::path> program_dir() {
    std::error_code error;
    const fs::path self = fs::read_symlink("/proc/self/exe", error);
    if (error) return base::fail("/proc/self/exe: " + error.message());
    return self.parent_path();
}

base::Result<fs::path> find_program(std::string_view name) {
    for (const fs::path& folder : program_folders()) {
        const fs::path path = folder / name;
        std::error_code ignored;
        if (fs::is_regular_file(path, ignored) && ::access(path.c_str(), X_OK) == 0) return path;
    }
    return base::fail(base::ErrorCode::not_found,
                      "needs the package " + std::string(name) + ", which is not installed");
}

}  // namespace grapevine::apps
