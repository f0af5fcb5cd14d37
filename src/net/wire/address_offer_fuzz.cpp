// Address offers: nothing passes without the key, and what is understood is limited and survives a round trip.

#include <cstddef>
#include <cstdint>

#include "base/wire/fuzz_require_testing.hpp"
#include "net/wire/address_offer.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace grapevine;
    using wire::testing::require;
    static const wire::ProbeKey kKey = wire::probe_keys({}, wire::ProbeSide::dialled).ours;
    base::Bytes marked(data, data + size);
    marked.insert(marked.begin(), wire::kAddressOfferMark);
    require(!wire::decode_address_offer(marked, kKey));
    const auto offer = wire::decode_address_offer_content({data, size});
    if (!offer) return 0;
    require(offer->addresses.size() <= wire::kOfferedAddrsMax);
    base::Rng rng(1);
    require(wire::decode_address_offer(wire::encode(*offer, kKey, rng), kKey) == *offer);
    return 0;
}
