#include "platform/net/certificate_validity.hpp"

#include <algorithm>
#include <array>
#include <ctime>
#include "platform/loop/clock.hpp"

namespace grapevine::io {

namespace {

std::string utc_minute(base::WallTime time) {
    const std::tm parts = utc_date(static_cast<std::time_t>(time.unix_ms / 1000));
    std::array<char, 40> text{};
    return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M UTC", &parts)};
}

}  // namespace

CertificateValidity::State CertificateValidity::state(base::WallTime now) const {
    if (now.unix_ms > ends.unix_ms) return State::expired;
    if (now.unix_ms < begins.unix_ms) return State::not_yet_valid;
    constexpr auto kWarningMs = static_cast<std::uint64_t>(kCertificateWarning / std::chrono::milliseconds(1));
    const std::uint64_t warning_ms = std::min(kWarningMs, (ends.unix_ms - begins.unix_ms) / 4);
    return ends.unix_ms - now.unix_ms <= warning_ms ? State::near_end : State::valid;
}

std::string CertificateValidity::problem(base::WallTime now) const {
    switch (state(now)) {
        case State::not_yet_valid: return "is not valid before " + utc_minute(begins) + " (is this clock right?)";
        case State::near_end: return "expires on " + utc_minute(ends);
        case State::expired: return "expired on " + utc_minute(ends);
        case State::valid: break;
    }
    return {};
}

}  // namespace grapevine::io
