#include "cli/shared/programs.hpp"

#include <string>
#include <system_error>
#include <vector>
#include "platform/files/places.hpp"
#include "platform/process/process.hpp"

namespace grapevine::apps {
namespace {

namespace fs = std::filesystem;

std::vector<fs::path> program_folders() {
    std::vector<fs::path> folders = io::program_path();
    if (const auto own = program_dir()) folders.insert(folders.begin(), *own);
    return folders;
}

}  // namespace

base::Result<fs::path> program_dir() {
    auto self = io::own_program();
    if (!self) return self;
    return self->parent_path();
}

base::Result<fs::path> find_program(std::string_view name) {
    for (const fs::path& folder : program_folders()) {
        fs::path path = folder / io::program_file(name);
        if (io::is_executable(path)) return path;
    }
    return base::fail(base::ErrorCode::not_found,
                      "needs the package " + std::string(name) + ", which is not installed");
}

}  // namespace grapevine::apps
