#pragma once

// The envelope of signed messages: kind u8, the signer's id (32 bytes), the body (length and bytes), and a signature
// (64 bytes) over domain || kind || body. The domain string separates the uses of a key; none is a prefix of another.
//
// The encoding is canonical: the length is the shortest varint, and nothing follows the signature. So nobody can derive
// a second valid message from a signed one.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/bytes.hpp"
#include "base/ed25519.hpp"
#include "base/ids.hpp"
#include "base/result.hpp"
#include "base/verification_memo.hpp"

namespace grapevine::wire {

// A parsed envelope. Its views point into the input.
struct SignedEnvelope {
    std::uint8_t kind = 0;
    base::EndpointId signer;
    base::ByteView body;
    base::Signature signature{};
};

// Returns the size of an envelope whose body has `body` bytes.
[[nodiscard]] std::size_t envelope_size(std::size_t body);

// `what` names the message in errors. Checks the form, not the signature.
base::Result<SignedEnvelope> read_envelope(std::string_view what, base::ByteView bytes, std::size_t body_max);
base::Bytes write_envelope(std::uint8_t kind, const base::EndpointId& signer, base::ByteView body,
                           const base::Signature& signature);
base::Bytes sign_envelope(const base::SecretKey& key, std::string_view domain, std::uint8_t kind, base::ByteView body);

// Verifies the signature. `bytes` is the input from which `envelope` was read. `memo` caches valid signatures so that
// they are verified only once; it may be null.
[[nodiscard]] bool signature_holds(std::string_view domain, const SignedEnvelope& envelope, base::ByteView bytes,
                                   base::VerificationMemo* memo);

}  // namespace grapevine::wire
