#pragma once

// The small files of a node's data directory. The event loop has them on a disk (host/files/directory_files.hpp) and
// the simulator in memory, so both run the same code at a node's start. All calls block.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace grapevine::stack {

struct FileName {
    std::string_view kind;  // For messages: "ticket file".
    std::string_view name;
};

// The failure that a write must survive. Either way, a process crash leaves the old content or the new.
enum class Survives : std::uint8_t { crash, power_cut };

class Files {
public:
    virtual ~Files() = default;
    // Returns the prefix for messages about the file: "ticket file '/a/ticket'".
    [[nodiscard]] virtual std::string subject(FileName file) const = 0;
    [[nodiscard]] virtual std::vector<std::string> names() const = 0;
    // Fails with not_found if the file is missing. Also fails if it is unreadable or longer than `bytes_max`.
    [[nodiscard]] virtual base::Result<std::string> read(FileName file, std::size_t bytes_max) const = 0;
    virtual base::Status write(FileName file, std::string_view content, Survives survives) = 0;
};

class MemoryFiles : public Files {
public:
    [[nodiscard]] std::string subject(FileName file) const override;
    [[nodiscard]] std::vector<std::string> names() const override;
    [[nodiscard]] base::Result<std::string> read(FileName file, std::size_t bytes_max) const override;
    base::Status write(FileName file, std::string_view content, Survives survives) override;

    std::map<std::string, std::string, std::less<>> contents;
};

// Logs a warning about a file that is ignored.
using Warn = std::function<void(const std::string&)>;

}  // namespace grapevine::stack
