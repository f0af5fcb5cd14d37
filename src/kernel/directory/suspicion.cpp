#include "kernel/directory/suspicion.hpp"

#include <algorithm>
#include <array>

namespace grapevine::directory {

namespace {

// Natural logarithms of 1 to kAccusersMax: constants, so that a replay does not depend on a mathematical library.
constexpr std::array<double, kAccusersMax> kLogarithms{0.0,
                                                       0.6931471805599453,
                                                       1.0986122886681098,
                                                       1.3862943611198906,
                                                       1.6094379124341003,
                                                       1.791759469228055,
                                                       1.9459101490553132,
                                                       2.0794415416798357};

double logarithm(std::size_t count) {
    return kLogarithms[std::clamp<std::size_t>(count, 1, kAccusersMax) - 1];
}

}  // namespace

base::Duration Suspicions::timeout(std::size_t accusers) const {
    if (accusers >= config_.suspicion_accusers) return config_.suspicion_min;
    const double part = logarithm(accusers) / logarithm(config_.suspicion_accusers);
    const auto range = static_cast<double>((config_.suspicion_max - config_.suspicion_min).count());
    const auto timeout = config_.suspicion_max - base::Duration(static_cast<base::Duration::rep>(range * part));
    return std::max(timeout, config_.suspicion_min);
}

Accepted Suspicions::accuse(const base::EndpointId& accused, wire::Sequence sequence, const Accuser& accuser,
                            base::TimePoint now, Weight weight) {
    auto found = suspicions_.find(accused);
    const bool begins = found == suspicions_.end();
    if (begins) {
        if (suspicions_.size() >= config_.suspicions_max) return Accepted::full;
        Suspicion fresh{{}, sequence, now, {now, config_.suspicion_max}, {ledger_, telemetry::Kind::suspicion}};
        found = suspicions_.emplace(accused, std::move(fresh)).first;
    }
    Suspicion& suspicion = found->second;
    const auto known = std::find_if(suspicion.accusers.begin(), suspicion.accusers.end(),
                                    [&](const Accuser& other) { return other.id == accuser.id; });
    if (known != suspicion.accusers.end()) {
        if (known->phase >= accuser.phase) return Accepted::known;
        known->phase = accuser.phase;
    } else {
        if (suspicion.accusers.size() >= kAccusersMax) return Accepted::known;
        suspicion.accusers.push_back(accuser);
        suspicion.weight += static_cast<std::size_t>(weight);
        suspicion.timeout.shorten(timeout(suspicion.weight / 2));
    }
    if (accuser.phase == wire::AccusationPhase::confirmed && weight == Weight::full)
        suspicion.timeout.shorten(config_.suspicion_min, now);
    next_ = base::earliest(next_, suspicion.timeout.due());
    return begins ? Accepted::begun : Accepted::joined;
}

void Suspicions::check_unanimity(const base::EndpointId& accused, const std::vector<base::EndpointId>& neighbors) {
    const auto found = suspicions_.find(accused);
    if (found == suspicions_.end() || neighbors.size() < config_.suspicion_accusers) return;
    Suspicion& suspicion = found->second;
    if (suspicion.weight < static_cast<std::size_t>(Weight::full) * neighbors.size()) return;
    suspicion.timeout.shorten(config_.suspicion_unanimous);
    next_ = base::earliest(next_, suspicion.timeout.due());
}

bool Suspicions::erase(const base::EndpointId& accused) {
    if (suspicions_.erase(accused) == 0) return false;
    refresh_next();
    return true;
}

std::vector<base::EndpointId> Suspicions::expire(base::Now now) {
    std::vector<base::EndpointId> result;
    if (!next_ || *next_ > now) return result;
    for (auto& [accused, suspicion] : suspicions_)
        if (suspicion.timeout.expires(now)) result.push_back(accused);
    refresh_next();
    return result;
}

const Suspicion* Suspicions::find(const base::EndpointId& accused) const {
    const auto found = suspicions_.find(accused);
    return found == suspicions_.end() ? nullptr : &found->second;
}

bool Suspicions::accused_by(const base::EndpointId& accused, const base::EndpointId& accuser) const {
    const Suspicion* suspicion = find(accused);
    return suspicion != nullptr && std::any_of(suspicion->accusers.begin(), suspicion->accusers.end(),
                                               [&](const Accuser& other) { return other.id == accuser; });
}

std::optional<base::TimePoint> Suspicions::next_deadline() const {
    return next_;
}

void Suspicions::refresh_next() {
    next_.reset();
    for (const auto& [accused, suspicion] : suspicions_)
        next_ = base::earliest(next_, suspicion.timeout.due());
}

}  // namespace grapevine::directory
