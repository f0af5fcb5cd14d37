#include "net/quic/flow_control.hpp"

#include <algorithm>
#include <utility>

namespace grapevine::quic {
namespace {

// A share is the free budget divided by this. With the default budget, that is a connection's whole window.
constexpr std::uint64_t kSharesOfFree = 32;
// The window is this many times the bytes read per round trip: a sender in slow start doubles its rate, and repairing a
// loss holds data back for a second round trip.
constexpr std::uint64_t kWindowGain = 4;
// Credit is granted in steps of at least 1/n of the window, as in ngtcp2.
constexpr std::uint64_t kGrantsPerWindow = 4;
// Minimum length of a measuring round, because a process may wait this long for a CPU.
constexpr base::Duration kRoundMin = std::chrono::milliseconds(5);

}  // namespace

std::uint64_t StreamBudget::share() const {
    return std::max(free() / kSharesOfFree, kStreamShareMin);
}

void ReceiveWindow::begin_round(base::TimePoint now, base::Duration rtt) {
    round_ends_ = now + std::max(rtt, kRoundMin);
    round_offset_ = received_;
}

void ReceiveWindow::on_consumed(std::uint64_t bytes, base::TimePoint now) {
    consumed_ += bytes;
    if (now < round_ends_ && consumed_ > round_offset_)
        wanted_ = std::max(wanted_, kWindowGain * (consumed_ - round_offset_));
}

std::uint64_t ReceiveWindow::grant(std::uint64_t window) {
    const std::uint64_t offset = consumed_ + window;
    if (offset < granted_ + window / kGrantsPerWindow) return 0;
    // Most streams are short, and never need more credit.
    if (consumed_ < std::min(window, kFirstStreamWindow) / kGrantsPerWindow) return 0;
    return offset - std::exchange(granted_, offset);
}

}  // namespace grapevine::quic
