#include "tools/sim/closed_year.hpp"

#include <algorithm>

#include "tools/sim/operator.hpp"

namespace grapevine::sim {

namespace {

class ClosedYear {
public:
    explicit ClosedYear(const ClosedYearConfig& config) : config_(config), rng_(config.seed), world_({}, config.seed) {
        world_.set_pace(kPace);
    }
    ClosedYearReport run();

private:
    static constexpr int kPace = 360;
    static constexpr base::Duration kHour = std::chrono::seconds(10);
    static constexpr std::int64_t kSkewMaxS = 2 * 3600;
    static constexpr std::size_t kIssuers = 2, kSettledAfter = 3, kMissedMax = 12, kAwayMax = 6, kSleepMax = 6 * 24;
    // Hours for which a removed node keeps trying. Its removal is kept for ten days.
    static constexpr std::size_t kRemovedTries = 14 * 24;

    struct Member {
        std::size_t good_hours = 0;  // Hours with an issuer available since the node woke.
        std::size_t back_at = 0;     // The hour at which it runs again.
        std::size_t missed_hours = 0;
        std::optional<std::size_t> removed_at{};
        std::size_t told_hours = 0;  // Hours since the removal in which its issuer was settled.
        std::size_t remover = 0;
    };

    [[nodiscard]] bool runs(std::size_t node) { return world_.power(node) == Power::running; }
    [[nodiscard]] bool is_settled(std::size_t node) {
        return runs(node) && !members_[node].removed_at && members_[node].good_hours >= kSettledAfter;
    }
    [[nodiscard]] std::uint64_t expiry_of(std::size_t node);
    void find(std::size_t node, const std::string& what);
    void add_member(std::size_t issuer);
    void begin();
    void listen(std::size_t node, const stack::Event& event);
    void send_away(std::size_t node, std::size_t hours);
    void bring_back();
    void disturb();
    void replace(std::size_t node, std::size_t issuer);
    void judge();

    ClosedYearConfig config_;
    base::Rng rng_;
    StackWorld world_;
    Operator owner_{world_};
    std::vector<Member> members_;  // The issuers come first.
    std::size_t hour_ = 0;
    std::size_t issuers_stay_until_ = 24;
    ClosedYearReport report_;
};

std::uint64_t ClosedYear::expiry_of(std::size_t node) {
    const auto ticket = wire::read_ticket(owner_.saved_ticket(node));
    return ticket ? ticket->value.expires_unix_s : 0;
}

void ClosedYear::find(std::size_t node, const std::string& what) {
    report_.findings.push_back("hour " + std::to_string(hour_) + ": node " + std::to_string(node) + ' ' + what);
}

void ClosedYear::add_member(std::size_t issuer) {
    const std::size_t node = owner_.add(owner_.invite(issuer, {"worker", {}, 86'400}));
    world_.set_clock(node, std::chrono::seconds(static_cast<std::int64_t>(rng_.below(2 * kSkewMaxS)) - kSkewMaxS));
    members_.emplace_back();
    world_.start(node);
    ++report_.joins;
}

void ClosedYear::begin() {
    wire::IssuerCertificate limits = owner_.usual_limits();
    if (!config_.has_grace) limits.grace_s = 0;
    owner_.init("home", "hub", limits);
    members_.emplace_back();
    add_member(0);
    owner_.run_for(kHour);
    owner_.delegate(1, limits);
    while (members_.size() < config_.nodes)
        add_member(rng_.index(kIssuers));
    world_.on_event([this](std::size_t node, const stack::Event& event) { listen(node, event); });
}

void ClosedYear::listen(std::size_t node, const stack::Event& event) {
    if (std::holds_alternative<stack::TicketReplaced>(event)) ++report_.renewals;
    const auto* changed = std::get_if<stack::DirectoryChanged>(&event);
    if (changed == nullptr || changed->change != stack::EntryChange::expelled || !is_settled(node)) return;
    if (const auto other = world_.find(changed->id); other && is_settled(*other))
        find(*other, "was expelled by node " + std::to_string(node));
}

void ClosedYear::send_away(std::size_t node, std::size_t hours) {
    if (!runs(node)) return;
    rng_.chance(0.5) && hours > 0 ? world_.pause(node) : owner_.crash(node);
    members_[node].good_hours = members_[node].missed_hours = 0;
    members_[node].back_at = hour_ + hours;
}

void ClosedYear::bring_back() {
    for (std::size_t node = 0; node < members_.size(); ++node) {
        const Member& member = members_[node];
        const bool has_given_up = member.removed_at && hour_ > *member.removed_at + kRemovedTries;
        if (has_given_up && runs(node)) owner_.crash(node);
        if (has_given_up || runs(node) || hour_ < member.back_at) continue;
        if (member.removed_at)
            std::erase_if(owner_.disk(node).contents,
                          [](const auto& file) { return file.first.starts_with("records"); });
        if (!member.removed_at && expiry_of(node) < world_.wall().unix_ms / 1000) ++report_.returns_after_expiry;
        world_.power(node) == Power::paused ? world_.resume(node) : world_.start(node);
    }
}

void ClosedYear::replace(std::size_t node, std::size_t issuer) {
    members_[node].removed_at = hour_;
    const auto removed =
        owner_.on(issuer, [&](auto& all, auto now) { return all.issuing.remove(world_.id(node), now); });
    if (!removed) return find(node, "cannot be removed: " + removed.error().message);
    members_[node].remover = issuer;
    ++report_.removals;
    add_member(issuer);
    issuers_stay_until_ = std::max(issuers_stay_until_, hour_ + 2);
}

// Daily, of 100 nodes, ten restart, three sleep and one is replaced. Issuers go offline about every third day.
void ClosedYear::disturb() {
    const double hourly = static_cast<double>(std::max<std::size_t>(config_.nodes, 100)) / 2400;
    const auto any_member = [&] {
        std::size_t node = 0;
        do
            node = kIssuers + rng_.index(members_.size() - kIssuers);
        while (members_[node].removed_at && hour_ > *members_[node].removed_at + kRemovedTries);
        return node;
    };
    if (const std::size_t node = any_member(); rng_.chance(10 * hourly) && runs(node) && expiry_of(node) > 0) {
        send_away(node, 0);
        ++report_.restarts;
    }
    if (const std::size_t node = any_member(); rng_.chance(3 * hourly) && is_settled(node)) {
        send_away(node, 1 + rng_.below(kSleepMax));
        ++report_.sleeps;
    }
    const std::size_t node = any_member(), issuer = rng_.index(kIssuers);
    if (rng_.chance(hourly) && is_settled(issuer) && !members_[node].removed_at && expiry_of(node) > 0)
        replace(node, issuer);
    if (hour_ < issuers_stay_until_ || !rng_.chance(1.0 / 60)) return;
    const bool both = rng_.chance(0.5);
    for (std::size_t one = 0; one < kIssuers; ++one)
        if (both || one == issuer) send_away(one, 1 + rng_.below(kAwayMax));
    issuers_stay_until_ = hour_ + 2 * kAwayMax;
}

void ClosedYear::judge() {
    const bool has_issuer = runs(0) || runs(1);
    report_.hours_without_issuer += has_issuer ? 0 : 1;
    if (runs(0))
        report_.records_most =
            std::max(report_.records_most, owner_.services(0).admission.state().gatekeeper().records().size());
    std::vector<std::size_t> settled;
    for (std::size_t node = 0; node < members_.size(); ++node) {
        if (runs(node) && has_issuer) ++members_[node].good_hours;
        if (is_settled(node)) settled.push_back(node);
    }
    const std::uint64_t latest_clock_s = world_.wall().unix_ms / 1000 + kSkewMaxS;
    for (const std::size_t node : settled) {
        if (expiry_of(node) <= latest_clock_s) find(node, "is shut out: it has no valid ticket");
        const bool is_known = std::ranges::all_of(settled, [&](std::size_t other) {
            return owner_.knows(other, node) || members_[other].good_hours < kMissedMax;
        });
        members_[node].missed_hours = is_known ? 0 : members_[node].missed_hours + 1;
        if (members_[node].missed_hours >= kMissedMax) find(node, "is missing from a directory");
    }
    for (std::size_t node = 0; node < members_.size(); ++node) {
        Member& member = members_[node];
        if (!member.removed_at) continue;
        if (is_settled(member.remover)) ++member.told_hours;
        for (const std::size_t other : member.told_hours < kSettledAfter ? std::vector<std::size_t>() : settled)
            if (owner_.knows(other, node))
                find(node, "was removed, and is in the directory of node " + std::to_string(other));
    }
}

ClosedYearReport ClosedYear::run() {
    begin();
    for (; hour_ < 24 * config_.days && report_.findings.empty(); ++hour_) {
        disturb();
        bring_back();
        owner_.run_for(kHour);
        judge();
        if (config_.on_day && hour_ % 24 == 23) config_.on_day(hour_ / 24 + 1);
    }
    world_.stop_all();
    std::ranges::copy(world_.faults(), std::back_inserter(report_.findings));
    return report_;
}

}  // namespace

ClosedYearReport run_closed_year(const ClosedYearConfig& config) {
    return ClosedYear(config).run();
}

}  // namespace grapevine::sim
