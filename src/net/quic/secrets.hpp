#pragma once

// Derives an endpoint's keys for stateless reset and Retry, and its unpredictable bytes, from its secret key.
//
// - A reset token (RFC 9000 section 10.3.2) depends only on the key and the connection id. So a restarted node can
//   reset the connections that it has forgotten.
// - Connection ids and path challenges are HMAC-SHA256 of a counter and the endpoint's Rng. So simulations are
//   reproducible, but a peer cannot predict the next value and forge an address validation.

#include <array>
#include <cstdint>
#include <span>

#include <ngtcp2/ngtcp2.h>

#include "base/bytes.hpp"
#include "base/ed25519.hpp"
#include "base/rng.hpp"

namespace grapevine::quic {

// Length of the connection ids that we issue. It matches iroh's, and suffices for 4096 connections without collisions.
inline constexpr std::size_t kCidBytes = 8;

using Secret = std::array<std::uint8_t, 32>;
using ResetToken = std::array<std::uint8_t, NGTCP2_STATELESS_RESET_TOKENLEN>;

class Secrets {
public:
    Secrets(const base::SecretKey& key, base::Rng& rng);
    ~Secrets();
    Secrets(const Secrets&) = delete;
    Secrets& operator=(const Secrets&) = delete;

    void fill(std::span<std::uint8_t> out);
    [[nodiscard]] ngtcp2_cid new_cid();
    [[nodiscard]] ResetToken reset_token(const ngtcp2_cid& cid) const;
    // Returns the keyed digest under which a reset token is stored. This keeps lookup times from revealing anything
    // about the stored tokens (RFC 9000 section 10.3.1).
    [[nodiscard]] ResetToken token_digest(base::ByteView token) const;
    [[nodiscard]] const Secret& retry_secret() const { return retry_secret_; }

private:
    base::Rng& rng_;
    Secret reset_secret_{};
    Secret retry_secret_{};
    Secret stream_secret_{};
    Secret block_{};
    std::size_t used_ = sizeof(Secret);
    std::uint64_t counter_ = 0;
};

}  // namespace grapevine::quic
