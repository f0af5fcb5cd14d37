#include "kernel/directory/own_digest.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace grapevine::directory {

namespace {

// Jumps stop below this limit, so that the sequence number cannot overflow.
constexpr std::uint64_t kSequenceMax = std::numeric_limits<std::uint64_t>::max() - (std::uint64_t{1} << 32U);

// If no budget is set, load changes are measured against one core, and against the last reported memory use (at least
// 16 MiB).
constexpr double kCpuReference = 1000.0;
constexpr std::uint32_t kMemoryReferenceKib = 16U * 1024U;

constexpr std::uint32_t kCpuNoise = 10;  // In millicores. Smaller changes count as noise.
constexpr std::uint32_t kCpuIdle = 2;    // In millicores. An idle node uses no more than this.
// The longest delay in announcing a new neighbour. By default, peers drop an entry that is not linked after 20 s.
constexpr base::Duration kGainWaitMax = std::chrono::seconds(12);
// Limits the whole mesh to 200 digests a second when every member's neighbours change.
constexpr base::Duration kChangeIntervalPerMember = std::chrono::milliseconds(5);

double difference(std::uint32_t a, std::uint32_t b) {
    return static_cast<double>(a > b ? a - b : b - a);
}

}  // namespace

OwnDigest::OwnDigest(const Config& config, const base::SecretKey& key, base::Rng& rng)
    : config_(config),
      key_(key),
      rng_(rng),
      next_sequence_(std::clamp<std::uint64_t>(config.started.unix_ms, 1, kSequenceMax)),
      upkeep_(config.upkeep) {
    digest_.mesh = config.mesh;
    digest_.type = config.type;
    digest_.started_unix_ms = config.started.unix_ms;
    digest_.release = config.release;
    digest_.is_leaf = config.is_leaf;
}

void OwnDigest::start(base::TimePoint now) {
    phase_ = Phase::speaking;
    started_ = now;
    change_after_ = now;
    urgent_after_ = now;
}

void OwnDigest::set_addrs(std::vector<wire::TransportAddr> addrs) {
    std::sort(addrs.begin(), addrs.end());
    addrs.erase(std::unique(addrs.begin(), addrs.end()), addrs.end());
    if (addrs.size() > wire::kDigestAddrsMax) addrs.resize(wire::kDigestAddrsMax);
    if (addrs == digest_.addrs) return;
    digest_.addrs = std::move(addrs);
    urgent_ = true;  // Peers cannot reach the new addresses until they learn them.
    changed_ = true;
}

void OwnDigest::set_neighbors(std::vector<base::EndpointId> neighbors, base::TimePoint now) {
    std::sort(neighbors.begin(), neighbors.end());
    if (neighbors.size() > wire::kDigestNeighborsMax) neighbors.resize(wire::kDigestNeighborsMax);
    if (neighbors == digest_.neighbors) return;
    if (digest_.neighbors.empty()) urgent_ = true;
    if (!std::ranges::includes(neighbors, digest_.neighbors)) begin_repairs(now);
    digest_.neighbors = std::move(neighbors);
    if (now < repairs_until_) {
        changed_ = true;
    } else if (!gained_at_) {
        gained_at_ = now;
        gain_share_ = 0.6 + 0.4 * rng_.unit();
    }
}

void OwnDigest::set_load(const wire::Load& load, base::TimePoint now) {
    digest_.load = load;
    if (!load_moved(load)) return load_at_.reset();
    if (load_at_) return;
    // Delay at random, so that the mesh sends about kLoadDigestsPerSecond. The mean delay is half of `range`.
    const base::Duration range = 2 * members_ * base::Duration(std::chrono::seconds(1)) / kLoadDigestsPerSecond;
    const base::Duration delay = range > 2 * config_.gossip_interval ? rng_.between({}, range) : base::Duration{};
    load_at_ = std::max(now + delay, change_after_);
}

void OwnDigest::set_observers(Observers observers) {
    const bool is_observed = observers != Observers::none;
    if (std::exchange(digest_.is_observed, is_observed) != is_observed) changed_ = true;
}

void OwnDigest::set_reporting(Reporting reporting, base::TimePoint now) {
    if (reporting == Reporting::on_change) return report_at_.reset();
    if (!report_at_) report_at_ = now + rng_.between({}, refresh_interval());
}

// The first refresh waits at least a third of the interval, because a neighbour's first digest may be in transit.
void OwnDigest::set_upkeep(wire::Upkeep upkeep, base::TimePoint now) {
    upkeep_ = upkeep;
    if (digest_.upkeep != wire::Upkeep::by_links) return;
    if (upkeep == wire::Upkeep::by_links) return refresh_at_.reset();
    if (refresh_at_) return;
    const base::Duration interval = refresh_interval();
    refresh_at_ = now + rng_.between(interval / 3, interval);
}

std::optional<base::TimePoint> OwnDigest::again_at() const {
    return base::earliest(base::earliest(refresh_at_, report_at_), repeat_at_);
}

// Recomputes gain_wait() from the current mesh size, which a new node may not have known when it gained the neighbour.
std::optional<base::TimePoint> OwnDigest::change_at() const {
    if (changed_) return change_after_;
    if (!gained_at_) return std::nullopt;
    return std::max(change_after_, *gained_at_ + std::chrono::duration_cast<base::Duration>(gain_wait() * gain_share_));
}

base::Duration OwnDigest::gain_wait() const {
    return static_cast<std::size_t>(members_) <= kSmallMeshMax ? base::Duration{}
                                                               : std::min(config_.staleness * 2 / 5, kGainWaitMax);
}

base::Duration OwnDigest::change_interval() const {
    return std::max(config_.gossip_interval, std::min(kChangeIntervalPerMember * members_, config_.staleness / 6));
}

bool OwnDigest::load_moved(const wire::Load& load) const {
    const bool same_budget = load.cpu_budget_millicores == said_load_.cpu_budget_millicores &&
                             load.memory_budget_kib == said_load_.memory_budget_kib;
    if (!same_budget) return true;
    const double cpu = load.cpu_budget_millicores > 0 ? load.cpu_budget_millicores : kCpuReference;
    const double memory =
        load.memory_budget_kib > 0 ? load.memory_budget_kib : std::max(said_load_.memory_kib, kMemoryReferenceKib);
    const auto [less, more] = std::minmax(load.cpu_millicores, said_load_.cpu_millicores);
    if (more - less >= kCpuNoise && more / 2 >= less) return true;
    // Report a large drop. Otherwise peers would see the startup load indefinitely.
    if (said_load_.cpu_millicores > kCpuIdle && load.cpu_millicores <= said_load_.cpu_millicores / 3) return true;
    return difference(load.cpu_millicores, said_load_.cpu_millicores) > config_.load_change * cpu ||
           difference(load.memory_kib, said_load_.memory_kib) > config_.load_change * memory;
}

void OwnDigest::set_counters(std::uint64_t messages_sent, std::uint64_t messages_received) {
    digest_.messages_sent = messages_sent;
    digest_.messages_received = messages_received;
}

void OwnDigest::set_ticket(base::Bytes ticket) {
    if (ticket == digest_.ticket) return;
    digest_.ticket = std::move(ticket);
    digest_.type = config_.type;
    urgent_ = true;
}

void OwnDigest::set_services(std::vector<std::string> services) {
    if (services == digest_.services) return;
    digest_.services = std::move(services);
    urgent_ = true;
}

void OwnDigest::set_holdings(const wire::Holdings& holdings) {
    if (std::exchange(digest_.holdings, holdings) != holdings) urgent_ = true;
}

void OwnDigest::set_leaf_types(wire::TenantSet types) {
    if (std::exchange(digest_.leaf_types, types) != types) urgent_ = true;
}

bool OwnDigest::jump_above(wire::Sequence heard) {
    if (heard.value >= kSequenceMax) return false;
    next_sequence_ = std::max(next_sequence_, heard.value + 1);
    return true;
}

std::optional<Occasion> OwnDigest::due(base::TimePoint now) const {
    if (!speaks()) return std::nullopt;
    if (first_) return Occasion::first;
    if (urgent_ && urgent_after_ <= now) return Occasion::urgent;
    if (const auto change = change_at(); change && *change <= now) return Occasion::change;
    if (load_at_ && *load_at_ <= now) return Occasion::change;
    if (const auto again = again_at(); again && *again <= now) return Occasion::refresh;
    return std::nullopt;
}

std::optional<base::TimePoint> OwnDigest::next_deadline() const {
    if (!speaks()) return std::nullopt;
    if (first_) return started_;
    auto next = base::earliest(again_at(), load_at_);
    if (urgent_) next = base::earliest(next, urgent_after_);
    return base::earliest(next, change_at());
}

wire::SignedMessage OwnDigest::speak(Occasion occasion, const base::TraceContext& context, base::TimePoint now) {
    if (occasion == Occasion::leaving) {
        phase_ = Phase::left;
        digest_.presence = wire::Presence::leaving;
        digest_.addrs.clear();  // The addresses are useless now, and peers store this message as proof.
        digest_.neighbors.clear();
    }
    if (occasion == Occasion::urgent) urgent_after_ = now + config_.urgent_interval;
    first_ = false;
    changed_ = false;
    gained_at_.reset();
    urgent_ = false;
    change_after_ = now + change_interval();
    const bool waits_to_refresh = digest_.upkeep == wire::Upkeep::by_links && refresh_at_ > now;
    repeat_at_.reset();
    if (refresh_at_ && digest_.upkeep != upkeep_ && upkeep_ == wire::Upkeep::by_links)
        repeat_at_ = now + refresh_interval();
    if (!waits_to_refresh) {
        digest_.upkeep = upkeep_;
        refresh_at_ = upkeep_ == wire::Upkeep::by_links ? std::nullopt : std::optional(now + refresh_interval());
    }
    if (report_at_) report_at_ = now + refresh_interval();
    load_at_.reset();
    said_load_ = digest_.load;
    digest_.sequence = wire::Sequence{next_sequence_++};
    digest_.context = context;
    return wire::sign(key_, digest_);
}

base::Duration OwnDigest::refresh_interval() {
    const auto longest = static_cast<double>(config_.staleness.count()) / config_.refreshes;
    return base::Duration(static_cast<base::Duration::rep>(longest * (0.9 + 0.1 * rng_.unit())));
}

}  // namespace grapevine::directory
