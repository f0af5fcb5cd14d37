#include "host/stack/duplicate_key_silence.hpp"

#include <algorithm>

namespace grapevine::stack {

bool DuplicateKeySilence::begins(const std::optional<directory::DuplicateKey>& duplicate, base::TimePoint now) {
    if (!duplicate || !duplicate->yields || holds(now)) return false;
    const std::uint64_t answers = until_ ? kAnswersLater : kAnswersFirst;
    if (duplicate->contests < contests_ + answers) return false;
    if (until_ && now - *until_ > kForgottenAfter) length_ = kSilenceFirst;  // No recent conflict: reset the backoff.
    contests_ = duplicate->contests;
    until_ = now + length_;
    length_ = std::min(length_ * 2, kSilenceMax);
    return true;
}

}  // namespace grapevine::stack
