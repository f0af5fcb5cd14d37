#include "net/quic/dial_budget.hpp"

#include <algorithm>

namespace grapevine::quic {

namespace {

bool is_next_unverified(const base::SocketAddr& address, std::span<const DialBudget::Target> targets,
                        std::span<const base::SocketAddr> unverified_sent) {
    const base::SocketAddr network = base::network_of(address);
    const auto sent = static_cast<std::size_t>(std::ranges::count(unverified_sent, network));
    if (sent >= base::strangers::kUnverifiedPackets) return false;
    std::vector<base::SocketAddr> there;
    for (const DialBudget::Target& target : targets)
        if (target.trust == Trust::unverified && base::network_of(target.address) == network)
            there.push_back(target.address);
    return there[sent % there.size()] == address;
}

}  // namespace

std::vector<base::SocketAddr> DialBudget::choose(std::span<const Target> targets,
                                                 std::vector<base::SocketAddr>& unverified_sent, base::TimePoint now) {
    const std::vector<base::SocketAddr> before = unverified_sent;
    std::vector<base::SocketAddr> chosen;
    for (const auto& [address, trust] : targets) {
        const bool has_answered = answered_.contains(base::host_of(address));
        const bool is_extra = trust == Trust::unverified && !is_next_unverified(address, targets, before);
        if (is_extra && !has_answered) continue;
        const bool is_free = trust == Trust::given || (has_answered && !is_extra);
        if (!is_free && !packets_.take(address, now)) continue;
        if (trust == Trust::unverified && !is_extra) unverified_sent.push_back(base::network_of(address));
        chosen.push_back(address);
    }
    return chosen;
}

void DialBudget::on_answered(const base::SocketAddr& address) {
    if (answered_.size() >= base::strangers::kSourcesMax) answered_.clear();
    if (answered_.insert(base::host_of(address)).second) packets_.refund(address, 1);
}

}  // namespace grapevine::quic
