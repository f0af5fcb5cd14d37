#pragma once

// The certificate of a server that runs for longer than the certificate is valid.
//
// Rules
//  1. The files are looked at every kLookEvery, and by refresh(). If they changed, new connections get the new
//     certificate. If the new files are unusable, the former certificate stays, and the log says why.
//  2. A certificate that is near its end or not valid is the health issue `certificate_expiring`. It is logged as the
//     issues of a node are, and once more when the certificate expires.

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/result.hpp"
#include "host/http/tls_stream.hpp"
#include "platform/files/files.hpp"
#include "platform/loop/task.hpp"
#include "platform/net/certificate_validity.hpp"
#include "telemetry/health.hpp"

namespace grapevine::host {

class ServedCertificate {
public:
    static constexpr base::Duration kLookEvery = std::chrono::seconds(10);

    // `runtime` outlives it. `changed` is called when identity() or problem() has changed, not during load().
    // Errors: as load_tls_identity().
    static base::Result<std::unique_ptr<ServedCertificate>> load(io::Runtime& runtime, std::string certificate_file,
                                                                 std::string key_file, std::function<void()> changed);
    ServedCertificate(const ServedCertificate&) = delete;
    ServedCertificate& operator=(const ServedCertificate&) = delete;

    // Rechecks the files and the expiry date now.
    void refresh();

    [[nodiscard]] const TlsIdentity& identity() const { return identity_; }
    [[nodiscard]] const io::CertificateValidity& validity() const { return validity_; }
    // What is wrong with the certificate; empty if all is well.
    [[nodiscard]] const std::string& problem() const { return problem_; }
    // Whether clients refuse the certificate because it has expired or is not valid yet.
    [[nodiscard]] bool is_invalid() const;

private:
    // Changes when a file is written or replaced, or its permissions change.
    using Stamp = std::pair<io::FileId, io::FileId>;

    ServedCertificate(io::Runtime& runtime, std::string certificate_file, std::string key_file);
    [[nodiscard]] Stamp stamp() const;
    base::Status read();
    bool reload();
    bool judge();
    void look_later();

    io::Runtime& runtime_;
    const std::string certificate_file_, key_file_;
    std::function<void()> changed_;
    Stamp stamp_{};
    TlsIdentity identity_;
    io::CertificateValidity validity_;
    std::string problem_;
    telemetry::HealthBoard health_;
    io::Task timer_;
};

}  // namespace grapevine::host
