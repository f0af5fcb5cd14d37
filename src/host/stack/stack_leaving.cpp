// Graceful leave: the stack finishes its deliveries in progress, announces its departure, and then closes everything.
//
// Deliveries come first because a peer that hears the goodbye treats its pending messages to this node as in doubt.

#include <algorithm>
#include <utility>

#include "host/stack/stack_impl.hpp"

namespace grapevine::stack {

namespace {

constexpr base::Duration kClosePause = std::chrono::milliseconds(10);  // Between two bursts of closes: 10 Mbit/s.

}  // namespace

void Stack::Impl::leave(base::TimePoint now) {
    if (leaving_since_) return;
    leaving_since_ = now;
    drive(now, [&] { node_.drain(now); });
    note_in_hand(now);
    if (emptied_at_) say_goodbye(now);
}

// Records when the last delivery finished, so that the goodbye can be delayed until the sender has the outcome.
void Stack::Impl::note_in_hand(base::TimePoint now) {
    if (!leaving_since_ || goodbye_at_) return;
    const bool was_handing_over = std::exchange(is_handing_over_, node_.is_handing_over());
    if (is_handing_over_ || was_handing_over) {
        leaving_since_ = now;  // The time limits start when the hand-over ends.
        emptied_at_.reset();
    }
    if (!is_handing_over_ && !emptied_at_ && !node_.is_busy()) emptied_at_ = now;
}

std::optional<base::TimePoint> Stack::Impl::goodbye_deadline() const {
    if (!leaving_since_ || goodbye_at_ || is_handing_over_) return std::nullopt;
    const base::TimePoint latest = *leaving_since_ + kLeaveHandlersMax;
    return emptied_at_ ? std::min(*emptied_at_ + kLeaveMin, latest) : latest;
}

void Stack::Impl::say_goodbye(base::TimePoint now) {
    goodbye_at_ = now;
    drive(now, [&] { node_.leave(now); });
    delivery_spans_.end_all("the node left");
}

std::optional<base::TimePoint> Stack::Impl::leave_deadline() const {
    if (left_) return std::nullopt;
    if (close_more_at_) return close_more_at_;
    if (!goodbye_at_) return goodbye_deadline();
    if (sessions_ && !sessions_->has_greeted() && links_.peers() == 0 && app_.empty())
        return goodbye_at_;  // No peer to wait for.
    const base::TimePoint said = *goodbye_at_ + (links_.is_draining() ? kLeaveMax : kLeaveMin);
    return std::min(said, *leaving_since_ + kLeaveTotalMax);
}

void Stack::Impl::finish_leaving(base::TimePoint now) {
    note_in_hand(now);
    if (const auto due = goodbye_deadline(); due && *due <= now) say_goodbye(now);
    const auto due = leave_deadline();
    if (!due || *due > now) return;
    left_ = endpoint_.shutdown(0, "leaving", now);
    close_more_at_ = now + kClosePause;
    pump(now);
    if (left_) events_.push_back(Left{});
}

}  // namespace grapevine::stack
