#pragma once

// Some files of admission are saved twice, as NAME and NAME.copy: `ticket`, `trust`, `members`, `records`,
// `invitations` and `restored`. A node that loses them can be locked out, or let a removed node in.
//
// The copy is written second, so NAME is never the older one. The first that is intact counts.

#include <string>
#include <string_view>

#include "host/stack/state/files.hpp"

namespace grapevine::stack {

inline constexpr std::size_t kStoredBytesMax = 64U << 20U;
inline constexpr FileName kTrustFile{"trust file", "trust"};

[[nodiscard]] std::string copy_of(std::string_view name);
// Returns NAME for the copy of NAME, and any other name unchanged.
[[nodiscard]] std::string_view original_of(std::string_view name);
// Returns the name of the copy if that must stand in for the file, and otherwise `name`.
[[nodiscard]] std::string file_to_read(const Files& files, std::string_view name);
// Writes the file, and its copy if it has one. Both survive a power cut.
base::Status write_with_copy(Files& files, FileName file, std::string_view content);
// Rewrites each pair that differs, if one of the two is intact. Warns of damage.
void repair_copies(Files& files, const Warn& warn);

}  // namespace grapevine::stack
