#include "host/relay/relay_health.hpp"

#include <utility>

#include "base/encoding.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::host {

RelayHealth::RelayHealth(io::Runtime& runtime, telemetry::HealthBoard* board, std::string url)
    : runtime_(runtime), board_(board), url_(std::move(url)) {}

RelayHealth::~RelayHealth() {
    report(Need::no, {}, {});
}

// Returns true if the issue is new. The board's owner then logs it.
bool RelayHealth::set(telemetry::HealthCode code, std::string text) {
    if (board_ == nullptr) return false;
    if (!text.empty())
        return board_->raise(code, url_, std::move(text), runtime_.now()) == telemetry::HealthBoard::Raised::began;
    board_->clear(code, url_);
    return false;
}

void RelayHealth::report(Need need, const std::string& outage, const std::string& certificate) {
    using telemetry::HealthCode;
    const auto relay = [this] { return "relay " + base::printable(url_, 200); };
    const bool expires = need == Need::yes && !certificate.empty() && outage.empty();
    set(telemetry::kCertificateExpiring,
        expires ? "the certificate of " + relay() + ' ' + certificate + "; it has to be renewed there" : "");
    const std::string text = outage.empty() ? "" : relay() + " cannot be used: " + outage;
    const bool began = set(telemetry::kRelayUnreachable, need == Need::yes ? text : "");
    if (outage.empty()) return logged_.clear();
    if (logged_.size() < kCausesMax && logged_.insert(outage).second && !began)
        runtime_.log().write(io::LogLevel::warn, "io.relay", "%s", text.c_str());
}

}  // namespace grapevine::host
