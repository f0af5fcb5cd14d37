#pragma once

// The verified signed messages that directories hold. The nodes of one loop share a pool, so that a digest which
// reaches all of them is verified, decoded and stored once. A signed message lives as long as somebody holds it.
//
// Not thread-safe. The pool outlives everything that it hands out.

#include <cstddef>
#include <memory>
#include <unordered_map>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/verification_memo.hpp"
#include "kernel/directory/fingerprint.hpp"
#include "kernel/wire/digest.hpp"

namespace grapevine::directory {

struct PooledSignedMessage : wire::SignedMessage {
    FingerprintSum hash;  // Set only for a digest.
};
// style: allow shared_ptr, because the owners are the directories of all nodes that share the pool.
using SignedMessageRef = std::shared_ptr<const PooledSignedMessage>;

class SignedMessagePool {
public:
    SignedMessagePool() = default;
    SignedMessagePool(const SignedMessagePool&) = delete;
    SignedMessagePool& operator=(const SignedMessagePool&) = delete;

    // Like wire::open_signed_message(), but returns the pooled message if the pool has one with identical bytes.
    tl::expected<SignedMessageRef, wire::SignedMessageError> open(base::ByteView envelope,
                                                                  base::VerificationMemo* memo);
    // Adds a message without verifying it, such as one just signed locally.
    SignedMessageRef add(wire::SignedMessage signed_message);
    [[nodiscard]] std::size_t size() const { return held_.size(); }

private:
    // Keyed by the first half of the signature. Never iterated.
    std::unordered_map<base::MessageId, SignedMessageRef::weak_type, base::IdHash> held_;
    SignedMessageRef last_;  // Keeps a message alive between its validation and its delivery.
};

}  // namespace grapevine::directory
