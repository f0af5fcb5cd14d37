// The file that says whom a node trusts: any bytes give a value that has one text, or a refusal that names the file.

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/assert.hpp"
#include "base/bytes.hpp"
#include "host/stack/state/trust_file.hpp"

using namespace grapevine;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const auto kept = stack::decode_trust("trust file", base::as_text({data, size}));
    if (kept) {
        const auto again = stack::decode_trust("trust file", stack::encode_trust(*kept));
        GRAPEVINE_ASSERT(again && *again == *kept, "what was read can be written and read again");
    } else {
        GRAPEVINE_ASSERT(kept.error().message.starts_with("trust file: "), "a refusal names the file");
    }
    return 0;
}
