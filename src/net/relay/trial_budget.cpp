#include "net/relay/trial_budget.hpp"

#include <algorithm>

#include "base/socket_addr.hpp"
#include "net/wire/relay.hpp"

namespace grapevine::relay {

namespace {

std::string host_of(const wire::RelayUrl& relay) {
    std::string host = wire::relay_place(relay).host;
    if (host.find(':') == std::string::npos) return host.substr(0, host.find_last_not_of('.') + 1);
    auto addr = base::SocketAddr::parse('[' + host + "]:1");
    if (!addr) return host;
    std::fill(addr->ip.begin() + 8, addr->ip.end(), std::uint8_t{0});
    return addr->text();
}

}  // namespace

bool TrialBudget::may_try(const wire::RelayUrl& relay, base::TimePoint now) {
    std::erase_if(known_, [&](const auto& entry) { return entry.second.until <= now; });
    if (known_.contains(relay)) return true;
    const std::string host = host_of(relay);
    const auto same =
        std::count_if(known_.begin(), known_.end(), [&](const auto& entry) { return entry.second.host == host; });
    const bool is_full = static_cast<std::size_t>(same) >= config_.urls_of_host || known_.size() >= config_.urls_max;
    if (is_full || !all_.take(config_.all, now)) return false;
    known_[relay] = {host, now + config_.kept_for};
    return true;
}

void TrialBudget::worked(const wire::RelayUrl& relay, base::TimePoint now) {
    const auto known = known_.find(relay);
    if (known != known_.end()) known->second.until = now + config_.works_for;
}

}  // namespace grapevine::relay
