#include "api/cpp/service_report.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "host/control/health_view.hpp"
#include "platform/log/log.hpp"
#include "platform/process/process.hpp"

namespace grapevine {

ServiceReport::ServiceReport(io::Runtime& runtime, const io::Environment& environment) : runtime_(runtime) {
    std::vector<std::string> warnings;
    io::ServiceManager manager(environment, io::process_id(), warnings);
    for (const std::string& warning : warnings)
        runtime_.log().write(io::LogLevel::warn, "node.service", "%s", warning.c_str());
    if (manager.is_present()) manager_ = std::move(manager);
}

void ServiceReport::begin(host::Host& host, Expects expects) {
    if (!manager_) return;
    host_ = &host;
    expects_ = expects;
    began_ = runtime_.now();
    look();
}

void ServiceReport::reloading() {
    if (manager_) {
        const auto now = std::chrono::duration_cast<std::chrono::microseconds>(runtime_.now().time_since_epoch());
        static_cast<void>(manager_->tell("RELOADING=1\nMONOTONIC_USEC=" + std::to_string(now.count())));
    }
}

void ServiceReport::reloaded() {
    if (manager_ && ready_) ready_ = manager_->tell("READY=1");  // look() retries if this fails.
}

void ServiceReport::stopping() {
    host_ = nullptr;
    if (manager_) static_cast<void>(manager_->tell("STOPPING=1\nSTATUS=leaving the mesh"));
}

bool ServiceReport::is_in_mesh() const {
    return expects_ == Expects::nobody || runtime_.now() - began_ >= kAloneMax ||
           !host_->stack().neighbors(runtime_.now()).empty();
}

std::string ServiceReport::status() const {
    return io::status_assignment(host::health_line(*host_));
}

// While the node is leaving, only watchdog keep-alives are sent.
void ServiceReport::look() {
    if (host_ != nullptr) {
        std::string now = status();
        if (!ready_ && is_in_mesh()) {
            ready_ = manager_->tell("READY=1\n" + now);
            said_ = ready_ ? std::move(now) : std::string();
        } else if (now != said_ && manager_->tell(now)) {
            said_ = std::move(now);
        }
    }
    if (manager_->sign_every()) static_cast<void>(manager_->tell("WATCHDOG=1"));
    look_later();
}

void ServiceReport::look_later() {
    const base::Duration wanted = ready_ ? kStatusEvery : kLookEvery;
    const base::Duration period = std::min(wanted, manager_->sign_every().value_or(wanted));
    timer_.after(runtime_, period, period / 4, [this] { look(); });
}

}  // namespace grapevine
