// The loads that nodes report in digests and in `status` answers, and their history.

#include <algorithm>

#include "tools/console/world/world.hpp"

namespace grapevine::console {
namespace {

// The minimum spacing of history points. It is needed because a node is also queried whenever its links change.
constexpr base::Duration kLoadEvery = std::chrono::seconds(2);

}  // namespace

void World::on_load(base::EndpointId viewer, const LoadFact& fact, const Moment& at) {
    const NodeRow* known = nodes_.find(viewer);
    if (known == nullptr || !reports_.contains(viewer)) return;
    Info& info = infos_[viewer];
    if (info.answered && at.now - *info.answered < kLoadEvery) return;
    info.answered = at.now;
    NodeRow row = *known;
    row.digest.load = fact.load;
    row.digest.messages_sent = fact.messages_sent;
    row.digest.messages_received = fact.messages_received;
    row.digest.heard = at.now;
    remember_load(viewer, row.digest, at);
    put(viewer, std::move(row), at);
}

bool World::keep_answer(const Id& id, const Digest& known, Digest& fresh, const Moment& at) {
    const std::optional<base::TimePoint> answered = infos_[id].answered;
    if (!answered || at.now - *answered >= kAnswerFresh || known.started_unix_ms != fresh.started_unix_ms) return false;
    fresh.load = known.load;
    fresh.messages_sent = known.messages_sent;
    fresh.messages_received = known.messages_received;
    fresh.heard = known.heard;
    return true;
}

void World::remember_load(const Id& id, const Digest& digest, const Moment& at) {
    const auto age = static_cast<std::uint64_t>(std::max(at.now - digest.heard, base::Duration::zero()) /
                                                std::chrono::milliseconds(1));
    std::deque<LoadPoint>& loads = infos_[id].loads;
    loads.push_back({at.wall.unix_ms - std::min(age, at.wall.unix_ms), digest.load.cpu_millicores,
                     digest.load.memory_kib, digest.messages_sent + digest.messages_received, digest.messages_sent});
    if (loads.size() > kLoadsMax) loads.pop_front();
}

}  // namespace grapevine::console
