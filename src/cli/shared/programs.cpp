#include "cli/shared/programs.hpp"

#include <algorithm>
#include <cstdlib>
#include <string>
#include <system_error>
#include <vector>
#include "platform/process/process.hpp"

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
    const auto self = io::own_program();
    if (!self) return self;
    return self->parent_path();
}

base::Result<fs::path> find_program(std::string_view name) {
    for (const fs::path& folder : program_folders()) {
        const fs::path path = folder / name;
        if (io::is_executable(path)) return path;
    }
    return base::fail(base::ErrorCode::not_found,
                      "needs the package " + std::string(name) + ", which is not installed");
}

}  // namespace grapevine::apps
