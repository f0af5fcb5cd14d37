#pragma once

// Raises the health issues `relay_unreachable` and `certificate_expiring` for one relay (docs/reference/health.md).
// Their subject is the relay's URL. This class has no timer: RelayLinks calls it whenever a link changes.
//
// Rules
//  1. An unreachable relay is a health issue if the node needs it. Any other relay, such as a peer's, is only logged.
//  2. Each cause is logged once per outage, however often the link retries. At most kCausesMax causes are logged.

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

#include "platform/loop/runtime.hpp"
#include "telemetry/health.hpp"

namespace grapevine::host {

class RelayHealth {
public:
    static constexpr std::size_t kCausesMax = 4;

    // `runtime` and `board` outlive this. If `board` is null, issues are only logged.
    RelayHealth(io::Runtime& runtime, telemetry::HealthBoard* board, std::string url);
    // Clears its issues.
    ~RelayHealth();
    RelayHealth(const RelayHealth&) = delete;
    RelayHealth& operator=(const RelayHealth&) = delete;

    enum class Need : std::uint8_t { no, yes };
    // `outage`: why the relay is unreachable. `certificate`: CertificateValidity::problem(). Empty: nothing is wrong.
    void report(Need need, const std::string& outage, const std::string& certificate);

private:
    bool set(telemetry::HealthCode code, std::string text);

    io::Runtime& runtime_;
    telemetry::HealthBoard* board_;
    const std::string url_;
    std::set<std::string> logged_;
};

}  // namespace grapevine::host
