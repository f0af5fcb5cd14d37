#include "net/wire/address_offer.hpp"

#include <algorithm>
#include <utility>

#include "base/blake3.hpp"
#include "base/secret_box.hpp"
#include "base/wire/postcard.hpp"
#include "net/wire/addr_codec.hpp"

namespace grapevine::wire {

namespace {

base::BoxKey box_key_of(const ProbeKey& key) {
    return base::blake3_derive_key("grapevine address offer 1", key.key);
}

}  // namespace

base::Bytes encode(const AddressOffer& offer, const ProbeKey& key, base::Rng& rng) {
    Writer out;
    out.boolean(offer.is_answer);
    const std::size_t count = std::min(offer.addresses.size(), kOfferedAddrsMax);
    out.varint(count);
    for (std::size_t i = 0; i < count; ++i)
        write(out, offer.addresses[i]);
    out.boolean(offer.is_symmetric);
    base::Bytes datagram = base::seal_box(out.take(), box_key_of(key), rng);
    datagram.insert(datagram.begin(), kAddressOfferMark);
    return datagram;
}

base::Result<AddressOffer> decode_address_offer(base::ByteView datagram, const ProbeKey& key) {
    if (!is_address_offer(datagram) || datagram.size() > kAddressOfferBytesMax)
        return base::invalid("address offer: a wrong first byte, or too long");
    const auto content = base::open_box(datagram.subspan(1), box_key_of(key));
    if (!content) return base::invalid("address offer: a wrong MAC");
    return decode_address_offer_content(*content);
}

base::Result<AddressOffer> decode_address_offer_content(base::ByteView content) {
    Reader in("address offer", content);
    AddressOffer offer;
    offer.is_answer = in.boolean("kind");
    for (std::size_t left = in.count("addresses", kOfferedAddrsMax); left > 0 && in.ok(); --left)
        offer.addresses.push_back(read_socket_addr(in));
    offer.is_symmetric = in.boolean("symmetric");
    return in.finish(std::move(offer));
}

}  // namespace grapevine::wire
