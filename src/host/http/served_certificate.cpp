#include "host/http/served_certificate.hpp"

#include <utility>

#include "host/control/health_view.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::host {

ServedCertificate::ServedCertificate(io::Runtime& runtime, std::string certificate_file, std::string key_file)
    : runtime_(runtime), certificate_file_(std::move(certificate_file)), key_file_(std::move(key_file)) {}

base::Result<std::unique_ptr<ServedCertificate>> ServedCertificate::load(io::Runtime& runtime,
                                                                         std::string certificate_file,
                                                                         std::string key_file,
                                                                         std::function<void()> changed) {
    std::unique_ptr<ServedCertificate> served(
        new ServedCertificate(runtime, std::move(certificate_file), std::move(key_file)));
    if (const auto status = served->read(); !status) return tl::unexpected(status.error());
    served->changed_ = std::move(changed);
    served->judge();
    served->look_later();
    return served;
}

ServedCertificate::Stamp ServedCertificate::stamp() const {
    return {io::file_id(certificate_file_), io::file_id(key_file_)};
}

base::Status ServedCertificate::read() {
    stamp_ = stamp();
    auto loaded = load_tls_identity(certificate_file_, key_file_);
    if (!loaded && loaded.error().code == base::ErrorCode::exhausted) stamp_ = {};  // Transient, so retry later.
    if (!loaded) return tl::unexpected(loaded.error());
    identity_ = std::move(*loaded);
    validity_ = validity_of(identity_);
    return {};
}

// True if there is a new identity.
bool ServedCertificate::reload() {
    if (stamp() == stamp_) return false;
    const base::Status status = read();
    if (status)
        runtime_.log().write(io::LogLevel::info, "io.tls", "new certificate: '%s'", certificate_file_.c_str());
    else
        runtime_.log().write(io::LogLevel::error, "io.tls", "the former certificate stays: %s",
                             status.error().message.c_str());
    return status.has_value();
}

bool ServedCertificate::is_invalid() const {
    const auto state = validity_.state(runtime_.wall_now());
    return state == io::CertificateValidity::State::expired || state == io::CertificateValidity::State::not_yet_valid;
}

// True if problem() has changed.
bool ServedCertificate::judge() {
    constexpr auto kCode = telemetry::kCertificateExpiring;
    std::string problem = validity_.problem(runtime_.wall_now());
    if (!problem.empty()) {
        problem = "the certificate '" + certificate_file_ + "' " + problem +
                  (is_invalid() ? ", so clients refuse it" : "") + "; renew the file, no restart is needed";
    }
    const bool differs = problem != problem_;
    if (differs && !problem.empty() && !problem_.empty())
        runtime_.log().write(io::LogLevel::error, "io.tls", "%s", problem.c_str());
    problem_ = std::move(problem);
    if (problem_.empty())
        health_.clear(kCode);
    else
        health_.raise(kCode, "", problem_, runtime_.now());
    while (const auto news = health_.poll_news(runtime_.now()))
        log_health(runtime_.log(), *news);
    return differs;
}

void ServedCertificate::refresh() {
    const bool is_new = reload();
    if (judge() || is_new) changed_();
}

void ServedCertificate::look_later() {
    timer_.after(runtime_, kLookEvery / 2, kLookEvery / 2, [this] {
        look_later();
        refresh();
    });
}

}  // namespace grapevine::host
