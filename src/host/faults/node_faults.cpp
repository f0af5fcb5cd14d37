#include "host/faults/node_faults.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "base/units.hpp"
#include "telemetry/health_codes.hpp"

namespace grapevine::host {

namespace {

constexpr const char* kFaultSite = "node.faults";

}  // namespace

NodeFaults::~NodeFaults() {
    while (!faults_.empty())
        end(faults_.begin()->second.fault.holder);
}

// The steps that can fail come first.
base::Result<ActiveFault> NodeFaults::begin(std::uint64_t holder, FaultSpec spec) {
    if (faults_.size() >= kFaultsMax) {
        return base::fail(base::ErrorCode::exhausted,
                          "fault: " + std::to_string(kFaultsMax) + " are active, which is the limit");
    }
    if (spec.relay != RelayFault::none && !host_.serves_relay())
        return base::invalid("request: 'relay': this node serves no relay");
    Entry entry{{last_id_ + 1, holder, std::move(spec), host_.now()}, {}};
    const FaultSpec& what = entry.fault.spec;
    if (what.disk == DiskFault::full) {
        auto disk = io::FullDisk::begin();
        if (!disk) return tl::unexpected(disk.error());
        entry.disk.push_back(std::move(*disk));
    }
    if (what.port == PortFault::shifted)
        if (auto shifted = host_.shift_ports(); !shifted) return tl::unexpected(shifted.error());
    if (what.packets) host_.begin_fault(entry.fault.id, *what.packets);
    host_.runtime().skew_wall(what.clock_skew);
    ActiveFault begun = entry.fault;
    faults_.emplace(++last_id_, std::move(entry));
    apply_relay_fault();
    tell_health();
    host_.runtime().log().write(io::LogLevel::warn, kFaultSite, "fault %llu begins, injected on purpose: %s",
                                static_cast<unsigned long long>(begun.id), describe(begun.spec).c_str());
    host_.touch();
    return begun;
}

std::vector<ActiveFault> NodeFaults::end(std::uint64_t holder) {
    std::vector<ActiveFault> ended;
    for (auto it = faults_.begin(); it != faults_.end();) {
        if (it->second.fault.holder != holder) {
            ++it;
            continue;
        }
        ended.push_back(std::move(it->second.fault));
        it = faults_.erase(it);
    }
    if (ended.empty()) return ended;
    apply_relay_fault();
    tell_health();
    for (const ActiveFault& fault : ended)
        undo(fault);
    host_.touch();
    return ended;
}

void NodeFaults::undo(const ActiveFault& fault) {
    if (fault.spec.packets) host_.end_fault(fault.id);
    host_.runtime().skew_wall(-fault.spec.clock_skew);
    host_.runtime().log().write(
        io::LogLevel::warn, kFaultSite, "fault %llu ends after %lld ms: %s", static_cast<unsigned long long>(fault.id),
        static_cast<long long>(base::in_ms(host_.now() - fault.since)), describe(fault.spec).c_str());
}

void NodeFaults::apply_relay_fault() {
    RelayFault strongest = RelayFault::none;
    for (const auto& [id, entry] : faults_)
        strongest = std::max(strongest, entry.fault.spec.relay);
    host_.set_relay_fault(strongest);
}

void NodeFaults::tell_health() {
    if (faults_.empty()) {
        host_.health().clear(telemetry::kFaultInjected);
        return;
    }
    std::string text = std::to_string(faults_.size()) + (faults_.size() == 1 ? " fault is" : " faults are") +
                       " injected on purpose, until its client ends it: ";
    const char* separator = "";
    for (const auto& [id, entry] : faults_) {
        text += separator + describe(entry.fault.spec);
        separator = "; ";
    }
    host_.health().raise(telemetry::kFaultInjected, {}, std::move(text), host_.now());
}

std::vector<ActiveFault> NodeFaults::active() const {
    std::vector<ActiveFault> all;
    for (const auto& [id, entry] : faults_)
        all.push_back(entry.fault);
    return all;
}

}  // namespace grapevine::host
