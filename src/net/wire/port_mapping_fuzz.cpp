// Answers of routers by NAT-PMP and PCP: any bytes are refused with a reason, or decode, encode and decode to the same.

#include <cstddef>
#include <cstdint>

#include "base/wire/fuzz_require_testing.hpp"
#include "net/wire/port_mapping.hpp"
#include "net/wire/port_mapping_testing.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace grapevine;
    using wire::testing::require;
    const auto answer = wire::decode_router_answer({data, size});
    if (!answer) {
        require(!answer.error().message.empty());
        return 0;
    }
    require(wire::decode_router_answer(wire::testing::encode_answer(*answer)) == *answer);
    if (const auto* refusal = std::get_if<wire::MappingRefusal>(&*answer))
        require(refusal->result != 0 && !wire::text(*refusal).empty());
    return 0;
}
