#include "net/wire/address_offer.hpp"

#include <gtest/gtest.h>

#include "base/encoding.hpp"

namespace grapevine::wire {
namespace {

TEST(AddressOffer, HasTheseBytesInItsBox) {
    const base::Bytes content = *base::hex_decode("010100cb0071025001");
    EXPECT_EQ(decode_address_offer_content(content),
              (AddressOffer{true, {base::SocketAddr::v4(203, 0, 113, 2, 80)}, true}));
    for (std::size_t size = 0; size < content.size(); ++size)
        EXPECT_FALSE(decode_address_offer_content(base::ByteView(content).first(size))) << size;
}

TEST(AddressOffer, IsReadWithTheSendersKeyOnlyAndLimited) {
    const ProbeKeys keys = probe_keys({}, ProbeSide::dialled);
    base::Rng rng(1);
    const AddressOffer many{false, std::vector(40, *base::SocketAddr::parse("[2001:db8::1]:65535"))};
    base::Bytes datagram = encode(many, keys.ours, rng);
    EXPECT_FALSE(is_path_probe(datagram));
    EXPECT_EQ(decode_address_offer(datagram, keys.ours)->addresses.size(), kOfferedAddrsMax);
    EXPECT_FALSE(decode_address_offer(datagram, keys.theirs));
    datagram.back() ^= 1U;
    EXPECT_FALSE(decode_address_offer(datagram, keys.ours));
}

}  // namespace
}  // namespace grapevine::wire
