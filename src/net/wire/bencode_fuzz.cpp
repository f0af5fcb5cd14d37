// Bencoded values and answers of the DHT: a value has one form, and keeps it.

#include <cstddef>
#include <cstdint>

#include "base/wire/fuzz_require_testing.hpp"
#include "net/wire/bencode.hpp"
#include "net/wire/dht.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace grapevine;
    using wire::testing::require;
    const base::ByteView input(data, size);
    if (const auto value = wire::decode_bencode(input)) require(wire::encode(*value) == base::as_text(input));
    if (const auto answer = wire::decode_dht_answer(input)) require(answer->nodes.size() <= wire::kDhtNodesMax);
    return 0;
}
