#include "kernel/directory/fingerprint.hpp"

#include <algorithm>
#include <array>

#include "base/blake3.hpp"

namespace grapevine::directory {

FingerprintSum FingerprintSum::of(const base::EndpointId& id, wire::Sequence sequence) {
    std::array<std::uint8_t, base::kIdBytes + 8> item{};
    std::copy(id.bytes.begin(), id.bytes.end(), item.begin());
    base::put_big_endian(std::span(item).last(8), sequence.value);
    const base::Blake3Hash hash = base::blake3(item);
    FingerprintSum sum;
    sum.high_ = base::big_endian(std::span(hash).first(8));
    sum.low_ = base::big_endian(std::span(hash).subspan(8, 8));
    return sum;
}

wire::Fingerprint FingerprintSum::value() const {
    wire::Fingerprint fingerprint;
    base::put_big_endian(std::span(fingerprint.bytes).first(8), high_);
    base::put_big_endian(std::span(fingerprint.bytes).last(8), low_);
    return fingerprint;
}

}  // namespace grapevine::directory
