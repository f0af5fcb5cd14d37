#include "host/stack/state/files.hpp"

namespace grapevine::stack {

std::string MemoryFiles::subject(FileName file) const {
    return std::string(file.kind) + " '" + std::string(file.name) + "'";
}

std::vector<std::string> MemoryFiles::names() const {
    std::vector<std::string> all;
    for (const auto& [name, content] : contents)
        all.push_back(name);
    return all;
}

base::Result<std::string> MemoryFiles::read(FileName file, std::size_t bytes_max) const {
    const auto found = contents.find(file.name);
    if (found == contents.end()) return base::fail(base::ErrorCode::not_found, subject(file) + ": does not exist");
    if (found->second.size() > bytes_max) return base::invalid(subject(file) + ": is too long");
    return found->second;
}

base::Status MemoryFiles::write(FileName file, std::string_view content, Survives) {
    contents[std::string(file.name)] = content;
    return {};
}

}  // namespace grapevine::stack
