// The functions that programs have in place of Nettle's (cmake/third_party/curve25519.cpp), beside the originals.

#include <array>
#include <cstdint>

#include <dlfcn.h>
#include <gtest/gtest.h>
#include <nettle/curve25519.h>
#include <nettle/eddsa.h>

#include "base/ed25519.hpp"
#include "base/rng.hpp"

namespace grapevine::quic {
namespace {

using CurveBytes = std::array<std::uint8_t, CURVE25519_SIZE>;

template <typename Function>
Function* original_of(Function* ours, const char* name) {
    auto* original = reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
    EXPECT_EQ(reinterpret_cast<Function*>(::dlsym(RTLD_DEFAULT, name)), ours) << "GnuTLS does not get our " << name;
    EXPECT_NE(original, ours);
    return original;
}

TEST(Curve25519, KeysAndSharedSecretsAreNettles) {
    const auto multiply = original_of(nettle_curve25519_mul, "nettle_curve25519_mul");
    const auto multiply_base = original_of(nettle_curve25519_mul_g, "nettle_curve25519_mul_g");
    ASSERT_TRUE(multiply && multiply_base);
    base::Rng rng(1);
    for (int round = 0; round < 200; ++round) {
        CurveBytes secret{}, point{}, ours{1}, theirs{2};
        rng.fill(secret);
        if (round < 2)
            point[0] = static_cast<std::uint8_t>(round);  // Of small order.
        else
            rng.fill(point);
        nettle_curve25519_mul(ours.data(), secret.data(), point.data());
        multiply(theirs.data(), secret.data(), point.data());
        ASSERT_EQ(ours, theirs) << round;
        ASSERT_EQ(ours == CurveBytes{}, round < 2);
        nettle_curve25519_mul_g(ours.data(), secret.data());
        multiply_base(theirs.data(), secret.data());
        ASSERT_EQ(ours, theirs) << round;
    }
}

TEST(Curve25519, SignaturesHoldWhereTheyDoForNettle) {
    const auto verify = original_of(nettle_ed25519_sha512_verify, "nettle_ed25519_sha512_verify");
    ASSERT_TRUE(verify);
    const base::SecretKey key = base::SecretKey::generate();
    const CurveBytes message{1, 2, 3};
    for (std::size_t wrong = 0; wrong <= sizeof(base::Signature); ++wrong) {
        base::Signature signature = key.sign(message);
        if (wrong < signature.size()) signature[wrong] ^= 1U;
        for (const auto check : {verify, &nettle_ed25519_sha512_verify}) {
            const int holds = check(key.id().bytes.data(), message.size(), message.data(), signature.data());
            EXPECT_EQ(holds, wrong == signature.size() ? 1 : 0) << wrong;
        }
    }
}

}  // namespace
}  // namespace grapevine::quic
