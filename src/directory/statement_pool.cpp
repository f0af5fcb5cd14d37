#include "directory/statement_pool.hpp"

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

tl::expected<StatementRef, wire::StatementError> StatementPool::open(base::ByteView envelope,
                                                                     base::VerificationMemo* memo) {
    if (last_ && std::ranges::equal(last_->envelope, envelope)) return last_;
    if (const auto found = held_.find(pool_key(envelope)); found != held_.end())
        if (StatementRef known = found->second.lock(); known && std::ranges::equal(known->envelope, envelope))
            return last_ = std::move(known);
    auto statement = wire::open_statement(envelope, memo);
    if (!statement) return tl::unexpected(std::move(statement.error()));
    return add(*std::move(statement));
}

// An author can sign two statements with one key of the pool. Then only the first is shared.
StatementRef StatementPool::add(wire::Statement statement) {
    const base::MessageId key = pool_key(statement.envelope);
    const auto* digest = std::get_if<wire::Digest>(&statement.claim);
    const FingerprintSum hash = digest ? FingerprintSum::of(statement.signer, digest->sequence) : FingerprintSum();
    const bool is_first = !held_.contains(key);
    StatementRef added(new PooledStatement{std::move(statement), hash},
                       [this, key, is_first](const PooledStatement* gone) {
                           if (is_first) held_.erase(key);
                           delete gone;
                       });
    if (is_first) held_.emplace(key, added);
    last_ = added;
    return added;
}

}  // namespace grapevine::directory
