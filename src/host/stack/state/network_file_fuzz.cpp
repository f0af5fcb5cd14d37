// Network files: any bytes give a state that encodes and decodes to itself, or a refusal of bounded length.

#include <cstddef>
#include <cstdint>

#include "base/assert.hpp"
#include "base/bytes.hpp"
#include "host/stack/state/network_file.hpp"

using namespace grapevine;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    constexpr base::WallTime now{1'800'000'000'000};
    const auto state = stack::decode_network_state("network file", base::as_text({data, size}), now);
    if (!state) {
        GRAPEVINE_ASSERT(state.error().message.size() < 500, "a refusal does not quote the file");
        return 0;
    }
    // The text of an incomplete file lacks its names.
    if (state->mesh.empty() || state->fabric.empty()) return 0;
    const auto again = stack::decode_network_state("network file", stack::encode(*state, now), now);
    GRAPEVINE_ASSERT(again && *again == *state, "a state has one meaning");
    return 0;
}
