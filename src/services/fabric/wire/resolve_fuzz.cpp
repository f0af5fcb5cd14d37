// Queries and answers: what decodes, encodes and decodes to the same frame, within the limit of a frame.

#include <cstddef>
#include <cstdint>

#include "base/wire/fuzz_require_testing.hpp"
#include "kernel/wire/mesh.hpp"
#include "kernel/wire/names.hpp"
#include "services/fabric/wire/resolve.hpp"

namespace {

using namespace grapevine;
using wire::testing::require;

template <typename Frame, typename Read>
void check(base::ByteView bytes, Read decode) {
    const base::Result<Frame> message = decode({0, {bytes.begin(), bytes.end()}});
    if (!message) return;
    const wire::ServiceFrame frame = wire::frame_of(*message);
    require(frame.message.size() <= wire::kServiceMessageMax && decode(frame) == *message);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const base::ByteView input(data, size);
    check<wire::Resolve>(input, wire::decode_resolve);
    check<wire::Resolved>(input, wire::decode_resolved);
    const std::string_view text = base::as_text(input);
    if (const auto parts = wire::split_name(text))
        require(!parts->mesh.empty() && !parts->type.empty() && text.size() <= wire::kResolveNameMax);
    return 0;
}
