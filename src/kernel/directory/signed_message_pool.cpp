#include "kernel/directory/signed_message_pool.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::directory {

namespace {

constexpr std::size_t kSignatureSize = sizeof(base::Signature);

base::MessageId pool_key(base::ByteView envelope) {
    base::MessageId key;
    if (envelope.size() >= kSignatureSize)
        std::copy_n(envelope.last(kSignatureSize).begin(), key.bytes.size(), key.bytes.begin());
    return key;
}

}  // namespace

tl::expected<SignedMessageRef, wire::SignedMessageError> SignedMessagePool::open(base::ByteView envelope,
                                                                                 base::VerificationMemo* memo) {
    if (last_ && std::ranges::equal(last_->envelope, envelope)) return last_;
    if (const auto found = held_.find(pool_key(envelope)); found != held_.end())
        if (SignedMessageRef known = found->second.lock(); known && std::ranges::equal(known->envelope, envelope))
            return last_ = std::move(known);
    auto signed_message = wire::open_signed_message(envelope, memo);
    if (!signed_message) return tl::unexpected(std::move(signed_message.error()));
    return add(*std::move(signed_message));
}

// An author can craft two messages with the same pool key. Only the first is then shared.
SignedMessageRef SignedMessagePool::add(wire::SignedMessage signed_message) {
    const base::MessageId key = pool_key(signed_message.envelope);
    const auto* digest = std::get_if<wire::Digest>(&signed_message.claim);
    const FingerprintSum hash = digest ? FingerprintSum::of(signed_message.signer, digest->sequence) : FingerprintSum();
    const bool is_first = !held_.contains(key);
    SignedMessageRef added(new PooledSignedMessage{std::move(signed_message), hash},
                           [this, key, is_first](const PooledSignedMessage* gone) {
                               if (is_first) held_.erase(key);
                               delete gone;
                           });
    if (is_first) held_.emplace(key, added);
    last_ = added;
    return added;
}

}  // namespace grapevine::directory
