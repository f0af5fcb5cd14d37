#pragma once

// The small files of a data directory on a disk. Each is replaced atomically, and only its owner may read it.

#include <filesystem>
#include <utility>

#include "host/stack/state/files.hpp"

namespace grapevine::host {

class DirectoryFiles final : public stack::Files {
public:
    explicit DirectoryFiles(std::filesystem::path directory) : directory_(std::move(directory)) {}

    [[nodiscard]] std::string subject(stack::FileName file) const override;
    [[nodiscard]] std::vector<std::string> names() const override;
    [[nodiscard]] base::Result<std::string> read(stack::FileName file, std::size_t bytes_max) const override;
    base::Status write(stack::FileName file, std::string_view content, stack::Survives survives) override;

private:
    std::filesystem::path directory_;
};

}  // namespace grapevine::host
