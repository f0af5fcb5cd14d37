#include "host/files/directory_files.hpp"

#include <system_error>

#include "platform/files/files.hpp"

namespace grapevine::host {

std::string DirectoryFiles::subject(stack::FileName file) const {
    return io::file_subject(file.kind, directory_ / file.name);
}

std::vector<std::string> DirectoryFiles::names() const {
    std::vector<std::string> all;
    std::error_code error;
    for (std::filesystem::directory_iterator it(directory_, error), end; !error && it != end; it.increment(error))
        all.push_back(it->path().filename().string());
    return all;
}

base::Result<std::string> DirectoryFiles::read(stack::FileName file, std::size_t bytes_max) const {
    return io::read_file(file.kind, directory_ / file.name, bytes_max, io::Privacy::anyone);
}

base::Status DirectoryFiles::write(stack::FileName file, std::string_view content, stack::Survives survives) {
    const io::Durability durability =
        survives == stack::Survives::power_cut ? io::Durability::synced : io::Durability::process;
    return io::write_file_atomically(file.kind, directory_ / file.name, content, 0600, durability);
}

}  // namespace grapevine::host
