#pragma once

// What a node does when another one has its key (kernel/directory/duplicate_key.hpp).
//
// To others, two nodes with one key are a single peer whose connections and digests keep replacing each other. So the
// node that yields goes silent: it closes its connections, and neither sends nor receives. The silence doubles from
// kSilenceFirst to kSilenceMax, and between silences it tests whether the other is gone. It takes the other for gone
// after kAloneAfter without a sign of it.
//
// The other node stays in the mesh. It sees each test, and reports the duplicate until kForgottenAfter.

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/time.hpp"
#include "kernel/directory/duplicate_key.hpp"

namespace grapevine::stack {

class DuplicateKeySilence {
public:
    static constexpr base::Duration kSilenceFirst = std::chrono::minutes(1);
    static constexpr base::Duration kSilenceMax = std::chrono::minutes(10);
    static constexpr base::Duration kForgottenAfter = std::chrono::minutes(15);
    static constexpr base::Duration kAloneAfter = std::chrono::minutes(1);
    // How many conflicting digests this node answers before it yields, so that the other node also detects the
    // duplicate.
    static constexpr std::uint64_t kAnswersFirst = directory::DuplicateKeyWatch::kProof + 2;
    static constexpr std::uint64_t kAnswersLater = 2;

    // Returns true if a silence begins now. The caller must then close all connections and notify the peers.
    [[nodiscard]] bool begins(const std::optional<directory::DuplicateKey>& duplicate, base::TimePoint now);
    [[nodiscard]] bool holds(base::TimePoint now) const { return until_ && now < *until_; }

    // Whether to report the duplicate, because the other node is presumed to be still running.
    [[nodiscard]] bool is_told(const directory::DuplicateKey& duplicate, base::TimePoint now) const {
        if (!duplicate.yields) return now - duplicate.heard_at < kForgottenAfter;
        return now - std::max(duplicate.heard_at, until_.value_or(duplicate.heard_at)) < kAloneAfter;
    }

private:
    std::optional<base::TimePoint> until_;
    base::Duration length_ = kSilenceFirst;
    std::uint64_t contests_ = 0;  // The duplicate's contest count when the last silence began.
};

}  // namespace grapevine::stack
