#pragma once

// The verified statements that directories hold. The nodes of one loop share a pool, so that a digest which reaches all
// of them is verified, decoded and stored once. A statement lives as long as somebody holds it.
//
// Not thread-safe. The pool outlives everything that it hands out.

#include <cstddef>
#include <memory>
#include <unordered_map>

#include "base/bytes.hpp"
#include "base/ids.hpp"
#include "base/verification_memo.hpp"
#include "directory/fingerprint.hpp"
#include "wire/digest.hpp"

namespace grapevine::directory {

struct PooledStatement : wire::Statement {
    FingerprintSum hash;  // Of a digest.
};
// style: allow shared_ptr, because the owners are the directories of all nodes that share the pool.
using StatementRef = std::shared_ptr<const PooledStatement>;

class StatementPool {
public:
    StatementPool() = default;
    StatementPool(const StatementPool&) = delete;
    StatementPool& operator=(const StatementPool&) = delete;

    // As wire::open_statement(), unless the pool has the very same bytes.
    tl::expected<StatementRef, wire::StatementError> open(base::ByteView envelope, base::VerificationMemo* memo);
    // One that was just signed here.
    StatementRef add(wire::Statement statement);
    [[nodiscard]] std::size_t size() const { return held_.size(); }

private:
    // By the first half of the signature. Never iterated.
    std::unordered_map<base::MessageId, StatementRef::weak_type, base::IdHash> held_;
    StatementRef last_;  // Gossip asks for a statement's merit just before it delivers it.
};

}  // namespace grapevine::directory
