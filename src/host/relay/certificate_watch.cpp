#include "host/relay/certificate_watch.hpp"

namespace grapevine::host {

void CertificateWatch::on_seen(const std::optional<io::CertificateValidity>& validity) {
    validity_ = validity;
    seen_at_ = runtime_.wall_now();
    problem_ = validity_ ? validity_->problem(seen_at_) : "";
}

void CertificateWatch::check(const ClientStream& connection) {
    const base::WallTime now = runtime_.wall_now();
    if (look_ || !validity_) return;
    const auto state = validity_->state(now);
    const auto age = std::chrono::milliseconds(static_cast<std::int64_t>(now.unix_ms - seen_at_.unix_ms));
    const bool is_known = state == io::CertificateValidity::State::valid || std::chrono::abs(age) < kLookAgain;
    if (is_known && state == validity_->state(seen_at_)) return;
    // If the check fails, as it does once the certificate has expired, use the last certificate seen.
    look_ = connection.to_same_server(
        {[this] { end_look(look_->certificate()); }, [] {}, [this](const HttpError&) { end_look(validity_); }});
    look_->open(runtime_.now() + kLookTimeout, connection.proxy());
}

void CertificateWatch::end_look(const std::optional<io::CertificateValidity>& validity) {
    on_seen(validity);
    changed_();
    look_.reset();
}

}  // namespace grapevine::host
