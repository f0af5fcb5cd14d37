#include "kernel/directory/duplicate_key.hpp"

#include <utility>

namespace grapevine::directory {

void DuplicateKeyWatch::on_contest(const wire::Digest& theirs, const wire::Digest& own, base::TimePoint now) {
    if (theirs.sequence <= last_) return;  // Already seen, through another neighbour.
    last_ = theirs.sequence;
    ++contests_;
    if (streak_ == 0 || now - streak_since_ > kWindow) {
        streak_ = 0;
        streak_since_ = now;
    }
    if (streak_ == 0 || now - counted_at_ >= kApart) {
        ++streak_;
        counted_at_ = now;
    }
    if (!duplicate_ && streak_ < kProof) return;
    const bool yields = std::pair(own.started_unix_ms, own.addrs) > std::pair(theirs.started_unix_ms, theirs.addrs);
    duplicate_ = DuplicateKey{theirs.addrs, now, contests_, yields};
}

}  // namespace grapevine::directory
