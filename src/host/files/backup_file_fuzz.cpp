// A backup: any bytes are refused or name only files of a data directory, also if their checksum is right.

#include <cstddef>
#include <cstdint>

#include "base/assert.hpp"
#include "base/blake3.hpp"
#include "host/files/backup_file.hpp"

using namespace grapevine;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string body = std::string(host::kBackupHeading) + base::to_text({data, size});
    for (const std::string& text : {body, body + base::to_text(base::blake3(base::as_bytes(body)))})
        if (const auto backup = host::decode_backup("backup", text))
            for (const auto& [name, content] : backup->files)
                GRAPEVINE_ASSERT(name.find('/') == std::string::npos && !name.starts_with('.'),
                                 "a file stays in its directory");
    return 0;
}
