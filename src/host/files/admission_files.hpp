#pragma once

// Reads and writes admission tickets as files. Each is one line of text (services/admission/wire/admission.hpp), and
// is not secret. Errors begin with the file's name. A truncated or altered file is invalid.

#include <filesystem>

#include "base/result.hpp"
#include "host/stack/state/saved_admission.hpp"
#include "services/admission/wire/admission.hpp"

namespace grapevine::host {

base::Result<wire::SignedTicket> read_ticket_file(const std::filesystem::path& path);

// Writes the ticket and a newline, atomically replacing any existing file.
base::Status write_ticket_file(const std::filesystem::path& path, const wire::SignedTicket& ticket);

}  // namespace grapevine::host
