// Path probes: whatever comes is refused or understood, and what was sealed with the key is read as it was meant.

#include <cstddef>
#include <cstdint>

#include "base/wire/fuzz_require_testing.hpp"
#include "net/wire/path_probe.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace grapevine;
    using wire::testing::require;
    constexpr std::size_t kMacBytes = 16;
    static const wire::ProbeKey kKey = wire::probe_keys({}, wire::ProbeSide::dialled).ours;
    const base::ByteView input(data, size);
    require(!wire::decode_path_probe(input, kKey));  // A MAC is not found by chance.
    base::Bytes sealed(input.begin(), input.end());
    const base::Blake3Hash mac = base::blake3_keyed(kKey.key, sealed);
    sealed.insert(sealed.end(), mac.begin(), mac.begin() + kMacBytes);
    const auto probe = wire::decode_path_probe(sealed, kKey);
    if (!probe) return 0;
    require(wire::is_path_probe(sealed) && wire::tag_of(sealed).has_value());
    require(wire::decode_path_probe(wire::encode(*probe, kKey, sealed.size()), kKey) == *probe);
    return 0;
}
