#pragma once

// Fingerprints of sets of (id, sequence), as kernel/wire/mesh.hpp defines them: the sum modulo 2^128 of each item's
// hash. The sum is read and written big-endian. A member with many keys can make two different sets collide (Wagner, "A
// Generalized Birthday Problem", CRYPTO 2002). The only effect is that a peer learns of the difference later, by
// gossip.

#include <cstdint>

#include "base/ids.hpp"
#include "kernel/wire/mesh.hpp"

namespace grapevine::directory {

class FingerprintSum {
public:
    FingerprintSum() = default;
    static FingerprintSum of(const base::EndpointId& id, wire::Sequence sequence);

    FingerprintSum& operator+=(const FingerprintSum& other) {
        low_ += other.low_;
        high_ += other.high_ + (low_ < other.low_ ? 1 : 0);
        return *this;
    }
    FingerprintSum& operator-=(const FingerprintSum& other) {
        high_ -= other.high_ + (low_ < other.low_ ? 1 : 0);
        low_ -= other.low_;
        return *this;
    }
    [[nodiscard]] wire::Fingerprint value() const;
    friend bool operator==(const FingerprintSum&, const FingerprintSum&) = default;

private:
    std::uint64_t high_ = 0;
    std::uint64_t low_ = 0;
};

}  // namespace grapevine::directory
